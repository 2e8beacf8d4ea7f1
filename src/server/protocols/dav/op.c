/*
 * The life of a storage operation (op.h), and default collections.
 */
#include "server/protocols/dav/op.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/flow/flow_directory.h"
#include "node/settings/user_names.h"
#include "server/protocols/dav/sharing/published.h"
#include "server/protocols/dav/sharing/shares.h"
#include "server/protocols/dav/sharing/users_book.h"
#include "server/accounts/login/client_login.h"
#include "server/core/conn/loop.h"

static const struct dav_op_kind *const kinds[] = {
	[DAV_ASK_HOME] = &dav_op_home,
	[DAV_ASK_COLLECTION] = &dav_op_collection,
	[DAV_ASK_QUOTA] = &dav_op_quota,
	[DAV_ASK_DELEGATES] = &dav_op_delegates,
	[DAV_ASK_GET] = &dav_op_get,
	[DAV_ASK_LIST] = &dav_op_list,
	[DAV_ASK_CHANGES] = &dav_op_changes,
	[DAV_ASK_FREE_BUSY] = &dav_op_free_busy,
	[DAV_ASK_AVAILABILITY] = &dav_op_availability,
	[DAV_ASK_PUT] = &dav_op_put,
	[DAV_ASK_DELETE] = &dav_op_delete,
	[DAV_ASK_COPY] = &dav_op_copy,
	[DAV_ASK_CREATE] = &dav_op_create,
	[DAV_ASK_DESTROY] = &dav_op_destroy,
	[DAV_ASK_RENAME] = &dav_op_rename,
	[DAV_ASK_LEAVE] = &dav_op_leave,
	[DAV_ASK_PUBLISH] = &dav_op_publish,
	[DAV_ASK_SET_PROPERTIES] = &dav_op_set_properties,
	[DAV_ASK_SET_ACL] = &dav_op_set_acl,
};

enum err dav_op_refuse(struct dav_op *op, enum err err,
		       enum dav_refusal refusal, const char *why)
{
	op->ask->refusal = refusal;
	op->ask->why = why;
	return err;
}

enum err dav_op_explain_job(struct dav_op *op, enum err err)
{
	if (err != ERR_CORRUPT)
		return err;
	return dav_op_refuse(op, err, DAV_REFUSED_NONE,
			     "The server has failed to process an event or a "
			     "card. Its owner can still delete it.");
}

static uint64_t worker_share(const struct dav_op *op)
{
	if (op->caller->reader)
		return op->caller->reader->share;
	return op->caller->admin ? op->found.owner_id : op->caller->user_id;
}

struct flow_next dav_op_on_worker(struct dav_op *op, flow_work *work,
				  unsigned next)
{
	return flow_on_worker(&op->flow, worker_share(op), work, next);
}

struct flow_next dav_op_read_on_worker(struct dav_op *op, flow_reader *reader,
				       unsigned next)
{
	return flow_read_on_worker(&op->flow, worker_share(op), reader, next);
}

struct flow_next dav_op_query(struct dav_op *op, uint32_t group,
			      const struct store_request *request,
			      unsigned next)
{
	enum err err;

	op->query.group = group;
	buf_clear(&op->query.request);
	err = store_request_encode(request, &op->query.request);
	if (err)
		return flow_check(&op->flow, err, next);
	op->query.user = worker_share(op);
	return query_await(&op->flow, &op->query, next);
}

/* ---- the steps of every request ---- */

enum {
	FIND,
	RUN,
	CREATE_DEFAULT,
	DEFAULT_CREATED,
	RETRY
};

/* A request of the account page may outlast its user's name. */
static bool has_lost_name(const struct dav_caller *caller,
			  struct store_txn *txn)
{
	return !caller->link && caller->user_id != 0 &&
	       !login_user_owns_name(txn, caller->user, caller->user_id);
}

static struct actor actor_of(const struct dav_caller *caller,
			     struct store_txn *txn)
{
	struct access_site site = user_names_site(caller->node->settings);

	if (caller->reader)
		return actor_stranger(site);
	if (caller->admin)
		return actor_operator(site);
	return actor_user(txn, site, caller->user, caller->user_id,
			  caller->link && caller->link->client.credential != 0
				  ? PROOF_APPLICATION
				  : PROOF_LOGIN);
}

static enum err check_caller(struct dav_op *op, struct store_txn *txn)
{
	const struct dav_caller *caller = op->caller;

	if (caller->link && client_login_follow(caller->link, txn))
		return ERR_AUTH;
	if (has_lost_name(caller, txn))
		return ERR_AUTH;
	op->actor = actor_of(caller, txn);
	return dav_find_owner(op, txn, &op->ask->place, &op->found);
}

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
	name = dav_mailbox_name(op, op->found.owner, kind, DAV_DEFAULT_NAME);
	if (op->defaults_tried > 0 ||
	    directory_mailbox_find(txn, name, &mailbox))
		return home;
	return name;
}

static enum err look(struct flow *flow, struct store_txn *txn)
{
	struct dav_op *op = flow->owner;
	enum err err = check_caller(op, txn);

	if (err)
		return err;
	op->missing = missing_default(op, txn);
	if (op->missing.len > 0)
		return ERR_NONE;
	err = dav_shared_is_needed(op, txn) ? dav_shared_look(op, txn)
					    : op->kind->look(op, txn);
	if (!err && dav_ask_writes(op->ask->kind) && !op->found.is_permitted)
		return ERR_DENIED;
	return err;
}

static struct flow_next find(struct flow *flow)
{
	struct dav_op *op = flow->owner;

	op->ask->refusal = DAV_REFUSED_NONE;
	op->ask->why = NULL;
	if (op->looks++ == 0 && op->caller->is_refreshed)
		return flow_check(flow, flow_read(flow, 0, look), RUN);
	return flow_read_directory(flow, look, RUN);
}

static struct flow_next run(struct flow *flow)
{
	const struct dav_op *op = flow->owner;

	if (flow->err)
		return flow_check(flow, flow->err, RETRY);
	if (op->missing.len > 0)
		return flow_go(flow, CREATE_DEFAULT);
	return flow_call(flow, op->shared ? &dav_shared_table : op->kind->table,
			 RETRY);
}

static struct flow_next create_default(struct flow *flow)
{
	const struct dav_op *op = flow->owner;
	struct directory_collection_create command = { .name = op->missing };

	return flow_propose(flow, 0, DIRECTORY_COLLECTION_CREATE,
			    directory_collection_create_encode(
				    &command, flow_command(flow)),
			    DEFAULT_CREATED);
}

/* Whatever became of this command, the request itself has not begun. */
static struct flow_next default_created(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	enum err err = flow->err;

	CRASH_POINT("dav_default_made");
	flow->unknown = ERR_NONE;
	if (!err || err == ERR_EXISTS)
		op->defaults_tried++;
	else if (err == ERR_LIMIT || err == ERR_FULL || err == ERR_CANNOT)
		op->defaults_tried = 2;
	else
		return flow_check(
			flow, err == ERR_INUSE ? err : ERR_UNAVAILABLE, RETRY);
	return flow_go(flow, FIND);
}

static struct flow_next retry(struct flow *flow)
{
	enum err err = flow->err;

	if (err != ERR_MOVED && err != ERR_INUSE && err != ERR_STALE)
		return flow_end(flow, err);
	/* This reason stays if the time is up. */
	(void)dav_op_refuse(flow->owner, err, DAV_REFUSED_NONE,
			    "The owner is being moved; try again.");
	return flow_await_move(flow, FIND);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the collection", find, THEN(RUN) },
	[RUN] = { "run the request", run, THEN(CREATE_DEFAULT, RETRY),
		  TAKES_ERRORS },
	[CREATE_DEFAULT] = { "create the default collection", create_default,
			     THEN(DEFAULT_CREATED) },
	[DEFAULT_CREATED] = { "read the result", default_created,
			      THEN(FIND, RETRY), TAKES_ERRORS },
	[RETRY] = { "wait for a moving user", retry, THEN(FIND), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a DAV request", steps);

static void ended(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	dav_op_done *done = op->done;
	void *owner = op->owner;
	enum err err = flow->err;

	if (err == ERR_GONE)
		err = ERR_NOTFOUND;
	else if (err == ERR_CANCELLED || err == ERR_NOT_LEADER ||
		 err == ERR_VERSION)
		err = ERR_UNAVAILABLE;
	op->ask->err = err && op->partly_done ? ERR_TIMEOUT : err;
	if (op->kind->fini)
		op->kind->fini(op);
	dav_shared_fini(op);
	query_fini(&op->query);
	mem_free(op);
	done(owner);
}

void dav_op_begin(const struct dav_caller *caller, struct dav_ask *ask,
		  dav_op_done *done, void *owner)
{
	const struct dav_op_kind *kind = kinds[ask->kind];
	struct dav_op *op;

	MUST(kind);
	if (dav_is_users_book(&ask->place) && ask->kind != DAV_ASK_COLLECTION &&
	    ask->kind != DAV_ASK_QUOTA && ask->kind != DAV_ASK_SET_PROPERTIES)
		kind = &dav_op_users_book;
	op = mem_zalloc(1, kind->size);
	op->kind = kind;
	op->caller = caller;
	op->node = caller->node;
	op->ask = ask;
	op->arena = ask->arena;
	op->done = done;
	op->owner = owner;
	op->query.handler = &dav_store_query;
	flow_init(&op->flow, op->node, caller->loop, op);
	flow_start(&op->flow, &table, ended);
}
