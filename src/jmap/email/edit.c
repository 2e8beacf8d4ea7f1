/*
 * Turns the items of a call into edits, and their outcomes into its response
 * (edit.h).
 */
#include "jmap/email/edit.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/text/ascii.h"
#include "jmap/links.h"
#include "jmap/mailbox.h"
#include "jmap/message/dates.h"
#include "jmap/request.h"
#include "jmap/standard/get.h"

#define DATE_MIN_S (-62135596800ll)
#define DATE_MAX_S 253402300799ll

/* ---- keywords and mailboxes ---- */

bool jmap_is_keyword(struct slice word)
{
	return ascii_is_word(word, "(){]%*\"\\") &&
	       word.len <= JMAP_KEYWORD_MAX;
}

/* The four lists of an edit, while they are collected. */
struct lists {
	struct jmap_job *job;
	const json_t *fixed; /* properties that a patch may repeat; or NULL */
	struct buf keywords[2]; /* to clear, to set */
	struct buf mailboxes[2];
	size_t keyword_count;
	const char *excess; /* the type of a SetError */
};

static bool add_keyword(struct lists *l, const char *name, bool on)
{
	struct slice word = slice_str(name);
	struct buf *list = &l->keywords[on];

	if (!jmap_is_keyword(word) ||
	    slice_has_word_nocase(buf_slice(&l->keywords[!on]), word))
		return false;
	if (slice_has_word_nocase(buf_slice(list), word))
		return true;
	if (++l->keyword_count > JMAP_KEYWORDS_MAX) {
		l->excess = "tooManyKeywords";
		return true;
	}
	for (; *name; name++)
		buf_add_octet(list, (uint8_t)(*name >= 'A' && *name <= 'Z'
						      ? *name | 0x20
						      : *name));
	buf_add_octet(list, ' ');
	return true;
}

/* An email is not in a mailbox that the user does not see. */
static bool add_mailbox(struct lists *l, const char *name, bool on)
{
	const struct jmap_folder *folder =
		jmap_folder_named(l->job, slice_str(name));

	if (folder && l->mailboxes[on].len / sizeof(folder->id) ==
			      JMAP_MAILBOXES_PER_EMAIL_MAX)
		l->excess = "tooManyMailboxes";
	else if (folder)
		buf_add(&l->mailboxes[on], &folder->id, sizeof(folder->id));
	return folder || !on;
}

typedef bool add_member(struct lists *l, const char *name, bool on);

static bool add_members(struct lists *l, json_t *object, add_member *add)
{
	const char *name;
	json_t *value;

	/* Mustang and Bulwark keep a removed member as null or false. */
	JMAP_EACH_MEMBER (object, name, value)
		if (json_is_true(value)
			    ? !add(l, name, true)
			    : !json_is_false(value) && !json_is_null(value))
			return false;
	return !object || json_is_object(object);
}

static struct jmap_mailbox_ids sorted_ids(struct jmap_job *job,
					  struct buf *list)
{
	size_t all = list->len / sizeof(uint64_t), count = 0;
	uint64_t *ids = arena_zalloc(&job->arena, all + 1, sizeof(*ids));

	if (all > 0)
		memcpy(ids, list->data, list->len);
	buf_fini(list);
	qsort(ids, all, sizeof(*ids), compare_u64);
	for (size_t i = 0; i < all; i++)
		if (i == 0 || ids[i] != ids[count - 1])
			ids[count++] = ids[i];
	return (struct jmap_mailbox_ids){ ids, count };
}

/* Moves the lists into the edit. An excess is kept for add_edit. */
static void take_lists(struct lists *l)
{
	struct jmap_editing *e = l->job->state;

	e->edit.clear = arena_slice(&l->job->arena, buf_slice(&l->keywords[0]));
	e->edit.set = arena_slice(&l->job->arena, buf_slice(&l->keywords[1]));
	buf_fini(&l->keywords[0]);
	buf_fini(&l->keywords[1]);
	e->edit.remove = sorted_ids(l->job, &l->mailboxes[0]);
	e->edit.add = sorted_ids(l->job, &l->mailboxes[1]);
	e->excess = l->excess;
}

/* ---- items ---- */

static void add_edit(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;

	if (e->excess) {
		jmap_set_refuse(job, jmap_set_error(e->excess, NULL));
		return;
	}
	e->items[e->count] = job->set->item;
	e->edits[e->count++] = e->edit;
	jmap_set_defer(job);
}

bool jmap_is_imap_date(int64_t date_s)
{
	return date_s >= DATE_MIN_S && date_s <= DATE_MAX_S;
}

void jmap_editing_read_new(struct jmap_job *job, json_t *object,
			   json_t *invalid)
{
	const json_t *date = jmap_member(object, "receivedAt");
	json_t *mailboxes = jmap_member(object, "mailboxIds");
	struct jmap_editing *e = job->state;
	struct lists l = { .job = job };

	e->edit = (struct jmap_edit){ .kind = JMAP_EDIT_CREATE,
				      .date_s = job->context->now_s,
				      .replaces_keywords = true,
				      .replaces_mailboxes = true };
	if (json_object_size(mailboxes) == 0 ||
	    !add_members(&l, mailboxes, add_mailbox))
		json_array_append_new(invalid, json_string("mailboxIds"));
	if (!add_members(&l, jmap_member(object, "keywords"), add_keyword))
		json_array_append_new(invalid, json_string("keywords"));
	if (date && (!jmap_utc_date_parse(jmap_slice(date), &e->edit.date_s) ||
		     !jmap_is_imap_date(e->edit.date_s)))
		json_array_append_new(invalid, json_string("receivedAt"));
	take_lists(&l);
}

static void staged(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;

	memcpy(e->edit.id, job->ask.stage.hash.octets, sizeof(e->edit.id));
	e->edit.body = job->ask.stage.body;
	e->edit.size = e->message->len;
	e->staged++;
	buf_fini(e->message);
	add_edit(job);
}

static void stage(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;

	job->ask.stage =
		(struct jmap_ask_stage){ .open = job->open,
					 .bytes = buf_slice(e->message),
					 .is_first = e->staged == 0 };
	jmap_ask(job, JMAP_ASK_STAGE, staged);
}

static bool take_links(void *arg, size_t index unused_arg, struct slice links)
{
	struct jmap_job *job = arg;
	struct jmap_editing *e = job->state;

	if (!jmap_links_are_valid(links))
		return false;
	e->edit.links = arena_slice(&job->arena, links);
	return true;
}

/* If the sandbox fails on it, the email is a thread alone. */
void jmap_editing_create(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct excerpt *header = JMAP_NEW(job, struct excerpt);
	const struct excerpts batch = { .kind = &jmap_links_job,
					.list = header,
					.count = 1,
					.result_max = JMAP_LINKS_BYTES_MAX,
					.take = take_links };

	if (e->excess) {
		add_edit(job);
		return;
	}
	header->bytes =
		slice_first(buf_slice(e->message), JMAP_LINKS_HEADER_MAX);
	sha256(buf_slice(e->message), &header->hash);
	e->edit.links = SLICE_NONE;
	jmap_interpret(job, batch, stage);
}

/* False: the item was refused. */
static bool find_email(struct jmap_job *job, enum jmap_edit_kind kind)
{
	struct jmap_editing *e = job->state;
	const struct jmap_item *item = job->set->item;

	e->edit = (struct jmap_edit){ .kind = kind };
	e->excess = NULL;
	if (jmap_email_of(slice_str(item->id), e->edit.id))
		return true;
	/* The id of an email that this call creates is its body's hash. */
	for (size_t i = 0; i < e->count && item->id[0] == '#'; i++)
		if (e->items[i]->verb == JMAP_CREATE &&
		    strcmp(e->items[i]->key, item->id + 1) == 0) {
			memcpy(e->edit.id, e->edits[i].id, sizeof(e->edit.id));
			job->set->item->id = arena_printf(
				&job->arena, "%s",
				jmap_email_id(slice_of(e->edit.id,
						       sizeof(e->edit.id)))
					.text);
			return true;
		}
	jmap_set_refuse(job, jmap_set_error("notFound", NULL));
	return false;
}

/* One member of a patch. False: it is invalid. */
static bool add_patch(struct lists *l, const char *key, json_t *value)
{
	struct jmap_editing *e = l->job->state;
	struct slice rest = slice_str(key);
	struct slice property = slice_cut(&rest, '/');
	bool is_keywords = slice_eq(property, SLICE_LIT("keywords"));
	add_member *add = is_keywords ? add_keyword : add_mailbox;
	const char *name;

	if (strcmp(key, "id") == 0)
		return slice_eq(jmap_slice(value),
				slice_str(l->job->set->item->id));
	if (json_object_get(l->fixed, key))
		return json_equal(json_object_get(l->fixed, key), value);
	if (!is_keywords && !slice_eq(property, SLICE_LIT("mailboxIds")))
		return false;
	if (key[property.len] == 0) {
		*(is_keywords ? &e->edit.replaces_keywords
			      : &e->edit.replaces_mailboxes) = true;
		return add_members(l, json_is_null(value) ? NULL : value, add);
	}
	/* Some clients send false for null. */
	return !slice_has(rest, '/') &&
	       jmap_pointer_next(&rest, &l->job->arena, &name) &&
	       (json_is_boolean(value) || json_is_null(value)) &&
	       add(l, name, json_is_true(value));
}

static void read_patch(struct jmap_job *job, const json_t *fixed)
{
	json_t *patch = job->set->item->value, *value;
	json_t *invalid = jmap_hold(job, json_array());
	struct lists l = { .job = job, .fixed = fixed };
	const char *key;

	if (!jmap_patch_is_disjoint(patch)) {
		jmap_set_refuse(job, jmap_set_error("invalidPatch", NULL));
		return;
	}
	JMAP_EACH_MEMBER (patch, key, value)
		if (!add_patch(&l, key, value))
			json_array_append_new(invalid, json_string(key));
	take_lists(&l);
	if (json_array_size(invalid) > 0)
		jmap_set_refuse(job, jmap_invalid_list(json_incref(invalid)));
	else
		add_edit(job);
}

static json_t *server_set_json(struct slice id, uint64_t thread, uint64_t size,
			       int64_t date_s)
{
	return json_pack("{ss ss ss sI so}", "id", jmap_email_id(id).text,
			 "blobId", jmap_blob_id(0, id).text, "threadId",
			 jmap_number_id(JMAP_THREAD_LETTER, thread).text,
			 "size", (json_int_t)size, "receivedAt",
			 jmap_utc_date_json(date_s));
}

static void compare_patch(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct jmap_email email;

	if (!jmap_pages_next(&e->pages, &email) || !email.exists)
		jmap_give_up(job, ERR_NOTFOUND);
	else
		read_patch(job, jmap_hold(job, server_set_json(email.id,
							       email.thread,
							       email.size,
							       email.date_s)));
}

/* A patch may repeat what the server has set (RFC 8620 section 5.3). */
void jmap_editing_update(struct jmap_job *job)
{
	static const char *const fixed[] = { "blobId", "threadId", "size",
					     "receivedAt" };
	struct jmap_editing *e = job->state;

	if (!find_email(job, JMAP_EDIT_UPDATE))
		return;
	jmap_pages_of_ids(job, &e->pages,
			  slice_of(e->edit.id, sizeof(e->edit.id)),
			  JMAP_DETAIL_ROW);
	for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
		if (json_object_get(job->set->item->value, fixed[i]) &&
		    jmap_pages_turn(job, &e->pages, compare_patch))
			return;
	read_patch(job, NULL);
}

/* Whether the call already has such an edit of the current email. */
static bool has_edit(const struct jmap_editing *e, enum jmap_edit_kind kind)
{
	for (size_t i = 0; i < e->count; i++)
		if (e->edits[i].kind == kind &&
		    memcmp(e->edits[i].id, e->edit.id, sizeof(e->edit.id)) == 0)
			return true;
	return false;
}

void jmap_editing_destroy(struct jmap_job *job)
{
	const struct jmap_editing *e = job->state;

	if (!find_email(job, JMAP_EDIT_DESTROY))
		return;
	if (has_edit(e, JMAP_EDIT_DESTROY)) {
		jmap_set_defer(job);
		return;
	}
	/* A client that replaces a draft by an identical one would lose both.
	 */
	if (job->set->item->key[0] != '#' && has_edit(e, JMAP_EDIT_CREATE)) {
		jmap_set_refuse(
			job,
			jmap_set_error("forbidden",
				       "the call also creates this email"));
		return;
	}
	add_edit(job);
}

/* ---- outcomes ---- */

static json_t *error_of(const struct jmap_edit *edit)
{
	enum err err = edit->err;

	if (err == ERR_EXISTS)
		return json_pack(
			"{ss ss}", "type", "alreadyExists", "existingId",
			jmap_email_id(slice_of(edit->id, sizeof(edit->id)))
				.text);
	if (err == ERR_NONEXISTENT_PARENT || err == ERR_INVALID)
		return jmap_invalid("mailboxIds",
				    "an email must be in existing mailboxes");
	if (err == ERR_LIMIT)
		return jmap_set_error("tooManyKeywords",
				      "an email can have 128 keywords, and a "
				      "mailbox 4224 different ones");
	if (err == ERR_TOO_BIG)
		return jmap_set_error("tooLarge",
				      "the call changes too many copies");
	if (err == ERR_HELD)
		return jmap_set_error("forbidden", err_text(err));
	if (err == ERR_NOTFOUND || err == ERR_DENIED || err == ERR_OVERQUOTA)
		return jmap_set_error(err == ERR_NOTFOUND ? "notFound"
				      : err == ERR_DENIED ? "forbidden"
							  : "overQuota",
				      NULL);
	return jmap_set_error("serverUnavailable", err_text(err));
}

static json_t *result_of(const struct jmap_edit *edit)
{
	struct slice id = slice_of(edit->id, sizeof(edit->id));

	if (edit->kind != JMAP_EDIT_CREATE)
		return edit->altered ? json_object() : NULL;
	return server_set_json(id, edit->thread, edit->size, edit->date_s);
}

static void report(struct jmap_job *job)
{
	const struct jmap_editing *e = job->state;

	jmap_set_report(job, jmap_state(&job->open->states, JMAP_TYPE_EMAIL));
	jmap_go(job, e->finish);
}

/* The client finds the keywords that could not be read by Email/changes. */
static void report_without_keywords(struct jmap_job *job)
{
	job->open->states.numbers[JMAP_TYPE_EMAIL] =
		((struct jmap_editing *)job->state)->old_state;
	job->open->is_stale = true;
	report(job);
}

/* Rights may have left an email with other keywords than the client expects. */
static void add_keywords(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&e->pages, &email))
		for (size_t i = 0; i < e->count; i++)
			if (e->edits[i].altered && email.exists &&
			    memcmp(e->edits[i].id, email.id.data,
				   email.id.len) == 0)
				json_object_set_new(
					e->results[i], "keywords",
					jmap_keywords_json(email.keywords));
	job->failed = report_without_keywords;
	if (!jmap_pages_turn(job, &e->pages, add_keywords))
		report(job);
}

static void committed(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct buf *altered = jmap_buf(job);

	if (job->ask.edit.mismatch) {
		jmap_fail(job, "stateMismatch", NULL);
		return;
	}
	e->old_state = job->ask.edit.old_state;
	job->set->old_state = jmap_hold(
		job, jmap_state_json(job->open->states.epoch, e->old_state));
	for (size_t i = 0; i < e->count; i++) {
		if (e->edits[i].err) {
			jmap_item_refuse(job, e->items[i],
					 error_of(&e->edits[i]));
			continue;
		}
		e->results[i] = jmap_hold(job, result_of(&e->edits[i]));
		jmap_item_accept(job, e->items[i], json_incref(e->results[i]));
		if (e->edits[i].altered)
			buf_add(altered, e->edits[i].id, JMAP_EMAIL_ID_SIZE);
	}
	jmap_pages_of_ids(job, &e->pages, buf_slice(altered), JMAP_DETAIL_ROW);
	add_keywords(job);
}

void jmap_editing_commit(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;

	job->ask.edit = (struct jmap_ask_edit){
		.open = job->open,
		.edits = e->edits,
		.count = e->count,
		.conditional = jmap_arg(job, "ifInState") != NULL,
		.states = job->open->states,
	};
	if (e->count > 0)
		jmap_ask(job, JMAP_ASK_EDIT, committed);
	else
		report(job);
}

void jmap_editing_begin(struct jmap_job *job, const struct jmap_set_type *type,
			const char *create, jmap_step *finish)
{
	struct jmap_editing *e = job->state =
		JMAP_NEW(job, struct jmap_editing);
	size_t room;

	e->message = jmap_buf(job);
	e->finish = finish;
	jmap_set_begin(job, type, create,
		       jmap_state(&job->open->states, JMAP_TYPE_EMAIL));
	room = job->set->count + 1;
	e->edits = arena_zalloc(&job->arena, room, sizeof(*e->edits));
	e->items = arena_zalloc(&job->arena, room, sizeof(void *));
	e->results = arena_zalloc(&job->arena, room, sizeof(void *));
}
