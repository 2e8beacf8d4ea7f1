/*
 * The writer of messages with given UIDs. Each batch goes through
 *
 *   RESERVE a slot, while messages come -> closed -> bodies durable -> OFFER
 *
 * Batches for a mailbox in use are offered one after another, because their
 * UIDs must rise. Every callback only notes what happened and posts `step`.
 */
#include "node/jobs/adopt_writer.h"

#include <stdlib.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/resource/resource.h"
#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "node/core/node.h"

#define ADOPT_BATCH_MESSAGES 100 /* their structures usually fit a command */
#define ADOPT_BATCH_OCTETS (4u * 1024 * 1024)
#define ADOPT_BATCH_KEYWORD_OCTETS (COMMAND_MAX / 4)
#define ADOPT_BATCHES_MAX 4 /* closed, and not yet committed */

struct entry {
	struct upload *upload;
	struct adopt_message message;
};

enum batch_state {
	BATCH_RESERVING,
	BATCH_RESERVED,
	BATCH_OFFERED,
	BATCH_ENDED, /* it has no slot, and no callback is due */
};

struct batch {
	struct list link;
	struct adopt_writer *writer;
	struct adopt_place place;
	enum batch_state state;
	struct proposer *proposer;
	struct courier_targets targets;
	struct proposal proposal;
	struct offer offer;
	struct arena arena; /* keywords */
	struct entry entries[ADOPT_BATCH_MESSAGES];
	size_t count; /* of ended messages */
	uint64_t octets;
	size_t keyword_octets; /* with the records of resources */
};

struct adopt_writer {
	struct node *node;
	struct io_loop *loop;
	unsigned *live;
	adopt_writer_event *event; /* NULL: it was freed */
	void *arg;
	struct list batches; /* oldest first */
	unsigned batch_count;
	struct batch *open;     /* the last one, while it takes messages */
	struct upload *current; /* of the message that was begun */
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

static void upload_moved(struct upload *upload unused_arg, void *arg)
{
	wake(arg);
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

/* ---- RESERVE ---- */

static void set_hold(const struct batch *batch, struct upload *upload)
{
	struct body_hold hold =
		upload_hold_of(batch->place.group, &batch->proposal.op);

	upload_set_hold(upload, &hold);
}

static void reserved(struct proposal *proposal)
{
	struct batch *batch = proposal->owner;
	struct adopt_writer *writer = batch->writer;

	batch->state = proposal->err ? BATCH_ENDED : BATCH_RESERVED;
	if (proposal->err)
		fail(batch, proposal->err);
	wake(writer);
	if (writer->progress.err)
		return;
	for (size_t i = 0; i < batch->count; i++)
		set_hold(batch, batch->entries[i].upload);
	if (batch == writer->open && writer->current)
		set_hold(batch, writer->current);
}

static void batch_open(struct adopt_writer *writer,
		       const struct adopt_place *place)
{
	struct batch *batch = mem_zalloc(1, sizeof(*batch));

	batch->writer = writer;
	batch->place = *place;
	batch->proposer = node_proposer(writer->node, place->group);
	proposal_init(&batch->proposal, io_loop_executor(writer->loop), batch);
	list_append(&writer->batches, &batch->link);
	writer->batch_count++;
	writer->open = batch;
	if (batch->proposer &&
	    !courier_find_targets(writer->node->courier, place->group,
				  &batch->targets)) {
		proposer_reserve(batch->proposer, &batch->proposal, reserved);
		return;
	}
	batch->state = BATCH_ENDED;
	fail(batch, ERR_UNAVAILABLE);
}

static void batch_free(struct batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		upload_free(&batch->entries[i].upload);
	if (batch->state == BATCH_RESERVED)
		proposer_release(batch->proposer, &batch->proposal);
	proposal_fini(&batch->proposal);
	arena_fini(&batch->arena);
	list_remove(&batch->link);
	batch->writer->batch_count--;
	mem_free(batch);
}

/* ---- OFFER ---- */

static struct upload_result body_at(const struct batch *batch, size_t n)
{
	struct upload_result body;

	MUST(upload_done(batch->entries[n].upload, &body));
	return body;
}

static void hash_at(const struct offer *offer, size_t n, struct sha256 *hash_r)
{
	*hash_r = body_at(offer->owner, n).hash;
}

static struct mailgroup_adopted adopted_at(const struct batch *batch, size_t n)
{
	const struct adopt_message *message = &batch->entries[n].message;
	struct upload_result body = body_at(batch, n);

	return (struct mailgroup_adopted){
		.uid = message->uid,
		.modseq = message->modseq,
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

static enum err encode(struct offer *offer, struct buf *out)
{
	struct batch *batch = offer->owner;
	struct mailgroup_adopted *all =
		arena_zalloc(&batch->arena, batch->count, sizeof(*all));
	struct mailgroup_adopt_add command = {
		.target = batch->place.target,
		.user = batch->place.user,
		.holders = { offer->holders.raft_ids, offer->holders.count },
		.messages = all,
	};
	enum err err;

	/* Of a UID that was given twice, one copy is enough. */
	for (size_t i = 0; i < batch->count; i++)
		if (i == 0 ||
		    batch->entries[i].message.uid != all[command.count - 1].uid)
			all[command.count++] = adopted_at(batch, i);
	do
		err = mailgroup_adopt_add_encode(&command, out);
	while (err == ERR_LIMIT && drop_largest_structure(all, command.count));
	return err;
}

static void offered(struct offer *offer)
{
	struct batch *batch = offer->owner;
	struct adopt_progress *progress = &batch->writer->progress;

	batch->state = BATCH_ENDED;
	wake(batch->writer);
	if (offer->err) {
		fail(batch, offer->err);
		return;
	}
	progress->messages += batch->count;
	for (size_t i = 0; i < batch->count; i++)
		progress->octets += body_at(batch, i).size;
}

static int by_uid(const void *a, const void *b)
{
	const struct entry *left = a;
	const struct entry *right = b;

	return (left->message.uid > right->message.uid) -
	       (left->message.uid < right->message.uid);
}

static void batch_offer(struct batch *batch)
{
	struct adopt_writer *writer = batch->writer;

	qsort(batch->entries, batch->count, sizeof(*batch->entries), by_uid);
	batch->offer = (struct offer){
		.courier = writer->node->courier,
		.clock = io_loop_clock(writer->loop),
		.home = io_loop_executor(writer->loop),
		.owner = batch,
		.proposer = batch->proposer,
		.proposal = &batch->proposal,
		.group = batch->place.group,
		.source = batch->place.group,
		.count = batch->count,
		.kind = MAILGROUP_ADOPT_ADD,
		.version = MAILGROUP_COMMAND_VERSION,
		.targets = &batch->targets,
		.hash_at = hash_at,
		.encode = encode,
	};
	upload_holders(batch->entries[0].upload, &batch->offer.holders);
	for (size_t i = 1; i < batch->count; i++) {
		struct courier_holders one;

		upload_holders(batch->entries[i].upload, &one);
		courier_holders_keep(&batch->offer.holders, &one);
	}
	batch->state = BATCH_OFFERED;
	offer_submit(&batch->offer, offered);
}

/* ---- steps ---- */

static void offer_if_durable(struct batch *batch)
{
	struct upload_result body;

	for (size_t i = 0; i < batch->count; i++) {
		if (!upload_done(batch->entries[i].upload, &body))
			return;
		if (body.err) {
			fail(batch, body.err);
			return;
		}
	}
	batch_offer(batch);
}

static void advance(struct batch *batch)
{
	struct adopt_writer *writer = batch->writer;
	bool ready = batch->state == BATCH_RESERVED && batch != writer->open;

	if (batch->state == BATCH_ENDED ||
	    (ready && (writer->progress.err || batch->count == 0)))
		batch_free(batch);
	else if (ready && (batch->place.target.token != 0 ||
			   writer->batches.next == &batch->link))
		offer_if_durable(batch);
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
	writer->current = upload_new(writer->node->bodies, writer->live,
				     io_loop_executor(writer->loop),
				     upload_moved, writer);
	upload_spread(writer->current, writer->node->courier,
		      &writer->open->targets);
	if (writer->open->state == BATCH_RESERVED)
		set_hold(writer->open, writer->current);
}

void adopt_writer_add(struct adopt_writer *writer, struct slice octets)
{
	if (!writer->current)
		return;
	writer->open->octets += octets.len;
	(void)upload_add(writer->current, octets);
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
	writer->current = NULL;
	upload_finish(entry->upload);
	if (batch->count == ADOPT_BATCH_MESSAGES ||
	    batch->octets >= ADOPT_BATCH_OCTETS ||
	    batch->keyword_octets >= ADOPT_BATCH_KEYWORD_OCTETS)
		adopt_writer_flush(writer);
}

void adopt_writer_cancel(struct adopt_writer *writer)
{
	if (!writer->current)
		return;
	upload_free(&writer->current);
	wake(writer); /* there may be room now */
}

bool adopt_writer_has_room(const struct adopt_writer *writer)
{
	if (writer->progress.err)
		return true;
	if (writer->current && upload_is_starved(writer->current))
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
