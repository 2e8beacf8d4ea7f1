/*
 * GETMETADATA and SETMETADATA (RFC 5464), with /private/specialuse (RFC 6154
 * section 4). The port returns all entries of a mailbox; they are chosen here.
 */
#include "imap/session/session_internal.h"

#include "base/text/ascii.h"

/* ---- the METADATA response ---- */

struct response {
	struct imap_session *session;
	const struct imap_metadata *wanted;
	struct slice mailbox;
	bool begun;
	size_t longest; /* of the values that MAXSIZE has left out */
};

static void write_entry(struct response *response,
			const struct imap_metadata_entry *entry)
{
	bool utf8 = session_utf8(response->session);
	struct buf *out = &response->session->out;
	struct slice value = entry->value;

	if (response->wanted->has_max_size &&
	    value.len > response->wanted->max_size) {
		if (value.len > response->longest)
			response->longest = value.len;
		return;
	}
	if (!response->begun) {
		imap_begin_data(out, "METADATA ");
		imap_write_mailbox(out, utf8, response->mailbox);
	}
	buf_add_str(out, response->begun ? " " : " (");
	response->begun = true;
	imap_write_astring(out, utf8, entry->name);
	buf_add_octet(out, ' ');
	if (!slice_has(value, 0)) {
		imap_write_nstring(out, false, value);
		return;
	}
	imap_write_literal8_head(out, value.len);
	buf_add_slice(out, value);
}

/* Is `name` below `top`, by at most `depth` levels? */
static bool is_below(struct slice name, struct slice top, uint32_t depth)
{
	struct slice rest;

	if (depth == 0 || name.len <= top.len || name.data[top.len] != '/' ||
	    !slice_has_prefix(name, top))
		return false;
	rest = slice_from(name, top.len + 1);
	return depth > 1 || !slice_has(rest, '/');
}

/* `told` marks the entries that the response has, so that none comes twice. */
static void write_matches(struct response *response, struct slice name,
			  const struct imap_metadata_entry *entries,
			  size_t count, bool *told)
{
	uint32_t depth = response->wanted->depth;
	bool found = false;

	for (size_t i = 0; i < count; i++) {
		if (!slice_eq(entries[i].name, name) &&
		    !is_below(entries[i].name, name, depth))
			continue;
		if (!told[i])
			write_entry(response, &entries[i]);
		told[i] = true;
		found = true;
	}
	if (!found && depth == 0)
		write_entry(response,
			    &(struct imap_metadata_entry){ .name = name });
}

static struct slice special_use_text(uint32_t uses, struct arena *arena)
{
	struct buf text = { 0 };

	for (uint32_t use = 1; use <= uses; use <<= 1)
		if (uses & use)
			buf_printf(&text, "%s%s", text.len ? " " : "",
				   imap_special_use_name(use));
	return arena_take(arena, &text);
}

size_t session_write_metadata(struct imap_session *session,
			      const struct imap_metadata *wanted)
{
	const struct imap_ask_get_metadata *answer = &session->ask.get_metadata;
	struct response response = { .session = session,
				     .wanted = wanted,
				     .mailbox = answer->name };
	struct arena *arena = answer->ask.arena;
	size_t count = answer->count;
	struct imap_metadata_entry *entries =
		arena_zalloc(arena, count + 1, sizeof(*entries));
	bool *told = arena_zalloc(arena, count + 1, sizeof(*told));

	for (size_t i = 0; i < count; i++)
		entries[i] = answer->entries[i];
	if (answer->special_use)
		entries[count++] = (struct imap_metadata_entry){
			SLICE_LIT(IMAP_METADATA_SPECIAL_USE),
			special_use_text(answer->special_use, arena),
		};
	for (size_t i = 0; i < wanted->count; i++)
		write_matches(&response, wanted->entries[i].name, entries,
			      count, told);
	if (response.begun)
		buf_add_str(&session->out, ")\r\n");
	return response.longest;
}

/* False: the command was refused. */
static bool may_begin(struct imap_session *session)
{
	const struct imap_mailbox *mailbox =
		&session->command->metadata.mailbox;

	if (session_refuse_withheld(session, "METADATA"))
		return false;
	if (mailbox->valid)
		return true;
	session_err(session, ERR_NOTFOUND, false);
	return false;
}

/* ---- GETMETADATA ---- */

void session_end_getmetadata(struct imap_session *session, size_t longest)
{
	struct buf *line = session_end_begin(session, IMAP_OK);

	if (longest > 0)
		imap_code_num(line, "METADATA LONGENTRIES", longest);
	session_end_text(session, session_completed(session));
}

/* Unless a mailbox has the name, it is a pattern, as in Dovecot and Cyrus. */
static void got(struct imap_session *session)
{
	const struct imap_metadata *args = &session->command->metadata;
	enum err err = session->ask.head.err;

	if (!err)
		session_end_getmetadata(session,
					session_write_metadata(session, args));
	else if (err != ERR_UNAVAILABLE &&
		 ascii_has_any(args->mailbox.name, "*%"))
		session_list_metadata(session);
	else
		session_err(session, err, false);
}

void session_run_getmetadata(struct imap_session *session)
{
	if (!may_begin(session))
		return;
	session_ask_new(session, IMAP_ASK_GET_METADATA);
	session->ask.get_metadata.name =
		session->command->metadata.mailbox.name;
	session_ask(session, got);
}

/* ---- SETMETADATA ---- */

static void set_answered(struct imap_session *session)
{
	const struct imap_ask *answer = &session->ask.head;
	const char *why = answer->why ? answer->why : err_text(answer->err);

	if (!answer->err)
		session_ok(session);
	else if (answer->err == ERR_LIMIT)
		session_no(session, IMAP_CODE_METADATA_TOOMANY, why);
	else if (answer->err == ERR_CANNOT)
		session_no(session, IMAP_CODE_USEATTR, why);
	else if (answer->why)
		session_no(session, imap_code_of_err(answer->err), why);
	else
		session_err(session, answer->err, true);
}

/* False: one of the attributes is unknown. */
static bool parse_special_use(struct slice text, uint32_t *uses_r)
{
	*uses_r = 0;
	while (text.len > 0) {
		struct slice word = slice_cut(&text, ' ');

		if (word.len > 0 && !imap_special_use_find(word))
			return false;
		*uses_r |= word.len > 0 ? imap_special_use_find(word) : 0;
	}
	return true;
}

/* Adds a change to the request. False: the command was refused. */
static bool take_change(struct imap_session *session,
			const struct imap_metadata_entry *entry,
			struct imap_metadata_entry *kept)
{
	struct imap_ask_set_metadata *ask = &session->ask.set_metadata;

	if (entry->value.len > IMAP_METADATA_VALUE_MAX) {
		session_no(session, IMAP_CODE_METADATA_MAXSIZE,
			   "the value is too long");
		return false;
	}
	if (ask->name.len == 0 &&
	    slice_eq(entry->name, SLICE_LIT(IMAP_METADATA_ADMIN))) {
		session_no(session, IMAP_CODE_NOPERM,
			   IMAP_METADATA_ADMIN " is set with murderctl");
		return false;
	}
	if (!slice_eq(entry->name, SLICE_LIT(IMAP_METADATA_SPECIAL_USE))) {
		kept[ask->count++] = *entry;
		return true;
	}
	ask->sets_use = true;
	if (parse_special_use(entry->value, &ask->special_use))
		return true;
	session_no(session, IMAP_CODE_USEATTR, "unknown special use");
	return false;
}

void session_run_setmetadata(struct imap_session *session)
{
	const struct imap_metadata *args = &session->command->metadata;
	struct imap_metadata_entry *kept;

	if (!may_begin(session))
		return;
	kept = arena_zalloc(&session->arena, args->count, sizeof(*kept));
	session_ask_new(session, IMAP_ASK_SET_METADATA);
	session->ask.set_metadata.name = args->mailbox.name;
	session->ask.set_metadata.entries = kept;
	for (size_t i = 0; i < args->count; i++)
		if (!take_change(session, &args->entries[i], kept))
			return;
	session_ask(session, set_answered);
}
