/*
 * Where the messages of Email/set, Email/import and Email/copy come from
 * (RFC 8621 sections 4.6 to 4.8).
 */
#include "base/text/unicode.h"
#include "jmap/blob.h"
#include "jmap/email/edit.h"
#include "jmap/message/dates.h"
#include "jmap/message/draft.h"
#include "jmap/standard/get.h"
#include "mail/date.h"
#include "mail/header.h"
#include "mail/strip.h"

/* False: the item was refused. */
static bool is_valid(struct jmap_job *job, json_t *invalid)
{
	if (json_array_size(invalid) > 0)
		jmap_set_refuse(job, jmap_invalid_list(json_incref(invalid)));
	return json_array_size(invalid) == 0;
}

static json_t *unknown_properties(struct jmap_job *job, const char *known)
{
	json_t *invalid = jmap_hold(job, json_array()), *value;
	const char *name;

	JMAP_EACH_MEMBER (job->set->item->value, name, value)
		if (!jmap_is_among(known, name))
			json_array_append_new(invalid, json_string(name));
	return invalid;
}

/* ---- Email/set ---- */

struct drafting {
	struct arena *arena; /* of the item */
	const struct jmap_draft *draft;
	struct slice *blobs;
	size_t loaded;
	uint64_t room; /* bytes that the other blobs may have */
	json_t *missing;
};

static struct drafting *drafting_of(const struct jmap_job *job)
{
	return ((struct jmap_editing *)job->state)->own;
}

static struct slice domain_of(const struct jmap_context *context)
{
	struct slice domain = context->user;

	(void)slice_cut(&domain, '@');
	return domain.len > 0 && ascii_only(domain) ? domain
						    : context->hostname;
}

static void write_draft(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct drafting *d = drafting_of(job);
	const struct jmap_draft_context context = { job->context->now_s,
						    domain_of(job->context),
						    job->context->random,
						    d->blobs };

	if (json_array_size(d->missing) > 0) {
		jmap_set_refuse(job,
				json_pack("{ss sO}", "type", "blobNotFound",
					  "notFound", d->missing));
		return;
	}
	if (!jmap_may_load(job, 0))
		return;
	buf_clear(e->message);
	jmap_draft_write(d->draft, &context, e->message);
	job->loaded_bytes += e->message->len;
	arena_fini(d->arena);
	jmap_editing_create(job);
}

static void load_attachment(struct jmap_job *job);

static void loaded_attachment(struct jmap_job *job)
{
	struct drafting *d = drafting_of(job);
	struct jmap_blob *blob = job->blob;

	if (blob->is_too_large) {
		jmap_give_up(job, ERR_TOO_BIG);
		return;
	}
	if (!blob->exists)
		json_array_append_new(
			d->missing,
			jmap_text(jmap_draft_blob_id(d->draft, d->loaded)));
	d->blobs[d->loaded++] = arena_slice(d->arena, buf_slice(&blob->bytes));
	d->room -= blob->bytes.len;
	buf_fini(&blob->bytes);
	jmap_go(job, load_attachment);
}

static void load_attachment(struct jmap_job *job)
{
	struct drafting *d = drafting_of(job);

	if (d->loaded == jmap_draft_blob_count(d->draft))
		write_draft(job);
	else
		jmap_blob_load(job, job->open,
			       jmap_draft_blob_id(d->draft, d->loaded), d->room,
			       loaded_attachment);
}

static void create_draft(struct jmap_job *job)
{
	json_t *invalid = jmap_hold(job, json_array());
	json_t *object = job->set->item->value;
	struct drafting *d = drafting_of(job);

	arena_clear(d->arena);
	*d = (struct drafting){ .arena = d->arena,
				.room = job->context->message_max,
				.missing = jmap_hold(job, json_array()) };
	jmap_editing_read_new(job, object, invalid);
	d->draft = jmap_draft_parse(object, d->arena, invalid);
	if (!is_valid(job, invalid))
		return;
	d->blobs = arena_zalloc(d->arena, jmap_draft_blob_count(d->draft) + 1,
				sizeof(*d->blobs));
	load_attachment(job);
}

void jmap_email_set(struct jmap_job *job)
{
	static const struct jmap_set_type type = {
		{ create_draft, jmap_editing_update, jmap_editing_destroy },
		NULL,
		jmap_editing_commit,
	};
	struct drafting *d = JMAP_NEW(job, struct drafting);

	d->arena = jmap_scratch(job);
	jmap_editing_begin(job, &type, "create", jmap_done);
	((struct jmap_editing *)job->state)->own = d;
}

/* ---- Email/import ---- */

/* That of the newest Received field, which follows its last semicolon. */
static void take_received_date(struct slice message, int64_t *date_s)
{
	struct mail_header_field field;
	struct mail_date date;
	struct slice rest;

	if (!mail_header_find(message, SLICE_LIT("Received"), &field))
		return;
	for (rest = field.value; slice_has(rest, ';');)
		(void)slice_cut(&rest, ';');
	if (!mail_date_parse(rest, &date) && jmap_is_imap_date(date.unix_s))
		*date_s = date.unix_s;
}

static void import_blob(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct jmap_blob *blob = job->blob;
	struct mail_strip strip = { .cr = false };

	if (!blob->exists) {
		jmap_set_refuse(
			job, jmap_invalid("blobId", "there is no such blob"));
	} else if (blob->is_too_large) {
		jmap_give_up(job, ERR_TOO_BIG);
	} else if (!jmap_is_message(buf_slice(&blob->bytes))) {
		jmap_set_refuse(
			job, jmap_set_error("invalidEmail",
					    "it does not start with a header"));
	} else {
		buf_clear(e->message);
		mail_strip_feed(&strip, buf_slice(&blob->bytes), e->message);
		buf_fini(&blob->bytes);
		if (!jmap_member(job->set->item->value, "receivedAt"))
			take_received_date(buf_slice(e->message),
					   &e->edit.date_s);
		jmap_editing_create(job);
	}
}

static void import_one(struct jmap_job *job)
{
	json_t *invalid = unknown_properties(
		job, "blobId mailboxIds keywords receivedAt");
	const json_t *blob = jmap_member(job->set->item->value, "blobId");

	jmap_editing_read_new(job, job->set->item->value, invalid);
	if (!json_is_string(blob))
		json_array_append_new(invalid, json_string("blobId"));
	if (is_valid(job, invalid))
		jmap_blob_load(job, job->open, jmap_slice(blob),
			       job->context->message_max, import_blob);
}

void jmap_email_import(struct jmap_job *job)
{
	static const struct jmap_set_type type = { { import_one },
						   NULL,
						   jmap_editing_commit };

	jmap_editing_begin(job, &type, "emails", jmap_done);
}

/* ---- Email/copy; `job->opening` stays the source ---- */

static void copy_blob(struct jmap_job *job)
{
	struct jmap_editing *e = job->state;
	struct buf empty = *e->message;

	if (!job->blob->exists || job->blob->is_too_large) {
		jmap_give_up(job,
			     job->blob->exists ? ERR_TOO_BIG : ERR_NOTFOUND);
		return;
	}
	*e->message = job->blob->bytes;
	job->blob->bytes = empty;
	jmap_editing_create(job);
}

/* What the client does not give is as in the original. */
static void copy_original(struct jmap_job *job)
{
	json_t *invalid =
		unknown_properties(job, "id mailboxIds keywords receivedAt");
	json_t *object = jmap_hold(job, json_copy(job->set->item->value));
	struct jmap_editing *e = job->state;
	struct jmap_email email;

	if (!jmap_pages_next(&e->pages, &email) || !email.exists) {
		jmap_give_up(job, ERR_NOTFOUND);
		return;
	}
	if (!jmap_member(object, "keywords"))
		json_object_set_new(object, "keywords",
				    jmap_keywords_json(email.keywords));
	jmap_editing_read_new(job, object, invalid);
	if (!jmap_member(object, "receivedAt"))
		e->edit.date_s = email.date_s;
	if (is_valid(job, invalid))
		jmap_blob_load(job, job->opening,
			       slice_str(jmap_blob_id(0, email.id).text),
			       job->context->message_max, copy_blob);
}

static void copy_one(struct jmap_job *job)
{
	const json_t *id = jmap_member(job->set->item->value, "id");
	struct jmap_editing *e = job->state;

	if (!json_is_string(id)) {
		jmap_set_refuse(job, jmap_invalid("id", NULL));
		return;
	}
	jmap_pages_of_ids(job, &e->pages,
			  slice_of(e->edit.id, sizeof(e->edit.id)),
			  JMAP_DETAIL_ROW);
	e->pages.open = job->opening;
	if (!jmap_email_of(jmap_resolve(job, jmap_slice(id)), e->edit.id) ||
	    !jmap_pages_turn(job, &e->pages, copy_original))
		jmap_give_up(job, ERR_NOTFOUND);
}

/* A copy has the id of its original. */
static void destroy_originals(struct jmap_job *job)
{
	json_t *ids = jmap_hold(job, json_array()), *created;
	const char *key;

	JMAP_EACH_MEMBER (job->set->done[JMAP_CREATE], key, created)
		json_array_append(ids, json_object_get(created, "id"));
	if (jmap_flag(job, "onSuccessDestroyOriginal") &&
	    json_array_size(ids) > 0)
		jmap_imply_email_set(
			job,
			json_pack("{sO sO? sO}", "accountId",
				  jmap_arg(job, "fromAccountId"), "ifInState",
				  jmap_arg(job, "destroyFromIfInState"),
				  "destroy", ids));
	jmap_done(job);
}

static void begin_copy(struct jmap_job *job)
{
	static const struct jmap_set_type type = { { copy_one },
						   NULL,
						   jmap_editing_commit };
	const json_t *condition = jmap_arg(job, "ifFromInState");
	const json_t *state = jmap_hold(
		job, jmap_state(&job->opening->states, JMAP_TYPE_EMAIL));

	if (condition && !json_equal(condition, state))
		jmap_fail(job, "stateMismatch", NULL);
	else
		jmap_editing_begin(job, &type, "create", destroy_originals);
}

void jmap_email_copy(struct jmap_job *job)
{
	jmap_open_source(job, begin_copy);
}
