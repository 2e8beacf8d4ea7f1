/*
 * A replica learns of a skip from a poll, or from the list that precedes each
 * Raft message of a replica that knows of it (skip.h).
 */
#include "raft/replica/skip/skip.h"

#include "base/mem.h"
#include "raft/replica/replica_impl.h"

/* ---- the start ---- */

enum err skip_open(struct replica *replica)
{
	struct disk *disk = replica->options.env.disk;
	struct fatal_entry *fatal = &replica->skip.fatal;
	struct skips *skips = &replica->applier.skips;
	enum err err = skips_read_files(skips, disk, replica->path);

	replica->skip.crashed_at = replica->applying.place;
	if (!err)
		err = fatal_entry_read(disk, replica->path, fatal);
	if (err && err != ERR_CORRUPT)
		return err == ERR_NOTFOUND ? ERR_NONE : err;
	err = ERR_NONE; /* a torn file names no entry, and is removed */
	if (deaths_too_many(&replica->applying) &&
	    replica->applying.place == fatal->id.index) {
		if (!skips_find(skips, fatal->id))
			return ERR_NONE;
		err = deaths_reset(&replica->draining);
		if (!err)
			err = deaths_reset(&replica->applying);
	}
	buf_fini(&fatal->bytes);
	*fatal = (struct fatal_entry){ 0 };
	return err ? err : fatal_entry_remove(disk, replica->path);
}

void skip_fini(struct replica *replica)
{
	buf_fini(&replica->skip.fatal.bytes);
	mem_free(replica->skip.poll);
}

const struct fatal_entry *replica_fatal_entry(struct replica *replica)
{
	const struct fatal_entry *fatal = &replica->skip.fatal;

	return replica_applied(replica) < fatal->id.index ? fatal : NULL;
}

bool replica_will_skip(struct replica *replica)
{
	return atomic_load(&replica->skip.will_skip);
}

/* ---- the list of another replica ---- */

bool skip_check(struct replica *replica)
{
	struct applier *applier = &replica->applier;

	if (!replica_is_live(replica) || replica->import.state != IMPORT_IDLE ||
	    !skips_conflict(&applier->skips, &applier->history))
		return true;
	/* Its results are not the group's. */
	while (!applier->busy && !list_empty(&applier->answers))
		applier_answer_free(LIST_ENTRY(list_take(&applier->answers),
					       struct applier_answer, link));
	replica_condemn(replica, "it has applied a log entry that the other "
				 "replicas have skipped");
	return false;
}

void skip_receive_raft(struct replica *replica, uint64_t from,
		       struct slice fields)
{
	struct unpack in = unpack_of(fields);
	struct skips theirs;

	if (!skips_unpack(&in, &theirs)) {
		frame_tell_strange(&replica->io.strange, replica->options.group,
				   from, ERR_SYNTAX);
		return;
	}
	for (unsigned i = 0; i < theirs.count; i++) {
		if (!skips_add(&replica->applier.skips, theirs.at[i].id)) {
			replica_park(replica, "too many entries are skipped");
			return;
		}
	}
	if (skip_check(replica))
		divergence_receive(replica, from, FRAME_RAFT, in.rest);
}

/* ---- replying to a poll ---- */

static void store_done(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, skip.task);
	struct replica_skip *own = &replica->skip;

	own->storing->stored = !own->err;
	if (!own->err && own->storing->id.index == own->fatal.id.index)
		atomic_store(&own->will_skip, true);
	own->storing = NULL;
	replica_stop_step(replica);
}

/* On the applier. After a failure, the next request tries again. */
static void store_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, skip.task);

	replica->skip.err =
		skips_write_file(replica->options.env.disk, replica->path,
				 replica->skip.storing->id);
	task_post(replica->options.log_loop, task, store_done);
}

/* A crash takes the tables back to their checkpoint, which may be older. */
static bool has_applied(const struct replica *replica, uint64_t index)
{
	return replica->applier.done >= index ||
	       replica->hint.record.last >= index ||
	       replica->skip.crashed_at > index;
}

static enum skip_reply reply_to(struct replica *replica,
				const struct frame_skip *request)
{
	const struct entry_id id = { request->index, request->term };
	struct applier *applier = &replica->applier;
	struct skip *skip = skips_find(&applier->skips, id);

	if (skip && (skip->stored || skip->done))
		return SKIP_STORED;
	if (!skip && has_applied(replica, id.index))
		return SKIP_APPLIED;
	if (!skip && applier->skips.count == SKIPS_MAX)
		return SKIP_TOO_MANY;
	if (applier->busy && applier->handed >= id.index)
		return SKIP_SILENT; /* it may be applying the entry now */
	if (request->state == SKIP_STORED && !replica->skip.storing) {
		replica->skip.storing = skips_add(&applier->skips, id);
		task_post(replica->options.applier, &replica->skip.task,
			  store_run);
	}
	return SKIP_POSSIBLE;
}

static void send_frame(struct replica *replica, uint64_t to,
		       enum frame_kind kind, const struct frame_skip *fields)
{
	struct buf frame = { 0 };

	frame_put_skip(&frame, kind, fields);
	outbox_send(&replica->outbox, to, &frame);
	buf_fini(&frame);
}

static void take_reply(struct skip_poll *poll, uint64_t from,
		       const struct frame_skip *reply)
{
	if (!poll || reply->poll != poll->number)
		return;
	for (unsigned i = 0; i < poll->conf.count; i++)
		if (poll->conf.servers[i].raft_id == from)
			poll->replies[i] = (enum skip_reply)reply->state;
}

void skip_receive(struct replica *replica, uint64_t from, enum frame_kind kind,
		  struct slice fields)
{
	struct frame_skip frame;

	if (frame_get_skip(fields, &frame) || frame.state > SKIP_TOO_MANY) {
		frame_tell_strange(&replica->io.strange, replica->options.group,
				   from, ERR_SYNTAX);
	} else if (kind == FRAME_SKIP_REPLY) {
		take_reply(replica->skip.poll, from, &frame);
	} else {
		frame.state = (uint8_t)reply_to(replica, &frame);
		send_frame(replica, from, FRAME_SKIP_REPLY, &frame);
	}
}

/* ---- polling ---- */

void replica_skip_poll(struct replica *replica, struct skip_poll *poll)
{
	struct replica_skip *own = &replica->skip;
	const struct frame_skip request = {
		.poll = poll->number,
		.index = own->fatal.id.index,
		.term = own->fatal.id.term,
		.state = poll->stores ? SKIP_STORED : SKIP_POSSIBLE,
	};

	MUST(request.index != 0);
	if (replica->state >= REPLICA_STOPPING)
		return;
	if (!own->poll || own->poll->number != poll->number) {
		mem_free(own->poll);
		own->poll = mem_alloc(sizeof(*poll));
		*own->poll = *poll;
	}
	for (unsigned i = 0; i < poll->conf.count; i++) {
		uint64_t id = poll->conf.servers[i].raft_id;

		if (id == replica->options.raft_id)
			own->poll->replies[i] = reply_to(replica, &request);
		else
			send_frame(replica, id, FRAME_SKIP_ASK, &request);
		poll->replies[i] = own->poll->replies[i];
	}
}
