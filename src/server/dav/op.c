/*
 * The life of a storage operation (op.h), and default collections.
 */
#include "server/dav/op.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/jobs/user_moves.h"
#include "server/login/client_login.h"

#define DEFAULT_NAME SLICE_LIT("Default")
#define AGAIN_MAX_MS 500 /* between tries */

_Static_assert(DIRECTORY_COMMAND_VERSION == MAILGROUP_COMMAND_VERSION,
	       "dav_op_propose serves both");

static const struct dav_op_kind *const kinds[] = {
	[DAV_ASK_HOME] = &dav_op_home,
	[DAV_ASK_COLLECTION] = &dav_op_collection,
	[DAV_ASK_QUOTA] = &dav_op_quota,
	[DAV_ASK_GET] = &dav_op_get,
	[DAV_ASK_LIST] = &dav_op_list,
	[DAV_ASK_CHANGES] = &dav_op_changes,
	[DAV_ASK_FREE_BUSY] = &dav_op_free_busy,
	[DAV_ASK_PUT] = &dav_op_put,
	[DAV_ASK_DELETE] = &dav_op_delete,
	[DAV_ASK_COPY] = &dav_op_copy,
	[DAV_ASK_CREATE] = &dav_op_create,
	[DAV_ASK_DESTROY] = &dav_op_destroy,
	[DAV_ASK_RENAME] = &dav_op_rename,
	[DAV_ASK_SET_PROPERTIES] = &dav_op_set_properties,
	[DAV_ASK_SET_ACL] = &dav_op_set_acl,
};

static void begin(struct dav_op *op);

static struct executor *home_of(const struct dav_op *op)
{
	return io_loop_executor(op->caller->loop);
}

static struct dav_op *op_of(struct task *task)
{
	return container_of(task, struct dav_op, task);
}

/* ---- the end ---- */

static void answer(struct task *task)
{
	struct dav_op *op = op_of(task);
	dav_op_done *done = op->done;
	void *owner = op->owner;

	if (op->kind->fini)
		op->kind->fini(op);
	proposal_fini(&op->proposal);
	buf_fini(&op->query.answer);
	buf_fini(&op->request);
	mem_free(op);
	done(owner);
}

static void waited(struct timer *timer)
{
	begin(container_of(timer, struct dav_op, timer));
}

static bool try_again(struct dav_op *op)
{
	struct io_loop *loop = op->caller->loop;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(loop));

	if (op->give_up_ms == 0)
		op->give_up_ms = now_ms + NODE_MOVED_WAIT_MS;
	if (now_ms >= op->give_up_ms || op->node->stopping)
		return false;
	timer_init(&op->timer, waited);
	timer_set(io_loop_timers(loop), &op->timer, op->delay_ms);
	if (op->delay_ms < AGAIN_MAX_MS)
		op->delay_ms += NODE_MOVED_AGAIN_MS;
	return true;
}

void dav_op_end(struct dav_op *op, enum err err)
{
	bool passing = err == ERR_MOVED || err == ERR_INUSE || err == ERR_STALE;

	if (passing && try_again(op))
		return;
	if (passing)
		err = dav_op_refuse(op, ERR_UNAVAILABLE, DAV_REFUSED_NONE,
				    "The owner is being moved; try again.");
	else if (err == ERR_GONE)
		err = ERR_NOTFOUND;
	else if (err == ERR_CANCELLED || err == ERR_NOT_LEADER ||
		 err == ERR_VERSION)
		err = ERR_UNAVAILABLE;
	op->ask->err = err && op->partly_done ? ERR_TIMEOUT : err;
	task_post(home_of(op), &op->task, answer);
}

enum err dav_op_refuse(struct dav_op *op, enum err err,
		       enum dav_refusal refusal, const char *why)
{
	op->ask->refusal = refusal;
	op->ask->why = why;
	return err;
}

/* ---- steps ---- */

static void go_on(struct task *task)
{
	op_of(task)->next(op_of(task));
}

static void work_now(struct task *task)
{
	struct dav_op *op = op_of(task);

	op->work(op);
	task_post(home_of(op), task, go_on);
}

static uint64_t worker_share(const struct dav_op *op)
{
	return op->caller->admin ? op->found.owner_id : op->caller->user_id;
}

void dav_op_on_pool(struct dav_op *op, dav_step *work, dav_step *next)
{
	op->work = work;
	op->next = next;
	io_pool_post_bulk(op->node->pool, worker_share(op), &op->task,
			  work_now);
}

static void queried(struct query *query)
{
	struct dav_op *op = query->owner;

	op->next(op);
}

void dav_op_query(struct dav_op *op, uint32_t group,
		  const struct store_request *request, dav_step *next)
{
	struct query *query = &op->query;

	buf_clear(&op->request);
	query->err = store_request_encode(request, &op->request);
	op->next = next;
	if (query->err) {
		task_post(home_of(op), &op->task, go_on);
		return;
	}
	query->group = group;
	query->user = worker_share(op);
	query->request = buf_slice(&op->request);
	query_start(query, queried);
}

struct buf *dav_op_body(struct dav_op *op)
{
	proposal_fini(&op->proposal);
	proposal_init(&op->proposal, home_of(op), op);
	return &op->proposal.body;
}

static void proposed(struct proposal *proposal)
{
	struct dav_op *op = proposal->owner;

	op->next(op);
}

void dav_op_propose(struct dav_op *op, uint32_t group, uint16_t kind,
		    dav_step *next)
{
	struct proposer *proposer = node_proposer(op->node, group);

	op->next = next;
	op->proposal.kind = kind;
	op->proposal.version = MAILGROUP_COMMAND_VERSION;
	if (proposer) {
		proposer_propose(proposer, &op->proposal, proposed);
	} else {
		op->proposal.err = ERR_UNAVAILABLE;
		task_post(home_of(op), &op->task, go_on);
	}
}

/* ---- default collections ---- */

/*
 * The home set's record is created last. It says that the default was made, so
 * that one which the user has deleted does not come back. Nodes that race here
 * get ERR_EXISTS.
 */
static struct slice missing_default(struct dav_op *op, struct store_txn *txn)
{
	enum dav_kind kind = op->ask->place.kind;
	struct directory_mailbox mailbox;
	struct slice home;
	struct slice name;

	if (!op->found.is_own || op->defaults_tried >= 2)
		return SLICE_NONE;
	home = dav_mailbox_name(op, op->found.owner, kind, SLICE_NONE);
	if (directory_mailbox_find(txn, home, &mailbox) ||
	    !collection_may_exist(txn, op->found.owner))
		return SLICE_NONE;
	name = dav_mailbox_name(op, op->found.owner, kind, DEFAULT_NAME);
	if (op->defaults_tried > 0 ||
	    directory_mailbox_find(txn, name, &mailbox))
		return home;
	return name;
}

/* Whatever became of this command, the request itself has not begun. */
static void default_made(struct dav_op *op)
{
	enum err err = op->proposal.err;

	CRASH_POINT("dav_default_made");
	if (!err || err == ERR_EXISTS) {
		op->defaults_tried++;
		begin(op);
	} else if (err == ERR_LIMIT || err == ERR_FULL || err == ERR_CANNOT) {
		op->defaults_tried = 2;
		begin(op);
	} else {
		dav_op_end(op, err == ERR_INUSE ? err : ERR_UNAVAILABLE);
	}
}

static void make_default(struct dav_op *op, struct slice name)
{
	struct directory_collection_create command = { .name = name };
	enum err err =
		directory_collection_create_encode(&command, dav_op_body(op));

	if (err)
		dav_op_end(op, err);
	else
		dav_op_propose(op, 0, DIRECTORY_COLLECTION_CREATE,
			       default_made);
}

/* ---- the beginning ---- */

static enum err check_caller(struct dav_op *op, struct store_txn *txn)
{
	const struct dav_caller *caller = op->caller;

	if (node_feature_level(op->node) < RESOURCE_LEVEL)
		return dav_op_refuse(
			op, ERR_UNAVAILABLE, DAV_REFUSED_NONE,
			"Calendars and address books need feature level 8: a "
			"node still runs an older release.");
	if (caller->link && client_login_follow(caller->link, txn))
		return ERR_AUTH;
	return dav_find_owner(op, txn, &op->ask->place, &op->found);
}

static void directory_is_current(struct read_index *read)
{
	struct dav_op *op = read->owner;
	struct store_env *env = replica_env(node_directory(op->node));
	struct slice missing = SLICE_NONE;
	struct store_txn *txn;
	enum err err;

	if (read->err || !env || store_read_begin(env, &txn)) {
		dav_op_end(op, ERR_UNAVAILABLE);
		return;
	}
	err = check_caller(op, txn);
	if (!err)
		missing = missing_default(op, txn);
	if (!err && missing.len == 0)
		err = op->kind->look(op, txn);
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	if (err)
		dav_op_end(op, err);
	else if (missing.len > 0)
		make_default(op, missing);
	else
		op->kind->start(op);
}

static void begin(struct dav_op *op)
{
	struct replica *directory = node_directory(op->node);

	op->ask->refusal = DAV_REFUSED_NONE;
	op->ask->why = NULL;
	op->read = (struct read_index){ .home = home_of(op), .owner = op };
	if (directory)
		replica_read_index(directory, &op->read, directory_is_current);
	else
		dav_op_end(op, ERR_UNAVAILABLE);
}

void dav_op_begin(const struct dav_caller *caller, struct dav_ask *ask,
		  dav_op_done *done, void *owner)
{
	const struct dav_op_kind *kind = kinds[ask->kind];
	struct dav_op *op;

	MUST(kind);
	op = mem_zalloc(1, kind->size);
	op->kind = kind;
	op->caller = caller;
	op->node = caller->node;
	op->ask = ask;
	op->arena = ask->arena;
	op->done = done;
	op->owner = owner;
	op->query = (struct query){ .node = op->node,
				    .home = home_of(op),
				    .owner = op,
				    .handler = &dav_store_query };
	proposal_init(&op->proposal, home_of(op), op);
	begin(op);
}
