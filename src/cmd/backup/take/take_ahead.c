/*
 * Parallel reads of mailboxes (take_ahead.h).
 */
#include "cmd/backup/take/take_ahead.h"

#include "base/fault.h"
#include "base/mem.h"

/* Of one request, unless a body is larger. It occupies a worker of the node. */
#define BATCH_BYTES (1u << 20)

/* ---- bodies ---- */

struct batch {
	struct taker *taker;
	struct buf rows; /* struct row, of which the hash and size are used */
	json_t *pieces;
	uint64_t bytes;
};

static void store_batch(void *arg, struct slice answer)
{
	struct batch *batch = arg;

	batch->taker->ahead.has_failed |= answer.len == 0;
	for (size_t at = 0; at < batch->rows.len; at += sizeof(struct row)) {
		struct sha256 hash;
		struct slice body;
		struct row row;

		memcpy(&row, batch->rows.data + at, sizeof(row));
		if (!request_take_piece(&answer, row.size, &body))
			continue;
		sha256(body, &hash);
		if (sha256_eq(&hash, &row.hash))
			blobs_store(batch->taker->blobs, BLOB_BODY, body,
				    &hash);
	}
	buf_fini(&batch->rows);
	mem_free(batch);
}

static void send_batch(struct taker *taker, uint64_t mailbox,
		       struct batch *batch)
{
	/* Each further batch would wait for an object store that hangs. */
	bool defers = taker->defers || taker->ahead.has_failed;

	lanes_send(&taker->lanes,
		   request_bodies_args(mailbox, batch->pieces, defers),
		   store_batch, batch);
}

void ahead_bodies(struct taker *taker, uint64_t mailbox,
		  const struct rows *rows)
{
	struct batch *batch = NULL;

	for (size_t i = 0; i < rows->count && !taker->blobs->failed; i++) {
		const struct row *row = &rows->at[i];
		struct blob blob;

		if (row->size > BACKUP_BODY_BYTES_MAX ||
		    blob_find(taker->blobs, &row->hash, &blob))
			continue;
		if (batch && batch->bytes + row->size > BATCH_BYTES) {
			send_batch(taker, mailbox, batch);
			batch = NULL;
		}
		if (!batch) {
			batch = mem_zalloc(1, sizeof(*batch));
			batch->taker = taker;
			batch->pieces = json_array();
		}
		buf_add(&batch->rows, row, sizeof(*row));
		json_array_append_new(batch->pieces,
				      request_piece(row, 0, row->size));
		batch->bytes += row->size;
	}
	if (batch)
		send_batch(taker, mailbox, batch);
}

/* ---- pages and rows ---- */

static void keep_document(void *place, struct slice answer)
{
	*(json_t **)place = field_parse(answer);
}

static void send_state(struct taker *taker, struct ahead *read)
{
	struct uid_range range = { read->first, UINT32_MAX };

	if (!read->state)
		lanes_send(
			&taker->lanes,
			request_state_args(read->mailbox, range, read->below),
			keep_document, &read->state);
}

/* Rows must be read after all pages, or one could lack its page. */
static void send_rows(struct taker *taker, struct ahead *read)
{
	uint32_t first = read->below > 0 ? read->below : 1;
	uint32_t end = (uint32_t)field_number(read->state, "uidnext");

	if (first >= end || field_number(read->state, "next") != 0)
		return;
	lanes_send(&taker->lanes,
		   request_rows_args(read->mailbox,
				     (struct uid_range){ first, end - 1 }),
		   keep_document, &read->rows);
}

static void read_some(struct taker *taker)
{
	struct rows *rows = mem_zalloc(1, sizeof(*rows));
	struct ahead *all = taker->ahead.at;
	size_t first = taker->ahead.read;
	size_t end = first;
	uint64_t left = TUNED(backup_ahead, AHEAD_MAILBOXES_MAX);

	for (; end < taker->ahead.count && left > 0; end++) {
		left -= !all[end].state;
		send_state(taker, &all[end]);
	}
	lanes_wait(&taker->lanes);
	for (size_t i = first; i < end; i++)
		send_rows(taker, &all[i]);
	lanes_wait(&taker->lanes);
	for (size_t i = first; i < end; i++)
		if (all[i].rows && rows_decode(rows, all[i].rows))
			ahead_bodies(taker, all[i].mailbox, rows);
	lanes_wait(&taker->lanes);
	taker->ahead.read = end;
	rows_fini(rows);
	mem_free(rows);
}

/* ---- the queue ---- */

static void forget(struct ahead *read)
{
	json_decref(read->state);
	json_decref(read->rows);
	*read = (struct ahead){ 0 };
}

void ahead_plan(struct taker *taker, struct ahead read, json_t *status)
{
	struct ahead_queue *queue = &taker->ahead;

	if (TUNED(backup_ahead, AHEAD_MAILBOXES_MAX) == 0)
		return;
	/* A mailbox that has never had a message needs no request. */
	if (field_number(status, "uidnext") == 1) {
		read.state = json_copy(status);
		json_object_set_new(read.state, "page",
				    json_pack("{s:s, s:[], s:[]}", "uids", "",
					      "flags", "seen"));
	}
	queue->at = mem_realloc(queue->at, (queue->count + 1) * sizeof(read));
	queue->at[queue->count++] = read;
}

const struct ahead *ahead_take(struct taker *taker, uint64_t mailbox)
{
	struct ahead_queue *queue = &taker->ahead;
	size_t at = queue->taken;

	while (at < queue->count && queue->at[at].mailbox != mailbox)
		at++;
	if (at == queue->count)
		return NULL;
	if (queue->taken > 0)
		forget(&queue->at[queue->taken - 1]);
	while (queue->read <= at)
		read_some(taker);
	queue->taken = at + 1;
	return &queue->at[at];
}

void ahead_clear(struct taker *taker)
{
	for (size_t i = 0; i < taker->ahead.count; i++)
		forget(&taker->ahead.at[i]);
	mem_free(taker->ahead.at);
	taker->ahead = (struct ahead_queue){ 0 };
}
