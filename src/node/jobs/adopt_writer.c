/*
 * The writer of messages with given UIDs. Each batch goes through
 *
 *   messages come -> closed -> its save is ready -> commit
 *
 * Batches for a mailbox in use are committed one after another, because their
 * UIDs must rise. Every callback only notes what happened and posts `step`.
 */
#include "node/jobs/adopt_writer.h"

#include <stdlib.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/resource/resource.h"
#include "node/core/node.h"
#include "node/jobs/save.h"

#define ADOPT_BATCH_MESSAGES 100
#define ADOPT_BATCH_STRUCTURE_OCTETS (COMMAND_MAX / 4 * 3) /* and keywords */
#define ADOPT_BATCH_OCTETS (4u * 1024 * 1024)
#define ADOPT_BATCH_KEYWORD_OCTETS (COMMAND_MAX / 4)
#define ADOPT_BATCH_READER_OCTETS 4096 /* each reader is a row to write */
#define ADOPT_BATCHES_MAX 4            /* closed, and not yet committed */

struct entry {
	struct save_body *body;
	struct adopt_message message;
};

enum batch_state {
	BATCH_UPLOADING,
	BATCH_COMMITTING,
	BATCH_ENDED,
};

struct batch {
	struct list link;
	struct adopt_writer *writer;
	struct adopt_place place;
	enum batch_state state;
	struct save *save;
	struct arena arena; /* keywords */
	struct entry entries[ADOPT_BATCH_MESSAGES];
	size_t count; /* of ended messages */
	uint64_t octets;
	size_t keyword_octets; /* with the records of resources */
	size_t structure_octets;
	size_t reader_octets;
};

struct adopt_writer {
	struct node *node;
	struct io_loop *loop;
	unsigned *live;
	adopt_writer_event *event; /* NULL: it was freed */
	void *arg;
	struct list batches; /* oldest first */
	unsigned batch_count;
	struct batch *open;        /* the last one, while it takes messages */
	struct save_body *current; /* of the message that was begun */
	struct adopt_progress progress;
	struct task task;
	bool posted;
};

static void step(struct task *task);

static void wake(struct adopt_writer *writer)
{
	if (writer->posted)
		return;
	writer->posted = true;
	task_post(io_loop_executor(writer->loop), &writer->task, step);
}

static void fail(struct batch *batch, enum err err)
{
	struct adopt_writer *writer = batch->writer;

	if (!writer->progress.err) {
		writer->progress.err = err;
		writer->progress.mailbox = batch->place.target.mailbox;
	}
	adopt_writer_cancel(writer);
	writer->open = NULL;
	wake(writer);
}

/* ---- batches ---- */

static void save_changed(struct save *save, void *arg)
{
	struct batch *batch = arg;

	if (save_err(save))
		fail(batch, save_err(save));
	wake(batch->writer);
}

static void batch_open(struct adopt_writer *writer,
		       const struct adopt_place *place)
{
	struct batch *batch = mem_zalloc(1, sizeof(*batch));

	batch->writer = writer;
	batch->place = *place;
	batch->save = save_new(writer->node, writer->loop, writer->live);
	save_add_group(batch->save, place->group);
	save_listen(batch->save, save_changed, batch);
	list_append(&writer->batches, &batch->link);
	writer->batch_count++;
	writer->open = batch;
}

static void batch_free(struct batch *batch)
{
	save_free(&batch->save);
	arena_fini(&batch->arena);
	list_remove(&batch->link);
	batch->writer->batch_count--;
	mem_free(batch);
}

/* ---- the command ---- */

static struct mailgroup_adopted adopted_at(const struct batch *batch, size_t n)
{
	const struct adopt_message *message = &batch->entries[n].message;
	struct mailgroup_message body = save_message(batch->entries[n].body);

	return (struct mailgroup_adopted){
		.uid = message->uid,
		.modseq = message->modseq,
		.readers = message->readers,
		.message = { .hash = body.hash,
			     .size = body.size,
			     .date_s = message->date_s,
			     .zone_min = message->zone_min,
			     .flags = message->flags,
			     .keywords = message->keywords,
			     .structure = message->resource.len > 0
						  ? message->resource
						  : body.structure },
	};
}

/* A structure that is left out is made when a client asks for it. */
static bool drop_largest_structure(struct mailgroup_adopted *all, size_t count)
{
	struct slice *largest = &all[0].message.structure;
	struct resource_record record;

	if (resource_record_decode(*largest, &record))
		return false;
	for (size_t i = 1; i < count; i++)
		if (all[i].message.structure.len > largest->len)
			largest = &all[i].message.structure;
	if (largest->len == 0)
		return false;
	*largest = SLICE_NONE;
	return true;
}

static enum err encode(void *arg, struct save_command *to)
{
	struct batch *batch = arg;
	struct mailgroup_adopted *all =
		arena_zalloc(&batch->arena, batch->count, sizeof(*all));
	struct mailgroup_adopt_add command = {
		.target = batch->place.target,
		.user = batch->place.user,
		.holders = to->holders,
		.messages = all,
	};
	enum err err;

	/* Of a UID that was given twice, one copy is enough. */
	for (size_t i = 0; i < batch->count; i++)
		if (i == 0 ||
		    batch->entries[i].message.uid != all[command.count - 1].uid)
			all[command.count++] = adopted_at(batch, i);
	to->kind = MAILGROUP_ADOPT_ADD;
	do
		err = mailgroup_adopt_add_encode(&command, to->out);
	while (err == ERR_LIMIT && drop_largest_structure(all, command.count));
	return err;
}

static void committed(void *arg, enum err err)
{
	struct batch *batch = arg;
	struct adopt_progress *progress = &batch->writer->progress;

	batch->state = BATCH_ENDED;
	wake(batch->writer);
	if (err) {
		fail(batch, err);
		return;
	}
	progress->messages += batch->count;
	for (size_t i = 0; i < batch->count; i++)
		progress->octets += save_message(batch->entries[i].body).size;
}

static int by_uid(const void *a, const void *b)
{
	const struct entry *left = a;
	const struct entry *right = b;

	return (left->message.uid > right->message.uid) -
	       (left->message.uid < right->message.uid);
}

static void batch_commit(struct batch *batch)
{
	qsort(batch->entries, batch->count, sizeof(*batch->entries), by_uid);
	batch->state = BATCH_COMMITTING;
	save_commit(batch->save, batch->place.group, encode, batch, committed,
		    batch);
}

/* ---- steps ---- */

static void advance(struct batch *batch)
{
	struct adopt_writer *writer = batch->writer;
	bool closed = batch->state == BATCH_UPLOADING && batch != writer->open;

	if (batch->state == BATCH_ENDED ||
	    (closed && (writer->progress.err || batch->count == 0)))
		batch_free(batch);
	else if (closed && save_is_ready(batch->save) &&
		 (batch->place.target.token != 0 ||
		  writer->batches.next == &batch->link))
		batch_commit(batch);
}

static void step(struct task *task)
{
	struct adopt_writer *writer =
		container_of(task, struct adopt_writer, task);

	writer->posted = false;
	LIST_FOREACH_SAFE (&writer->batches, it)
		advance(LIST_ENTRY(it, struct batch, link));
	if (writer->event) {
		writer->event(writer->arg);
	} else if (writer->batch_count == 0 && !writer->posted) {
		__atomic_sub_fetch(writer->live, 1, __ATOMIC_SEQ_CST);
		mem_free(writer);
	}
}

/* ---- what the owner calls ---- */

struct adopt_writer *adopt_writer_new(struct node *node, struct io_loop *loop,
				      unsigned *live, adopt_writer_event *event,
				      void *arg)
{
	struct adopt_writer *writer = mem_zalloc(1, sizeof(*writer));

	writer->node = node;
	writer->loop = loop;
	writer->live = live;
	writer->event = event;
	writer->arg = arg;
	list_init(&writer->batches);
	__atomic_add_fetch(live, 1, __ATOMIC_SEQ_CST);
	return writer;
}

static bool same_place(const struct adopt_place *a, const struct adopt_place *b)
{
	return a->group == b->group && a->user == b->user &&
	       a->target.mailbox == b->target.mailbox &&
	       a->target.token == b->target.token;
}

void adopt_writer_begin(struct adopt_writer *writer,
			const struct adopt_place *place)
{
	MUST(!writer->current);
	if (writer->open && !same_place(&writer->open->place, place))
		adopt_writer_flush(writer);
	if (!writer->open && !writer->progress.err)
		batch_open(writer, place);
	if (!writer->open)
		return;
	writer->current = save_begin(writer->open->save, SAVE_UPLOAD);
	if (save_err(writer->open->save))
		fail(writer->open, save_err(writer->open->save));
}

void adopt_writer_add(struct adopt_writer *writer, struct slice octets)
{
	if (!writer->current)
		return;
	writer->open->octets += octets.len;
	(void)save_add(writer->current, octets);
}

void adopt_writer_end(struct adopt_writer *writer,
		      const struct adopt_message *message)
{
	struct batch *batch = writer->open;
	struct entry *entry;
	struct slice *names;

	if (!writer->current)
		return;
	names = arena_zalloc(&batch->arena, message->keywords.count + 1,
			     sizeof(*names));
	for (size_t i = 0; i < message->keywords.count; i++) {
		names[i] =
			arena_slice(&batch->arena, message->keywords.names[i]);
		batch->keyword_octets += names[i].len + 1;
	}
	entry = &batch->entries[batch->count++];
	*entry = (struct entry){ writer->current, *message };
	entry->message.keywords.names = names;
	entry->message.resource = arena_slice(&batch->arena, message->resource);
	batch->keyword_octets += message->resource.len;
	entry->message.readers = arena_slice(&batch->arena, message->readers);
	batch->reader_octets += message->readers.len;
	writer->current = NULL;
	save_end(entry->body);
	batch->structure_octets += save_structure_size(entry->body);
	if (batch->count == ADOPT_BATCH_MESSAGES ||
	    batch->structure_octets + batch->keyword_octets >=
		    ADOPT_BATCH_STRUCTURE_OCTETS ||
	    batch->octets >= ADOPT_BATCH_OCTETS ||
	    batch->reader_octets >= ADOPT_BATCH_READER_OCTETS ||
	    batch->keyword_octets >= ADOPT_BATCH_KEYWORD_OCTETS)
		adopt_writer_flush(writer);
}

void adopt_writer_cancel(struct adopt_writer *writer)
{
	if (!writer->current)
		return;
	save_drop(writer->current);
	writer->current = NULL;
	wake(writer); /* there may be room now */
}

bool adopt_writer_has_room(const struct adopt_writer *writer)
{
	if (writer->progress.err)
		return true;
	if (writer->current && !save_has_room(writer->open->save))
		return false;
	return writer->batch_count - (writer->open != NULL) < ADOPT_BATCHES_MAX;
}

void adopt_writer_flush(struct adopt_writer *writer)
{
	MUST(!writer->current);
	writer->open = NULL;
	wake(writer);
}

struct adopt_progress adopt_writer_progress(const struct adopt_writer *writer)
{
	struct adopt_progress progress = writer->progress;

	progress.idle = writer->batch_count == 0;
	return progress;
}

void adopt_writer_free(struct adopt_writer **writerp)
{
	struct adopt_writer *writer = *writerp;

	*writerp = NULL;
	writer->event = NULL;
	writer->progress.err = ERR_CANCELLED;
	adopt_writer_cancel(writer);
	adopt_writer_flush(writer);
}
