/*
 * The pull core: its connection, its steps and its table of folders.
 */
#include "server/migration/migrate/pull.h"

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "proxy/backend_view.h"
#include "server/migration/migrate/pull_impl.h"

/* ---- folders ---- */

static struct folder *folder_of(struct tree_node *by_name)
{
	return by_name ? TREE_ENTRY(by_name, struct folder, by_name) : NULL;
}

struct folder *pull_folder_find(const struct pull *pull, struct slice name)
{
	struct buf key = { 0 };
	struct folder *folder;

	buf_add_slice(&key, name);
	folder = folder_of(tree_find(&pull->folders, &key));
	buf_fini(&key);
	return folder;
}

struct folder *pull_folder_get(struct pull *pull, struct slice name)
{
	struct folder *folder = pull_folder_find(pull, name);

	if (folder)
		return folder;
	folder = mem_zalloc(1, sizeof(*folder));
	buf_add_slice(&folder->name, name);
	folder->messages.tail_dirty = true;
	MUST(tree_insert(&pull->folders, &folder->by_name) == NULL);
	return folder;
}

struct folder *pull_folder_after(const struct pull *pull,
				 const struct folder *folder)
{
	return folder_of(folder ? tree_next(&folder->by_name)
				: tree_first(&pull->folders));
}

void pull_folder_forget_messages(struct pull *pull, struct folder *folder)
{
	pull->message_count -= folder->messages.count;
	message_list_fini(&folder->messages);
	keyword_table_fini(&folder->keywords);
	folder->messages.tail_dirty = true;
	folder->differs = false;
	folder->estimated = false;
	folder->merged = (struct folder_state){ 0 };
	folder->compared = (struct folder_state){ 0 };
}

void pull_folder_remove(struct pull *pull, struct folder *folder)
{
	tree_remove(&pull->folders, &folder->by_name);
	pull_folder_forget_messages(pull, folder);
	source_acl_drop_correction(&folder->acl, &folder->correction);
	source_acl_fini(&folder->acl);
	buf_fini(&folder->name);
	buf_fini(&folder->raw);
	buf_fini(&folder->shown);
	buf_fini(&folder->staged_acl);
	buf_fini(&folder->why);
	buf_fini(&folder->reader_raw);
	uidset_fini(&folder->reader_seen);
	buf_fini(&folder->same_as);
	mem_free(folder->view.digests);
	mem_free(folder);
}

void pull_add_staged(struct pull *pull, const struct directory_staged *staged)
{
	struct folder *folder = pull_folder_get(pull, staged->name);

	folder->inherited = true;
	folder->staged.uidvalidity = staged->uidvalidity;
}

bool pull_folder_is_shared(const struct pull *pull, const struct folder *folder)
{
	const struct pull_config *config = &pull->config;
	struct slice acl = buf_slice(&folder->acl.text);
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (entry.rights != RIGHT_POST &&
		    !slice_eq(entry.identifier, SLICE_LIT("owner")) &&
		    !user_names_are_alike(entry.identifier, config->user,
					  config->view.default_domain))
			return true;
	}
	return !names_is_personal(config->top);
}

/* Only Cyrus shows each domain other public folders. */
static void set_shared_domain(const struct pull *pull, struct buf *name)
{
	const struct pull_config *config = &pull->config;
	struct slice domain =
		source_shared_domain(&config->view, pull->view.user);
	struct buf placed = { 0 };

	if (!names_is_personal(config->top) &&
	    (!pull_is_cyrus(pull) || slice_eq(names_domain(buf_slice(name)),
					      names_domain(config->top))))
		domain = names_domain(config->top);
	if (domain.len > 0)
		buf_printf(&placed, "%.*s!", SLICE_FMT(domain));
	buf_add_slice(&placed, names_local(buf_slice(name)));
	buf_fini(name);
	*name = placed;
}

bool pull_map_name(const struct pull *pull, const struct imap_listed *listed,
		   struct buf *name, bool *altered_r)
{
	const struct pull_config *config = &pull->config;

	if (!source_name_map(&pull->view, listed, name, altered_r))
		return false;
	if (!config->cyrus && !names_is_personal(buf_slice(name)))
		set_shared_domain(pull, name);
	if (config->respell && names_check(buf_slice(name)) == ERR_NONE &&
	    !slice_eq(names_root(buf_slice(name)), config->top))
		config->respell(config->respell_arg, name);
	return true;
}

/* ---- commands and steps ---- */

bool pull_can(const struct pull *pull, const char *capability)
{
	return imap_words_have(buf_slice(&pull->capabilities), capability);
}

bool pull_is_cyrus(const struct pull *pull)
{
	return pull->config.cyrus ||
	       backend_is_cyrus(buf_slice(&pull->capabilities));
}

/* Cyrus and this program write the rights in another order. */
bool pull_is_dovecot(const struct pull *pull)
{
	return !pull_is_cyrus(pull) && (pull_can(pull, "RIGHTS=texk") ||
					pull_can(pull, "SNIPPET=FUZZY"));
}

void pull_command(struct pull *pull, const char *words)
{
	buf_add_octet(&pull->out, 'M');
	buf_add_u64(&pull->out, ++pull->tags);
	buf_add_octet(&pull->out, ' ');
	buf_add_str(&pull->out, words);
	pull->pending++;
}

/*
 * No literal waits for the server. Without LITERAL+, 8-bit bytes are quoted,
 * which servers accept, and a name with a line end will not be found.
 */
void pull_add_string(struct pull *pull, struct slice text)
{
	bool plain = ascii_only(text) && slice_find(text, '\r') == text.len &&
		     slice_find(text, '\n') == text.len;

	if (!plain &&
	    (pull_can(pull, "LITERAL+") || pull_can(pull, "LITERAL-"))) {
		buf_printf(&pull->out, "{%zu+}\r\n", text.len);
		buf_add_slice(&pull->out, text);
		return;
	}
	source_name_quote(text, &pull->out);
}

void pull_send(struct pull *pull, const char *last_words)
{
	buf_add_str(&pull->out, last_words);
	buf_add_str(&pull->out, "\r\n");
}

static void clear_step(struct pull *pull)
{
	pull->next = NULL;
	pull->untagged = NULL;
	pull->interrupted = NULL;
}

static void run_next(struct pull *pull)
{
	pull_step *next = pull->next;

	clear_step(pull);
	next(pull);
}

void pull_await(struct pull *pull, pull_handler *untagged, pull_step *next)
{
	pull->untagged = untagged;
	pull->next = next;
	pull->refused = false;
	buf_clear(&pull->text);
	if (pull->pending == 0)
		run_next(pull);
}

void pull_await_store(struct pull *pull, pull_step *next)
{
	MUST(pull->pending == 0 && !pull->config.dry_run);
	pull->next = next;
}

void pull_stored(struct pull *pull, uint64_t mailbox,
		 const struct mailgroup_adopt_result *mail)
{
	if (pull->broken)
		return;
	MUST(pull->next && pull->pending == 0);
	pull->stored_id = mailbox;
	pull->stored = mail;
	run_next(pull);
	pull->stored = NULL;
}

void pull_end_pass(struct pull *pull)
{
	pull->counts.progress++;
	pull->port->pass_done(pull->port, NULL);
}

void pull_fail(struct pull *pull, const char *format, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, format);
	buf_vprintf(&text, format, args);
	va_end(args);
	pull->broken = true;
	clear_step(pull);
	pull->port->pass_done(pull->port, buf_cstr(&text));
	buf_fini(&text);
}

void pull_malformed(struct pull *pull, const struct imap_response *response)
{
	pull_fail(pull, "the server sent a malformed response: %.*s",
		  SLICE_FMT(slice_first(response->raw, PULL_TEXT_MAX)));
}

/* ---- EXAMINE ---- */

static void take_examined(struct pull *pull,
			  const struct imap_response *response)
{
	struct folder_state *state = &pull->examined;
	uint64_t number;

	if (response->numbered && imap_response_is(response, "EXISTS"))
		state->exists = response->number;
	else if (imap_response_code_number(response, "UIDVALIDITY", UINT32_MAX,
					   &number))
		state->uidvalidity = (uint32_t)number;
	else if (imap_response_code_number(response, "UIDNEXT", UINT32_MAX,
					   &number))
		state->uidnext = (uint32_t)number;
	else if (imap_response_code_number(response, "HIGHESTMODSEQ",
					   MAILGROUP_ADOPT_MODSEQ_MAX, &number))
		state->modseq = number;
}

void pull_examine(struct pull *pull, struct slice raw, pull_step *next)
{
	pull->examined = (struct folder_state){ 0 };
	pull_command(pull, "EXAMINE ");
	pull_add_string(pull, raw);
	pull_send(pull, pull_can(pull, "CONDSTORE") ? " (CONDSTORE)" : "");
	pull->selected = true;
	pull_await(pull, take_examined, next);
}

/* ---- responses ---- */

static void keep_text(struct pull *pull, const struct imap_response *response)
{
	buf_set(&pull->text, slice_first(response->text, PULL_TEXT_MAX));
}

/* RFC 5530. An untagged INUSE only says that the server waits for a lock. */
static bool is_temporary(const struct imap_response *response)
{
	if (!response->has_status || response->status == IMAP_OK)
		return false;
	if (response->kind == IMAP_RESPONSE_UNTAGGED &&
	    response->status != IMAP_BYE)
		return imap_response_has_code(response, "UNAVAILABLE");
	return imap_response_has_code(response, "UNAVAILABLE") ||
	       imap_response_has_code(response, "INUSE") ||
	       imap_response_has_code(response, "LIMIT") ||
	       imap_response_has_code(response, "THROTTLED");
}

static void put_off(struct pull *pull, const struct imap_response *response)
{
	struct buf where = { 0 };

	keep_text(pull, response);
	pull_explain_loss(pull, &where);
	pull->put_off = true;
	pull->ever_put_off = true;
	pull_fail(pull, "the server is temporarily unavailable%s",
		  buf_cstr(&where));
	buf_fini(&where);
}

bool pull_was_put_off(const struct pull *pull)
{
	return pull->put_off;
}

static void take_response(struct pull *pull,
			  const struct imap_response *response)
{
	if (pull->pending > 0 && !pull->writing && is_temporary(response)) {
		put_off(pull, response);
		return;
	}
	if (response->kind == IMAP_RESPONSE_UNTAGGED) {
		if (response->has_status && response->status == IMAP_BYE)
			keep_text(pull, response);
		else if (pull->untagged)
			pull->untagged(pull, response);
		return;
	}
	if (response->kind == IMAP_RESPONSE_CONTINUE || pull->pending == 0) {
		pull_malformed(pull, response);
		return;
	}
	if (response->status != IMAP_OK &&
	    !imap_response_has_code(response, "EXPUNGEISSUED")) {
		pull->refused = true;
		keep_text(pull, response);
	}
	if (--pull->pending == 0)
		run_next(pull);
}

size_t pull_feed(struct pull *pull, struct slice in)
{
	size_t offered = in.len;

	while (in.len > 0 && !pull->broken) {
		if (pull->writing && !pull->port->has_room(pull->port))
			return offered - in.len;
		switch (imap_reader_next(&pull->reader, &in,
					 PULL_RESPONSE_MAX)) {
		case IMAP_READ_MORE:
			break;
		case IMAP_READ_RESPONSE:
			take_response(pull, &pull->reader.response);
			break;
		case IMAP_READ_LITERAL:
			pull_literal_begins(pull);
			break;
		case IMAP_READ_DATA:
			pull_literal_data(pull, pull->reader.data);
			pull_header_data(pull, pull->reader.data);
			break;
		case IMAP_READ_TOO_LONG:
			pull_fail(pull, "a response is longer than %zu bytes",
				  PULL_RESPONSE_MAX);
			break;
		case IMAP_READ_MALFORMED:
			pull_malformed(pull, &pull->reader.response);
			break;
		}
	}
	return offered;
}

struct buf *pull_output(struct pull *pull)
{
	return &pull->out;
}

bool pull_awaits_server(const struct pull *pull)
{
	return pull->pending > 0;
}

const struct pull_counts *pull_counts(const struct pull *pull)
{
	return &pull->counts;
}

/* ---- life ---- */

void pull_connected(struct pull *pull, struct slice capabilities)
{
	buf_set(&pull->capabilities, capabilities);
}

void pull_explain_loss(const struct pull *pull, struct buf *out)
{
	if (pull->selected && pull->folder)
		buf_printf(out, " in %.*s",
			   SLICE_FMT(buf_slice(&pull->folder->name)));
	if (pull->text.len > 0)
		buf_printf(out, " (%.*s)", SLICE_FMT(buf_slice(&pull->text)));
}

void pull_disconnected(struct pull *pull)
{
	if (pull->writing)
		pull->port->message_end(pull->port, NULL);
	pull->writing = false;
	if (pull->interrupted)
		pull->interrupted(pull);
	clear_step(pull);
	imap_reader_fini(&pull->reader);
	pull->reader = (struct imap_reader){ 0 };
	message_list_fini(&pull->rows);
	buf_clear(&pull->out);
	pull->pending = 0;
	pull->broken = pull->broken && !pull->put_off;
	pull->put_off = false;
	pull->oversize = false;
	pull->greeted = false;
	pull->qresync = false;
	pull->selected = false;
}

struct pull *pull_new(const struct pull_config *config, struct pull_port *port)
{
	struct pull *pull = mem_zalloc(1, sizeof(*pull));

	pull->config = *config;
	pull->port = port;
	tree_init(&pull->folders, compare_bufs,
		  TREE_KEY(struct folder, by_name, name));
	return pull;
}

void pull_free(struct pull **pullp)
{
	struct pull *pull = *pullp;

	if (pull == NULL)
		return;
	*pullp = NULL;
	while (!tree_empty(&pull->folders))
		pull_folder_remove(pull, pull_folder_after(pull, NULL));
	imap_reader_fini(&pull->reader);
	message_list_fini(&pull->rows);
	uidset_fini(&pull->uids);
	uidset_fini(&pull->fetched);
	arena_fini(&pull->spaces);
	arena_fini(&pull->arena);
	buf_fini(&pull->capabilities);
	buf_fini(&pull->collections);
	buf_fini(&pull->entries);
	buf_fini(&pull->header);
	buf_fini(&pull->out);
	buf_fini(&pull->text);
	mem_free(pull);
}
