/*
 * Two passes. In the first, a read only notes what it wants, and fails. The
 * second fetches those ranges in bulk, and runs their messages again.
 */
#include "mail/inspect.h"

#include "base/pack.h"

struct inspect_batch {
	struct sandbox_job *job;
	inspect_each *each;
	void *arg;
	uint64_t ahead;
	struct inspect_item *items;
	size_t count;
	struct arena arena;
	bool may_read;
	bool is_unread; /* a read of this message has failed */

	struct slice window; /* of this message */
	uint64_t window_at;
	struct arena parts;
	struct buf question;
	struct buf bulk; /* answers */
	struct buf single;
	struct buf result;
};

static struct mail_range widen(const struct inspect_item *item, uint64_t offset,
			       uint64_t len)
{
	uint64_t ahead = item->batch->ahead;

	/* A second read for a short rest would decompress its frame again. */
	if (item->size - offset <= 2 * ahead)
		ahead *= 2;
	if (len < ahead)
		len = ahead;
	if (len > INSPECT_READ_MAX)
		len = INSPECT_READ_MAX;
	if (len > item->size - offset)
		len = item->size - offset;
	return (struct mail_range){ offset, len };
}

static void want(const struct inspect_item *item, struct mail_range range)
{
	struct inspect_batch *batch = item->batch;

	pack_var(&batch->question, (uint64_t)(item - batch->items));
	pack_var(&batch->question, range.offset);
	pack_var(&batch->question, range.len);
}

static struct unpack ask(struct inspect_batch *batch, struct buf *answer)
{
	if (!batch->job->ask(batch->job, buf_slice(&batch->question), answer))
		buf_clear(answer);
	buf_clear(&batch->question);
	return unpack_of(buf_slice(answer));
}

static bool move_window(struct inspect_item *item, uint64_t offset, size_t len)
{
	struct inspect_batch *batch = item->batch;
	struct unpack in;

	if (!batch->may_read) {
		item->wanted = widen(item, offset, len);
		return false;
	}
	want(item, widen(item, offset, len));
	in = ask(batch, &batch->single);
	batch->window = unpack_bytes(&in, INSPECT_READ_MAX);
	batch->window_at = offset;
	return batch->window.len > 0;
}

enum err inspect_read(void *arg, uint64_t offset, size_t len, struct buf *out)
{
	struct inspect_item *item = arg;
	struct inspect_batch *batch = item->batch;

	if (offset > item->size || len > item->size - offset)
		return ERR_CORRUPT;
	while (len > 0) {
		struct slice piece;

		if (!batch->is_unread &&
		    (offset < batch->window_at ||
		     offset - batch->window_at >= batch->window.len))
			batch->is_unread = !move_window(item, offset, len);
		if (batch->is_unread)
			return ERR_UNAVAILABLE;
		piece = slice_from(batch->window,
				   (size_t)(offset - batch->window_at));
		piece = slice_first(piece, len);
		buf_add_slice(out, piece);
		offset += piece.len;
		len -= piece.len;
	}
	return ERR_NONE;
}

enum err inspect_parse(struct inspect_item *item, struct buf *out)
{
	struct arena arena = { 0 };
	struct mime_parser *parser = mime_parser_new(&arena);
	struct buf piece = { 0 };
	enum err err = ERR_NONE;

	for (uint64_t at = 0; !err && at < item->size; at += piece.len) {
		buf_clear(&piece);
		err = inspect_read(item, at,
				   (size_t)widen(item, at, UINT64_MAX).len,
				   &piece);
		if (!err)
			mime_parser_feed(parser, buf_slice(&piece));
	}
	if (!err)
		err = mail_structure_encode(mime_parser_finish(parser),
					    MAIL_STRUCTURE_MAX, out);
	mime_parser_free(&parser);
	arena_fini(&arena);
	buf_fini(&piece);
	return err;
}

enum err inspect_root(struct inspect_item *item,
		      const struct mime_part **root_r)
{
	struct arena *parts = &item->batch->parts;
	struct buf made = { 0 };
	enum err err;

	*root_r = mail_structure_all_parts(item->structure, parts);
	if (*root_r)
		return ERR_NONE;
	err = inspect_parse(item, &made);
	if (!err)
		err = mail_structure_decode(
			arena_slice(parts, buf_slice(&made)), parts, root_r);
	buf_fini(&made);
	return err;
}

/* ---- the batch ---- */

struct slice inspect_common(const struct sandbox_job *job)
{
	struct unpack in = unpack_of(job->input);

	return unpack_bytes(&in, SIZE_MAX);
}

static bool decode(struct inspect_batch *batch)
{
	struct unpack in = unpack_of(batch->job->input);

	(void)unpack_bytes(&in, SIZE_MAX);
	batch->ahead = unpack_var(&in, INSPECT_READ_MAX);
	batch->count = (size_t)unpack_var(&in, INSPECT_MESSAGES_MAX);
	batch->items = arena_zalloc(&batch->arena, batch->count,
				    sizeof(*batch->items));
	for (size_t i = 0; i < batch->count; i++) {
		batch->items[i].batch = batch;
		batch->items[i].size = unpack_var(&in, UINT64_MAX);
		batch->items[i].structure = unpack_bytes(&in, SIZE_MAX);
		batch->items[i].detail = unpack_bytes(&in, SIZE_MAX);
	}
	if (batch->count != 1)
		return unpack_end(&in);
	batch->items[0].documents = in.rest;
	return unpack_ok(&in);
}

/* False: the job fails. Unless is_unread, batch->result has the result. */
static bool run_item(struct inspect_item *item, struct slice window)
{
	struct inspect_batch *batch = item->batch;

	batch->window = window;
	batch->window_at = item->wanted.offset;
	batch->is_unread = false;
	arena_clear(&batch->parts);
	buf_clear(&batch->result);
	return !batch->each(batch->arg, item, &batch->result) ||
	       batch->is_unread;
}

static bool first_pass(struct inspect_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++) {
		if (!run_item(&batch->items[i], SLICE_NONE))
			return false;
		if (!batch->is_unread)
			batch->items[i].result = arena_slice(
				&batch->arena, buf_slice(&batch->result));
	}
	return true;
}

static struct unpack ask_from(struct inspect_batch *batch, size_t first)
{
	uint64_t bytes = 0;

	for (size_t i = first; i < batch->count; i++) {
		const struct inspect_item *item = &batch->items[i];

		bytes += item->wanted.len;
		if (bytes > INSPECT_READ_MAX)
			break;
		if (item->wanted.len > 0)
			want(item, item->wanted);
	}
	return ask(batch, &batch->bulk);
}

static bool second_pass(struct inspect_batch *batch, struct buf *result)
{
	struct unpack windows = { 0 };

	batch->may_read = true;
	for (size_t i = 0; i < batch->count; i++) {
		struct inspect_item *item = &batch->items[i];
		struct slice window;

		if (item->wanted.len == 0) {
			pack_bytes(result, item->result);
			continue;
		}
		if (windows.rest.len == 0)
			windows = ask_from(batch, i);
		window = unpack_bytes(&windows, INSPECT_READ_MAX);
		if (window.len == 0)
			break;
		if (!run_item(item, window))
			return false;
		if (batch->is_unread)
			break;
		pack_bytes(result, buf_slice(&batch->result));
	}
	return true;
}

bool inspect_all(struct sandbox_job *job, inspect_each *each, void *arg,
		 struct buf *result)
{
	struct inspect_batch batch = { .job = job, .each = each, .arg = arg };
	bool succeeded = decode(&batch) && first_pass(&batch) &&
			 second_pass(&batch, result);

	arena_fini(&batch.arena);
	arena_fini(&batch.parts);
	buf_fini(&batch.question);
	buf_fini(&batch.bulk);
	buf_fini(&batch.single);
	buf_fini(&batch.result);
	return succeeded;
}

static enum err parse_one(void *arg unused_arg, struct inspect_item *item,
			  struct buf *result)
{
	return inspect_parse(item, result);
}

static bool parse_all(struct sandbox_job *job, struct buf *result)
{
	return inspect_all(job, parse_one, NULL, result);
}

const struct job_kind mail_structure_job = { .name = "parsing",
					     .run = parse_all };
