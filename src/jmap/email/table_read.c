/*
 * Takes a table from the shelf, and builds it or applies the log to it
 * (table_read.h).
 */
#include "jmap/email/table_read.h"

#include <stdlib.h>

#include "base/fault.h"

#define SHELVED_MIN 2000 /* emails; a smaller table is read in 2 ms */
#define CHANGES_PAGE 8192

bool table_read_is_too_large(const struct table_read *read)
{
	return email_table_bytes(read->table) > JMAP_QUERY_BYTES_MAX;
}

/* A table that is not whole has no epoch. */
static void put_back(void *arg)
{
	struct table_read *read = arg;
	const struct jmap_context *context = read->job->context;
	const struct email_table *table = read->table;

	if (table &&
	    (!read->is_taken || table->epoch == 0 ||
	     email_table_count(table) < TUNED(jmap_shelved, SHELVED_MIN) ||
	     table->garbage > email_table_count(table) ||
	     table_read_is_too_large(read)))
		email_table_free(&read->table);
	if (read->is_taken)
		context->shelf->put(context, read->name, read->table);
}

/* False: the page is from a replica that lacks the changes up to `least`. */
static bool note_state(struct table_read *read, bool was_read, uint64_t least)
{
	uint64_t state = read->pages.states.numbers[JMAP_TYPE_EMAIL];

	if (state > read->table->seen)
		read->table->seen = state;
	return !was_read || state >= least;
}

/* ---- building ---- */

static void build_more(struct jmap_job *job)
{
	struct table_read *read = job->state;
	struct email_table *table = read->table;
	bool was_read = read->pages.is_unread;
	struct jmap_email email;

	while (jmap_pages_next(&read->pages, &email))
		email_table_add(table, &email, true, &table->entries);
	if (!note_state(read, was_read, table->state) ||
	    table_read_is_too_large(read) ||
	    read->pages.counts.emails >
		    JMAP_QUERY_BYTES_MAX / 2 / sizeof(struct email_entry))
		email_table_free(&read->table);
	else if (jmap_pages_turn(job, &read->pages, build_more))
		return;
	else
		table->epoch = job->open->states.epoch;
	jmap_go(job, read->next);
}

static void build(struct jmap_job *job, struct table_read *read)
{
	email_table_free(&read->table);
	read->table = email_table_new(job->account->root, &read->wanted);
	jmap_pages_by_date(job, &read->pages,
			   (struct jmap_read){ .number = read->mailbox,
					       .details = JMAP_DETAIL_ROW },
			   SHELVED_MIN);
	build_more(job);
}

/* ---- following the log ---- */

static void read_changed(struct jmap_job *job)
{
	struct table_read *read = job->state;
	bool was_read = read->pages.is_unread;
	struct jmap_email email;

	while (jmap_pages_next(&read->pages, &email))
		email_table_add(
			read->table, &email,
			email.exists &&
				(read->mailbox == JMAP_ALL_MAILBOXES ||
				 jmap_is_in_mailbox(&email, read->mailbox)),
			read->changed);
	if (!note_state(read, was_read, read->reached)) {
		email_table_free(&read->table);
		jmap_go(job, read->next);
		return;
	}
	if (jmap_pages_turn(job, &read->pages, read_changed))
		return;
	email_table_update(read->table, read->changed);
	read->table->state = read->reached;
	jmap_go(job, read->next);
}

static int by_id(const void *a, const void *b)
{
	return memcmp(a, b, JMAP_EMAIL_ID_SIZE);
}

static void sort_ids(struct buf *ids)
{
	size_t count = ids->len / JMAP_EMAIL_ID_SIZE, kept = 0;

	if (count > 0)
		qsort(ids->data, count, JMAP_EMAIL_ID_SIZE, by_id);
	for (size_t at = 0; at < ids->len; at += JMAP_EMAIL_ID_SIZE) {
		if (kept > 0 && by_id(ids->data + kept - JMAP_EMAIL_ID_SIZE,
				      ids->data + at) == 0)
			continue;
		memmove(ids->data + kept, ids->data + at, JMAP_EMAIL_ID_SIZE);
		kept += JMAP_EMAIL_ID_SIZE;
	}
	ids->len = kept;
}

static void read_log(struct jmap_job *job);

static void got_log(struct jmap_job *job)
{
	struct table_read *read = job->state;
	struct unpack in = jmap_answer(read->answer, NULL);
	uint64_t before = read->reached;
	struct jmap_change change;
	bool is_known = unpack_u8(&in) != 0;

	for (; is_known && jmap_change_take(&in, &change); read->reached++)
		if (change.email.len == JMAP_EMAIL_ID_SIZE)
			buf_add_slice(read->ids, change.email);
	if (read->reached == before)
		build(job, read);
	else
		read_log(job);
}

static void read_log(struct jmap_job *job)
{
	struct table_read *read = job->state;

	if (read->reached < read->wanted.numbers[JMAP_TYPE_EMAIL]) {
		jmap_read(job, job->open,
			  (struct jmap_read){ .kind = JMAP_READ_CHANGES,
					      .type = JMAP_TYPE_EMAIL,
					      .number = read->reached,
					      .limit = CHANGES_PAGE },
			  read->answer, got_log);
		return;
	}
	if (read->table->seen < read->reached)
		read->table->seen = read->reached;
	sort_ids(read->ids);
	jmap_pages_of_ids(job, &read->pages, buf_slice(read->ids),
			  JMAP_DETAIL_ROW);
	read_changed(job);
}

/* False: another request has the table. */
static bool take(struct jmap_job *job, struct table_read *read,
		 uint64_t mailbox)
{
	const struct jmap_shelf *shelf = job->context->shelf;

	if (!read->job) {
		read->job = job;
		read->mailbox = mailbox;
		read->name = mailbox == JMAP_ALL_MAILBOXES ? job->account->root
							   : mailbox;
		read->answer = jmap_buf(job);
		read->ids = jmap_buf(job);
		read->changed = jmap_buf(job);
		job->table = &read->table;
		jmap_defer(job, put_back, read);
	}
	if (!shelf || read->is_taken)
		return true;
	read->is_taken = shelf->take(job->context, read->name, &read->table);
	return read->is_taken;
}

void table_read_start(struct jmap_job *job, struct table_read *read,
		      uint64_t mailbox, const struct jmap_states *wanted,
		      jmap_step *next)
{
	const struct email_table *table;

	read->wanted = *wanted;
	read->next = next;
	/* A client may name anything, also the root that stands for all. */
	if ((mailbox != JMAP_ALL_MAILBOXES &&
	     !jmap_folder_find(job->open, mailbox)) ||
	    !take(job, read, mailbox)) {
		email_table_free(&read->table);
		jmap_go(job, next);
		return;
	}
	table = read->table;
	if (!table || table->root != job->account->root ||
	    table->epoch != wanted->epoch ||
	    wanted->numbers[JMAP_TYPE_EMAIL] >
		    table->state + email_table_count(table)) {
		build(job, read);
		return;
	}
	buf_clear(read->ids);
	buf_clear(read->changed);
	read->reached = table->state;
	read_log(job);
}
