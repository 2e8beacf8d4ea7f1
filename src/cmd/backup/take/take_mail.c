/*
 * Backs up the messages of one mailbox (take.h).
 *
 * The pages, which are small, are always read again. They say which messages
 * exist, so a stored list of rows stays valid when some of them are expunged.
 * Only new rows are read, and only bodies that the backup does not have.
 */
#include <inttypes.h>

#include "base/mem.h"
#include "backup/bucket/remote.h"
#include "cmd/backup/take/take_ahead.h"

/* So many short lists of rows may gather at the end before they are joined. */
#define SHORT_LISTS_MAX 8

struct job {
	struct body_sink sink; /* first */
	struct taker *taker;
	uint64_t id;
	const char *name;
	json_t *mail;
	struct uidset uids; /* that exist, among those being read */
	uint32_t uidnext;
	uint64_t saved_below;      /* see read_pages */
	const struct ahead *ahead; /* or NULL */
	struct rows rows;
};

/* Any change of a mailbox's messages or flags changes one of these. */
static const char *const status_keys[] = { "uidnext", "modseq", "messages",
					   "saved" };

static void count_up(json_t *object, const char *key, uint64_t more)
{
	field_set_number(object, key, field_number(object, key) + more);
}

/* ---- pages ---- */

static void take_status(struct job *job, const json_t *answer)
{
	json_t *status = json_object();

	for (size_t i = 0; i < ARRAY_LEN(status_keys); i++)
		field_set_number(status, status_keys[i],
				 field_number(answer, status_keys[i]));
	if (!json_object_get(job->mail, "status"))
		json_object_set(job->mail, "status", status);
	json_decref(status);
	job->uidnext = (uint32_t)field_number(answer, "uidnext");
	job->taker->moved_below = field_number(answer, "moved_below");
	job->saved_below = field_number(answer, "saved_below");
	field_set_number(job->mail, "uidnext", job->uidnext);
	field_set_number(job->mail, "saved", field_number(answer, "saved"));
}

static enum err take_page(struct job *job, const json_t *document)
{
	struct page page = { 0 };

	if (!page_decode(&page, document))
		return request_malformed();
	for (size_t i = 0; i < page.uids.count; i++)
		uidset_add(&job->uids, page.uids.ranges[i].first,
			   page.uids.ranges[i].last);
	if (page.uids.count > 0)
		json_array_append_new(json_object_get(job->mail, "pages"),
				      blobs_put(job->taker->blobs, document));
	page_fini(&page);
	return ERR_NONE;
}

/*
 * From UID `first` up to the UIDNEXT of the first answer. Also learns when the
 * last message below UID `below` was stored.
 */
static enum err read_pages(struct job *job, uint32_t first, uint32_t below)
{
	const struct ahead *ahead = ahead_take(job->taker, job->id);
	struct uid_range range = { first, UINT32_MAX };
	enum err err = ERR_NONE;

	if (ahead && ahead->state && ahead->first == first &&
	    ahead->below == below)
		job->ahead = ahead;
	while (!err && range.first != 0) {
		json_t *answer;

		if (job->ahead && range.first == first)
			answer = json_incref(job->ahead->state);
		else
			err = request_state(job->taker->ctl, job->id, range,
					    below, &answer);
		if (!err && range.first == first) {
			take_status(job, answer);
			range.last = job->uidnext - 1;
		}
		if (!err)
			err = take_page(job, json_object_get(answer, "page"));
		range.first = (uint32_t)field_number(answer, "next");
		json_decref(answer);
	}
	return err;
}

/* ---- bodies ---- */

static struct job *job_of(struct body_sink *sink)
{
	return (struct job *)sink;
}

static bool body_wanted(struct body_sink *sink, const struct row *row)
{
	struct blob blob;

	return !blob_find(job_of(sink)->taker->blobs, &row->hash, &blob);
}

static void body_begin(struct body_sink *sink, const struct row *row unused_arg)
{
	blobs_begin(job_of(sink)->taker->blobs, BLOB_BODY);
}

static void body_add(struct body_sink *sink, struct slice bytes)
{
	struct job *job = job_of(sink);

	blobs_add(job->taker->blobs, BLOB_BODY, bytes);
	progress_add(&job->taker->progress, 0, job->name);
}

static bool body_end(struct body_sink *sink, const struct row *row,
		     enum body_end how)
{
	struct job *job = job_of(sink);

	if (how == BODY_READ)
		blobs_end(job->taker->blobs, BLOB_BODY, &row->hash);
	if (how == BODY_LOST) {
		(void)tell(
			"%s: no node could read the message with UID %" PRIu32,
			job->name, row->uid);
	}
	if (how == BODY_LOST || how == BODY_DEFERRED)
		count_up(job->mail, "lost", 1);
	if (how == BODY_DEFERRED)
		count_up(job->mail, "deferred", 1);
	return !job->taker->blobs->failed;
}

/* ---- rows ---- */

static void add_list(struct job *job, json_t *list, uint64_t messages)
{
	json_array_append_new(json_object_get(job->mail, "rows"), list);
	count_up(job->mail, "messages", messages);
	progress_add(&job->taker->progress, messages, job->name);
}

static void store_rows(struct job *job)
{
	const struct rows *rows = &job->rows;
	json_t *document = rows_encode(rows);

	add_list(job,
		 json_pack("{s:o, s:I, s:I, s:I}", "blob",
			   blobs_put(job->taker->blobs, document), "first",
			   (json_int_t)rows->at[0].uid, "last",
			   (json_int_t)rows->at[rows->count - 1].uid, "count",
			   (json_int_t)rows->count),
		 rows->count);
	json_decref(document);
}

static uint64_t count_between(const struct job *job, uint32_t first,
			      uint32_t end)
{
	if (first >= end)
		return 0;
	return uidset_rank(&job->uids, end) - uidset_rank(&job->uids, first);
}

/* The first rows with first <= UID < end, and most of their bodies. */
static enum err next_rows(struct job *job, uint32_t first, uint32_t end)
{
	const struct ahead *ahead = job->ahead;
	enum err err;

	if (ahead && ahead->rows && end == job->uidnext &&
	    (first == 1 || first <= ahead->below) &&
	    count_between(job, first, ahead->below) == 0)
		return rows_decode(&job->rows, ahead->rows)
			       ? ERR_NONE
			       : request_malformed();
	err = request_rows(job->taker->ctl, job->id,
			   (struct uid_range){ first, end - 1 }, &job->rows);
	ahead_bodies(job->taker, job->id, &job->rows);
	lanes_wait(&job->taker->lanes);
	return err;
}

/* Those of the messages with first <= UID < end. */
static enum err read_rows(struct job *job, uint32_t first, uint32_t end)
{
	struct ctl *ctl = job->taker->ctl;
	bool more = count_between(job, first, end) > 0;

	while (more) {
		enum err err = next_rows(job, first, end);

		more = job->rows.count == BACKUP_ROWS_MAX;
		if (more)
			first = job->rows.at[BACKUP_ROWS_MAX - 1].uid + 1;
		if (!err)
			err = request_bodies(ctl, job->id, &job->rows,
					     &job->sink);
		if (err)
			return err;
		if (job->rows.count > 0)
			store_rows(job);
	}
	return ERR_NONE;
}

/* How many of the lists may be kept. The others are short, and are joined. */
static size_t lists_to_keep(const json_t *lists)
{
	size_t count = json_array_size(lists);
	size_t n = count;

	while (n > 0 && field_number(json_array_get(lists, n - 1), "count") <
				BACKUP_ROWS_MAX / 2)
		n--;
	return count - n > SHORT_LISTS_MAX ? n : count;
}

/*
 * Keeps each old list of which at least half is left, and reads the rest. While
 * indexes are unread it keeps all, or their bodies would be stored again.
 */
static enum err update_rows(struct job *job, const json_t *lists)
{
	bool keeps_all = remote_has_unread(job->taker->blobs);
	size_t count =
		keeps_all ? json_array_size(lists) : lists_to_keep(lists);
	uint32_t from = 1;

	for (size_t i = 0; i < count; i++) {
		json_t *list = json_array_get(lists, i);
		uint32_t first = (uint32_t)field_number(list, "first");
		uint32_t end = (uint32_t)field_number(list, "last") + 1;
		uint64_t left = count_between(job, first, end);
		enum err err;

		if (keeps_all ? left == 0
			      : 2 * left < field_number(list, "count"))
			continue;
		err = read_rows(job, from, first);
		if (err)
			return err;
		add_list(job, json_incref(list), left);
		from = end;
	}
	return read_rows(job, from, job->uidnext);
}

/* ---- a mailbox ---- */

static json_t *mail_new(void)
{
	return json_pack("{s:i, s:[], s:[]}", "messages", 0, "pages", "rows");
}

json_t *take_unread_mail(json_t *old)
{
	json_t *mail = old ? json_incref(old) : mail_new();

	if (!old)
		field_set_number(mail, "uidnext", 1);
	return mail;
}

static struct job *job_new(struct taker *taker, const json_t *record,
			   json_t *mail)
{
	struct job *job = mem_zalloc(1, sizeof(*job));

	job->sink =
		(struct body_sink){ body_wanted, body_begin, body_add, body_end,
				    taker->may_defer ? &taker->defers : NULL };
	job->taker = taker;
	job->id = field_number(record, "id");
	job->name = field_string(record, "name");
	job->mail = mail;
	return job;
}

static void job_free(struct job *job)
{
	uidset_fini(&job->uids);
	rows_fini(&job->rows);
	mem_free(job);
}

/* A node that was started from an old copy of its disk gives UIDs out again. */
static bool uids_were_reused(const struct job *job, const json_t *old)
{
	return job->uidnext < field_number(old, "uidnext") ||
	       job->saved_below > field_number(old, "saved");
}

bool take_is_current(const json_t *mail, const json_t *status)
{
	const json_t *stored = json_object_get(mail, "status");

	for (size_t i = 0; i < ARRAY_LEN(status_keys); i++)
		if (!json_equal(json_object_get(status, status_keys[i]),
				json_object_get(stored, status_keys[i])))
			return false;
	return field_number(mail, "lost") == 0 &&
	       field_number(mail, "uidnext") == field_number(status, "uidnext");
}

void take_plan_mail(struct taker *taker, const json_t *record,
		    const json_t *old, json_t *status)
{
	struct ahead read = { .mailbox = field_number(record, "id"),
			      .first = 1 };

	if (field_number(old, "lost") == 0)
		read.below = (uint32_t)field_number(old, "uidnext");
	if (!take_is_current(old, status))
		ahead_plan(taker, read, status);
}

void take_plan_arrivals(struct taker *taker, const json_t *record,
			const json_t *mail, json_t *status)
{
	struct ahead read = { .mailbox = field_number(record, "id") };

	read.first = read.below = (uint32_t)field_number(mail, "uidnext");
	ahead_plan(taker, read, status);
}

enum err take_mail(struct taker *taker, const json_t *record, json_t *old,
		   const json_t *status, json_t **mail_r)
{
	struct job *job;
	enum err err;

	if (field_number(old, "lost") > 0)
		old = NULL;
	if (take_is_current(old, status)) {
		*mail_r = json_incref(old);
		progress_add(&taker->progress, field_number(old, "messages"),
			     field_string(record, "name"));
		return ERR_NONE;
	}
	*mail_r = mail_new();
	job = job_new(taker, record, *mail_r);
	err = read_pages(job, 1, (uint32_t)field_number(old, "uidnext"));
	if (uids_were_reused(job, old))
		old = NULL;
	if (!err)
		err = update_rows(job, json_object_get(old, "rows"));
	job_free(job);
	return err;
}

enum err take_arrivals(struct taker *taker, const json_t *record, json_t *mail)
{
	uint32_t first = (uint32_t)field_number(mail, "uidnext");
	struct job *job = job_new(taker, record, mail);
	enum err err = read_pages(job, first, first);

	if (!err)
		err = read_rows(job, first, job->uidnext);
	job_free(job);
	return err;
}

static enum err take_part(struct job *job, const json_t *part)
{
	const json_t *state = json_object_get(part, "state");
	uint64_t expected = field_number(job->mail, "lost");
	enum err err;

	if (!rows_decode(&job->rows, json_object_get(part, "rows")))
		return request_malformed();
	expected += job->rows.count;
	take_status(job, state);
	err = take_page(job, json_object_get(state, "page"));
	if (!err)
		err = request_bodies(job->taker->ctl, job->id, &job->rows,
				     &job->sink);
	if (err)
		return err;
	if (job->rows.count + field_number(job->mail, "lost") < expected)
		return ERR_GONE;
	if (job->rows.count > 0)
		store_rows(job);
	return ERR_NONE;
}

enum err take_parts(struct taker *taker, json_t *record, const json_t *parts)
{
	enum err err = ERR_NONE;
	const json_t *part;
	struct job *job;

	if (json_array_size(parts) == 0)
		return request_malformed();
	if (!json_object_get(record, "mail"))
		json_object_set_new(record, "mail", mail_new());
	job = job_new(taker, record, json_object_get(record, "mail"));
	FIELD_EACH (parts, part)
		if (!err)
			err = take_part(job, part);
	job_free(job);
	return err;
}

json_t *take_mailboxes_by_id(const json_t *tree)
{
	json_t *by_id = json_object();
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		struct id_key id = id_key_of(field_number(record, "id"));

		json_object_set(by_id, id.text, record);
	}
	return by_id;
}
