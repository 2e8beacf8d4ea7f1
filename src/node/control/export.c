/*
 * Entries and copies for peers: what a worker has read goes out as the stream
 * has room, then the worker reads on.
 *
 * ENTRIES: OPEN (log loop): a reader of the kept log -> READ (worker): a piece
 * -> SEND -> READ ... -> finished
 * COPY: READ (worker): its head, for which the copy is made
 * (node/control/export_copy.h) -> SEND -> READ: a piece -> SEND ... -> finished
 *
 * Failures: the stream is closed with the error: NOTFOUND says that the entries
 * are gone, and the peer asks for a copy. A stream that ends while a worker
 * reads is let go of when the worker is back. If it was its link that has
 * ended, the copy is kept, for the peer to come back. The peer may come back
 * before this node has noticed, so its request also ends the earlier export.
 */
#include "node/control/export.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "raft/apply/slots.h"
#include "raft/replica/replica_import.h"
#include "raft/replica/replica_member.h"
#include "raft/wal/wal_read.h"
#include "node/control/export_copy.h"
#include "node/control/import_wire.h"
#include "node/core/node.h"
#include "node/mesh/streams.h"

/* At a time: a node that starts again asks for all its groups. */
#define EXPORTS_MAX 64

struct exports {
	struct node *node;
	unsigned count; /* atomic; the bulk loop's to change */
	struct export_copies copies;
	struct list running; /* struct export; of the bulk loop */
	struct task stop;
};

struct export
{
	struct exports *exports;
	struct list link;
	struct peer_stream *stream; /* NULL: it has ended */
	uint32_t peer;
	uint32_t group;
	uint64_t first;
	uint64_t copy_id;    /* that it gives or waits for; 0: none */
	struct export *heir; /* waits for its copy; or NULL */
	struct replica *replica;
	struct wal_reader *reader;
	struct export_copy *copy; /* NULL: it gives entries */
	bool broken;              /* its link has ended */
	bool working; /* on another executor, or an heir that waits */
	struct task task;
	enum err err;
	struct buf piece;
	struct buf out; /* not written yet */
};

static struct executor *bulk_of(const struct export *export)
{
	return io_loop_executor(peers_bulk_loop(export->exports->node->peers));
}

static void inherit(struct task *task);

static void export_free(struct export *export)
{
	list_remove(&export->link);
	if (export->heir)
		task_post(bulk_of(export), &export->heir->task, inherit);
	if (export->reader)
		wal_reader_close(&export->reader);
	if (export->copy && export->broken)
		export_copy_keep(export->copy);
	else if (export->copy)
		export_copy_drop(export->copy);
	__atomic_sub_fetch(&export->exports->count, 1, __ATOMIC_SEQ_CST);
	buf_fini(&export->piece);
	buf_fini(&export->out);
	mem_free(export);
}

static void fail(struct export *export, enum err err, const char *text)
{
	if (export->stream)
		peer_stream_close(export->stream, err, text);
	export_free(export);
}

/* ---- READ ---- */

static void read_done(struct task *task);

static void read_entries(struct export *export)
{
	buf_clear(&export->piece);
	export->err = replica_export_piece(export->reader, export->group,
					   &export->piece);
	if (export->err)
		return;
	pack_u32(&export->out, (uint32_t) export->piece.len);
	buf_add_slice(&export->out, buf_slice(&export->piece));
}

static void read_run(struct task *task)
{
	struct export *export = container_of(task, struct export, task);

	CRASH_POINT("export_read");
	if (export->copy)
		export->err = export_copy_read(export->copy, export->replica,
					       &export->out);
	else
		read_entries(export);
	task_post(bulk_of(export), task, read_done);
}

static void read_on(struct export *export)
{
	export->working = true;
	task_post(io_pool_executor(export->exports->node->pool), &export->task,
		  read_run);
}

/* ---- SEND ---- */

/* What there is room for; all of it: the next. */
static void send(struct export *export)
{
	size_t taken =
		peer_stream_write(export->stream, buf_slice(&export->out));

	buf_drop(&export->out, taken);
	if (export->out.len == 0)
		read_on(export);
}

static void read_done(struct task *task)
{
	struct export *export = container_of(task, struct export, task);

	export->working = false;
	if (!export->stream)
		export_free(export);
	else if (export->err == ERR_END)
		peer_stream_finish(export->stream);
	else if (export->err == ERR_NOTFOUND && !export->copy)
		fail(export, export->err, "the log no longer has the entries");
	else if (export->err)
		fail(export, export->err, "cannot read the replica");
	else
		send(export);
}

/* ---- OPEN ---- */

static void opened(struct task *task)
{
	struct export *export = container_of(task, struct export, task);

	export->working = false;
	if (!export->stream)
		export_free(export);
	else
		read_on(export);
}

static void open_reader(struct task *task)
{
	struct export *export = container_of(task, struct export, task);

	export->reader = replica_export_entries(export->replica, export->first);
	task_post(bulk_of(export), task, opened);
}

static void take_copy(struct export *export)
{
	export->copy =
		export_copy_take(&export->exports->copies, export->peer,
				 export->group, export->copy_id, export->first);
	export->copy_id = export->copy->id;
	read_on(export);
}

static void inherit(struct task *task)
{
	struct export *export = container_of(task, struct export, task);

	export->working = false;
	if (export->stream)
		take_copy(export);
	else
		export_free(export);
}

/* The export that still has the copy which `export` is asked for; or NULL. */
static struct export *find_earlier(const struct export *export)
{
	LIST_FOREACH (&export->exports->running, it) {
		struct export *other = LIST_ENTRY(it, struct export, link);

		if (other != export && !other->heir && other->copy_id != 0 &&
		    other->copy_id == export->copy_id &&
		    other->peer == export->peer &&
		    other->group == export->group)
			return other;
	}
	return NULL;
}

static void open_copy(struct export *export)
{
	struct export *earlier = find_earlier(export);

	if (!earlier) {
		take_copy(export);
		return;
	}
	export->working = true;
	earlier->heir = export;
	earlier->broken = true;
	if (earlier->stream)
		peer_stream_close(earlier->stream, ERR_UNAVAILABLE,
				  "the transfer continues on another stream");
	earlier->stream = NULL;
	if (!earlier->working)
		export_free(earlier);
}

/* ---- the stream ---- */

static size_t take_nothing(struct peer_stream *stream unused_arg,
			   struct slice in)
{
	return in.len; /* nothing is expected */
}

static void has_room(struct peer_stream *stream)
{
	struct export *export = peer_stream_owner(stream);

	if (!export->working && export->out.len > 0)
		send(export);
}

static void stream_closed(struct peer_stream *stream, enum err err,
			  struct slice text unused_arg)
{
	struct export *export = peer_stream_owner(stream);

	export->stream = NULL;
	export->broken = err == ERR_UNAVAILABLE;
	if (!export->working)
		export_free(export);
}

static const struct peer_stream_ops stream_ops = {
	.octets = take_nothing,
	.room = has_room,
	.closed = stream_closed,
};

static bool is_in_configuration(struct replica *replica, uint32_t peer)
{
	struct replica_conf *conf = mem_zalloc(1, sizeof(*conf));
	bool found = false;

	if (replica)
		replica_get_conf(replica, conf);
	for (unsigned i = 0; i < conf->count; i++)
		found |= proposer_node(conf->servers[i].raft_id) == peer &&
			 conf->servers[i].role != REPLICA_SPARE;
	mem_free(conf);
	return found;
}

/*
 * The directory is for every member, mail for backends. A node that has lost
 * its directory serves those to whom Raft sends the log anyway: it may get a
 * new one only after they have caught up.
 */
static bool is_allowed(const struct node *node, uint32_t peer, uint32_t group)
{
	struct store_env *env = replica_env(node_directory(node));
	struct directory_member member;
	struct store_txn *txn;
	bool allowed;

	if (!env)
		return is_in_configuration(node_replica(node, group), peer);
	if (store_read_begin(env, &txn))
		return false;
	allowed = directory_member_find(txn, peer, &member) &&
		  member.state != DIRECTORY_MEMBER_REMOVED &&
		  (group == 0 || (member.roles & DIRECTORY_ROLE_BACKEND)) &&
		  store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	return allowed;
}

static void begin(struct exports *exports, struct peer_stream *stream,
		  const struct import_head *head, bool copies)
{
	struct node *node = exports->node;
	struct export *export = mem_zalloc(1, sizeof(*export));

	__atomic_add_fetch(&exports->count, 1, __ATOMIC_SEQ_CST);
	export->exports = exports;
	list_append(&exports->running, &export->link);
	export->stream = stream;
	export->peer = peer_stream_node(stream);
	export->group = head->group;
	export->first = head->first;
	export->replica = node_replica(node, head->group);
	peer_stream_adopt(stream, &stream_ops, export);
	LOG_INFO("group %u: node %u is catching up from %s", head->group,
		 peer_stream_node(stream),
		 copies ? "a snapshot" : "log entries");
	if (copies) {
		export->copy_id = head->copy;
		open_copy(export);
		return;
	}
	export->working = true;
	task_post(io_loop_executor(node->log), &export->task, open_reader);
}

static void accept(struct exports *exports, struct peer_stream *stream,
		   struct slice octets, bool copies)
{
	struct import_head head;

	if (import_head_decode(octets, &head))
		peer_stream_close(stream, ERR_SYNTAX, "malformed request");
	else if (!is_allowed(exports->node, peer_stream_node(stream),
			     head.group))
		peer_stream_close(stream, ERR_DENIED, "permission denied");
	else if (!node_replica(exports->node, head.group))
		peer_stream_close(stream, ERR_UNAVAILABLE,
				  "no replica of the group on this node");
	else if (__atomic_load_n(&exports->count, __ATOMIC_SEQ_CST) ==
		 EXPORTS_MAX)
		peer_stream_close(stream, ERR_BUSY,
				  "too many concurrent catch-ups");
	else
		begin(exports, stream, &head, copies);
}

static void accept_entries(void *arg, struct peer_stream *stream,
			   struct slice head)
{
	accept(arg, stream, head, false);
}

static void accept_copy(void *arg, struct peer_stream *stream,
			struct slice head)
{
	accept(arg, stream, head, true);
}

/* ---- life ---- */

struct exports *exports_new(struct node *node)
{
	struct exports *exports = mem_zalloc(1, sizeof(*exports));
	struct peer_bulk *bulk = peers_bulk(node->peers);

	exports->node = node;
	list_init(&exports->running);
	export_copies_init(
		&exports->copies, io_loop_timers(peers_bulk_loop(node->peers)),
		io_pool_executor(node->pool), node_start_count(node));
	bulk->accept(bulk, PEER_STREAM_ENTRIES, accept_entries, exports);
	bulk->accept(bulk, PEER_STREAM_COPY, accept_copy, exports);
	return exports;
}

static void stop_run(struct task *task)
{
	struct exports *exports = container_of(task, struct exports, stop);

	export_copies_stop(&exports->copies);
	__atomic_sub_fetch(&exports->count, 1, __ATOMIC_SEQ_CST);
}

void exports_stop(struct exports *exports)
{
	__atomic_add_fetch(&exports->count, 1, __ATOMIC_SEQ_CST);
	task_post(io_loop_executor(peers_bulk_loop(exports->node->peers)),
		  &exports->stop, stop_run);
}

bool exports_are_busy(const struct exports *exports)
{
	return __atomic_load_n(&exports->count, __ATOMIC_SEQ_CST) > 0 ||
	       export_copies_are_busy(&exports->copies);
}

void exports_free(struct exports **exportsp)
{
	mem_free(*exportsp);
	*exportsp = NULL;
}
