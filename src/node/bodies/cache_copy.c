/*
 * read a piece (worker) -> write it, when there is room -> ... -> finish
 */
#include "node/bodies/cache_copy.h"

static void ended(struct body_write *write)
{
	struct cache_copy *copy = write->owner;

	copy->err = copy->err || write->err == ERR_INVALID ? ERR_UNAVAILABLE
							   : write->err;
	buf_fini(&copy->bytes);
	copy->done(copy);
}

static void read_piece(struct task *task);

static void write_piece(struct cache_copy *copy)
{
	while (copy->written < copy->bytes.len) {
		struct slice part = slice_first(
			slice_from(buf_slice(&copy->bytes), copy->written),
			body_write_room(&copy->write));

		copy->is_waiting = part.len == 0;
		if (copy->is_waiting)
			return;
		body_write_add(&copy->write, part);
		copy->written += part.len;
	}
	if (copy->offset < copy->length)
		task_post(copy->config->pool, &copy->task, read_piece);
	else
		body_write_finish(&copy->write, ended);
}

static void on_room(struct body_write *write)
{
	struct cache_copy *copy = write->owner;

	if (copy->is_waiting)
		write_piece(copy);
}

static void piece_was_read(struct task *task)
{
	struct cache_copy *copy = container_of(task, struct cache_copy, task);

	if (copy->err)
		body_write_abort(&copy->write, ended);
	else
		write_piece(copy);
}

static void read_piece(struct task *task)
{
	struct cache_copy *copy = container_of(task, struct cache_copy, task);

	buf_clear(&copy->bytes);
	copy->written = 0;
	copy->err = body_read(copy->config->bodies, &copy->hash, copy->offset,
			      buf_reserve(&copy->bytes, BODY_CHUNK), BODY_CHUNK,
			      &copy->bytes.len);
	copy->offset += BODY_CHUNK;
	task_post(copy->config->loop, task, piece_was_read);
}

void cache_copy_start(struct cache_copy *copy, cache_copy_done *done)
{
	copy->done = done;
	copy->write = (struct body_write){
		.home = copy->config->loop,
		.owner = copy,
		.expect = &copy->hash,
	};
	body_write_begin(copy->config->bodies, &copy->write, on_room);
	task_post(copy->config->pool, &copy->task, read_piece);
}
