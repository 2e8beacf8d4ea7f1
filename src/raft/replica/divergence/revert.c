/*
 * Keeps a reverted node from electing a leader that lacks its forgotten writes.
 *
 * Each start of a node is registered in each group. So before its first
 * election, a replica asks the other voters which start of this node they know.
 * If it is a later one, or another with the same number, the disk has gone back
 * in time, and the replica abstains like one that has lost entries (loss.h).
 * A flag file records this, because further starts raise the node's number.
 *
 * A revert within one run of the process leaves no such trace; see detect.c.
 */
#include "raft/replica/replica_impl.h"

#include "base/log.h"
#include "store/flag_file.h"

#define REVERTED_FILE "reverted"
#define FLAG_RETRY_MS 2000

/* ---- abstaining ---- */

enum err revert_open(struct replica *replica)
{
	enum err err = flag_file_find(replica->options.env.disk, replica->path,
				      REVERTED_FILE);

	if (err != ERR_NONE)
		return err == ERR_NOTFOUND ? ERR_NONE : err;
	atomic_store(&replica->revert.has_flag, true);
	atomic_store(&replica->published.abstains, true);
	return ERR_NONE;
}

static void abstain(struct replica *replica)
{
	const struct loss_position committed = { replica->check.term,
						 replica->check.index };

	replica->revert.asks = false;
	replica->revert.abstains = true;
	loss_begin(&replica->loss, committed, UINT64_MAX);
	atomic_store(&replica->published.abstains, true);
}

void revert_begin(struct replica *replica)
{
	if (replica_was_reverted(replica))
		abstain(replica);
}

static void flag_done(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, revert.flag_task);

	replica->revert.flag_busy = false;
	if (replica->revert.flag_err != ERR_NONE)
		replica->revert.flag_due_ms =
			replica_now(replica) + FLAG_RETRY_MS;
	replica_stop_step(replica);
}

/* On a worker. */
static void flag_write(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, revert.flag_task);
	struct disk *disk = replica->options.env.disk;
	bool wanted = replica->revert.flag_wanted;
	enum err err =
		wanted ? flag_file_set(disk, replica->path, REVERTED_FILE)
		       : flag_file_clear(disk, replica->path, REVERTED_FILE);

	if (err != ERR_NONE)
		LOG_ERROR("%s/" REVERTED_FILE ": cannot %s it: %s",
			  replica->path, wanted ? "create" : "remove",
			  err_text(err));
	replica->revert.flag_err = err;
	atomic_store(&replica->revert.has_flag, wanted);
	task_post(replica->options.log_loop, task, flag_done);
}

static void flag_update(struct replica *replica)
{
	struct revert_check *check = &replica->revert;

	if (!replica->loss.abstains)
		check->abstains = false;
	if (check->flag_busy || !replica_is_live(replica))
		return;
	if (check->abstains == replica_was_reverted(replica) &&
	    (check->flag_err == ERR_NONE ||
	     replica_now(replica) < check->flag_due_ms))
		return;
	check->flag_wanted = check->abstains;
	check->flag_busy = true;
	task_post(replica->options.pool, &check->flag_task, flag_write);
}

/* ---- replying ---- */

static void lookup_done(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, revert.task);
	struct revert_check *check = &replica->revert;

	if (replica_is_live(replica))
		replica_send_note(replica, check->asker, FRAME_START_REPLY,
				  &check->reply);
	check->asker = 0;
	replica_stop_step(replica);
}

/* On the applier. Tables that cannot be read know of no start. */
static void lookup_run(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, revert.task);
	struct revert_check *check = &replica->revert;
	struct store_env *env = replica_env(replica);
	uint32_t node = proposer_node(check->asker);
	struct store_txn *txn;

	check->reply = (struct frame_note){ 0 };
	if (env != NULL && store_read_begin(env, &txn) == ERR_NONE) {
		check->reply.term = slots_registered(txn, node);
		check->reply.seq = slots_registered_boot(txn, node);
		store_end(&txn);
	}
	task_post(replica->options.log_loop, task, lookup_done);
}

/* ---- asking ---- */

static bool has_replied(const struct revert_check *check, uint64_t id)
{
	for (unsigned i = 0; i < check->replied_count; i++)
		if (check->replied[i] == id)
			return true;
	return check->replied_count == COMPAT_SERVERS_MAX;
}

/* True: its reply is here. */
static bool ask(struct replica *replica, uint64_t id)
{
	if (id == replica->options.raft_id || has_replied(&replica->revert, id))
		return true;
	replica_send_note(replica, id, FRAME_START_ASK,
			  &(struct frame_note){ 0 });
	return false;
}

static void take_reply(struct replica *replica, uint64_t from, uint64_t start,
		       uint64_t boot)
{
	struct revert_check *check = &replica->revert;

	if (!check->asks || has_replied(check, from))
		return;
	check->replied[check->replied_count++] = from;
	if (boot == 0 || boot == replica->proposer->options.boot ||
	    start < replica->options.start_count)
		return;
	PROBE("divergence: a node was reverted");
	LOG_ERROR("group %u: node %u knows a start of this node that the data "
		  "directory does not: it is an older copy; the replica does "
		  "not vote until it has caught up",
		  replica->options.group, proposer_node(from));
	abstain(replica);
	flag_update(replica);
}

void revert_receive(struct replica *replica, uint64_t from,
		    enum frame_kind kind, struct slice fields)
{
	struct revert_check *check = &replica->revert;
	struct frame_note note;

	if (frame_get_note(kind, fields, &note) != ERR_NONE) {
		frame_tell_strange(&replica->io.strange, replica->options.group,
				   from, ERR_SYNTAX);
	} else if (kind == FRAME_START_REPLY) {
		take_reply(replica, from, note.term, note.seq);
	} else if (check->asker == 0) { /* else it asks again */
		check->asker = from;
		task_post(replica->options.applier, &check->task, lookup_run);
	}
}

bool revert_admits(struct replica *replica, const struct raft_message *message)
{
	return !replica->revert.asks ||
	       (message->type != RAFT_IO_REQUEST_VOTE &&
		message->type != RAFT_IO_REQUEST_VOTE_RESULT) ||
	       ask(replica, message->server_id);
}

void revert_tick(struct replica *replica)
{
	uint64_t voters[COMPAT_SERVERS_MAX];
	unsigned count;

	flag_update(replica);
	if (!replica->revert.asks || !replica_is_live(replica))
		return;
	if (replica->leader != 0 && ask(replica, replica->leader)) {
		replica->revert.asks = false;
		return;
	}
	count = compat_voters(&replica->raft, voters);
	for (unsigned i = 0; i < count; i++)
		(void)ask(replica, voters[i]);
}

bool replica_was_reverted(struct replica *replica)
{
	return atomic_load(&replica->revert.has_flag);
}
