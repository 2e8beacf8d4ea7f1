/*
 * What all ops share: their life, their requests, names and flags.
 */
#include "server/mailbox/administration.h"
#include "server/mailbox/imap_op.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/quota.h"
#include "proxy/channel_fields.h"
#include "proxy/routes.h"
#include "server/login/client_login.h"
#include "server/mailbox/channel_near.h"
#include "server/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "node/core/inheritance.h"
#include "node/core/special_use.h"
#include "node/core/user_names.h"
#include "server/mailbox/imap_reroute.h"

static void turn_over(struct imap_op *op)
{
	imap_op_end(op, ERR_NONE);
}

/* A timer fires in a later turn, after the loop has served its sockets. */
static void turn_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	imap_op_wait(imap_op_new(handle, ask, sizeof(struct imap_op)),
		     container_of(ask, struct imap_ask_turn, ask)->delay_ms,
		     turn_over);
}

static imap_op_begin *const begins[] = {
#define X(name, way, subject, retry, begin) begin,
	IMAP_ASK_TABLE(X)
#undef X
};

/* OPEN and STATUS find their mailbox here first. */
static bool is_far(struct mail_handle *handle, enum imap_ask_kind kind)
{
	return imap_ask_subject(kind) != IMAP_SUBJECT_NAME &&
	       proxy_way_of(kind) == PROXY_WAY_COPY &&
	       mail_handle_is_away(handle);
}

static void refuse(struct mail_handle *handle, struct imap_ask *ask,
		   enum err err)
{
	struct imap_op *op = imap_op_new(handle, ask, sizeof(*op));

	imap_op_end(op, err);
}

/* ---- life ---- */

/* An op that is still there answers from now on at once. */
static void started(struct mail_handle *handle)
{
	if (handle->starting) {
		handle->starting->inside = false;
		handle->starting = NULL;
	}
}

/*
 * A deleted mailbox keeps its rows until its group has sealed it, but for the
 * session it has gone with its name.
 */
void imap_op_start(struct mail_handle *handle, struct imap_ask *ask)
{
	MUST(ask->kind < ARRAY_LEN(begins));
	if (handle->gone &&
	    imap_ask_subject(ask->kind) == IMAP_SUBJECT_SELECTED)
		refuse(handle, ask, ERR_GONE);
	else if (ask->kind == IMAP_ASK_SORT &&
		 node_feature_level(handle->access->loop->node) <
			 IMAP_LEVEL_SORT)
		refuse(handle, ask, ERR_VERSION);
	else if (handle->moved &&
		 imap_ask_subject(ask->kind) == IMAP_SUBJECT_SELECTED)
		op_reroute_begin(handle, ask);
	else if (is_far(handle, ask->kind))
		op_far_begin(handle, ask);
	else
		begins[ask->kind](handle, ask);
	started(handle);
}

void imap_op_start_with(struct mail_handle *handle, struct imap_ask *ask,
			imap_op_begin *begin)
{
	begin(handle, ask);
	started(handle);
}

void imap_op_start_found(struct mail_handle *handle, struct imap_ask *ask,
			 uint32_t group, uint64_t mailbox)
{
	MUST(proxy_way_of(ask->kind) == PROXY_WAY_COPY);
	switch (channel_kind_of(ask->kind)) {
	case CHANNEL_OPEN:
		op_open_found_begin(handle, ask, group, mailbox);
		break;
	case CHANNEL_STATUS:
		op_status_found_begin(handle, ask, group, mailbox);
		break;
	case CHANNEL_STATUSES:
		op_statuses_found_begin(handle, ask, group, mailbox);
		break;
	case CHANNEL_QUOTA:
		op_quota_found_begin(handle, ask, group, mailbox);
		break;
	case CHANNEL_SEARCH_IN:
		op_search_found_begin(handle, ask, group, mailbox);
		break;
	case CHANNEL_SYNC:
	case CHANNEL_ROWS:
	case CHANNEL_READ:
	case CHANNEL_STRUCTURE:
	case CHANNEL_SEARCH:
	case CHANNEL_SORT:
	case CHANNEL_CHANGES:
		begins[ask->kind](handle, ask);
		break;
	}
	started(handle);
}

void *imap_op_new(struct mail_handle *handle, struct imap_ask *ask, size_t size)
{
	struct imap_op *op = mem_zalloc(1, size);

	op->handle = handle;
	op->access = handle->access;
	op->ask = ask;
	op->inside = true;
	handle->starting = op;
	return op;
}

static void op_free(struct imap_op *op)
{
	if (op->fini)
		op->fini(op);
	if (op->has_proposal)
		proposal_fini(&op->proposal);
	mem_free(op);
}

/* A seat has this node's copy only: who asks goes on with the next node. */
static bool finds_another(const struct imap_op *op)
{
	return op->lost && op->ask->err == ERR_UNAVAILABLE &&
	       !op->access->serves_channel && !op->access->loop->stop &&
	       proxy_way_of(op->ask->kind) == PROXY_WAY_COPY;
}

/* STORE, EXPUNGE and APPEND reroute the command that was refused instead. */
static bool has_met_move(const struct imap_op *op)
{
	enum imap_ask_kind kind = op->ask->kind;
	enum err err = op->ask->err;

	return (err == ERR_MOVED || (op->moved && err == ERR_UNAVAILABLE)) &&
	       (proxy_way_of(kind) == PROXY_WAY_COPY || kind == IMAP_ASK_COPY);
}

static void answer(struct task *task)
{
	struct imap_op *op = container_of(task, struct imap_op, task);
	struct mail_handle *handle = op->handle;
	struct imap_ask *ask = op->ask;

	if (has_met_move(op) && handle->access->serves_channel) {
		ask->err = ERR_MOVED;
	} else if (has_met_move(op)) {
		op->inside = false;
		imap_op_reroute(op, imap_op_again);
		return;
	}
	if (finds_another(op) || imap_op_detour(op)) {
		op->inside = false;
		imap_op_again(op);
		return;
	}
	op_free(op);
	handle->reroute_until_ms = 0;
	handle->detoured = false;
	handle->access->hooks->answered(handle, ask);
}

void imap_op_end(struct imap_op *op, enum err err)
{
	op->ask->err = err;
	if (op->inside) {
		op->handle->starting = NULL;
		task_post(op->access->loop->executor, &op->task, answer);
	} else {
		answer(&op->task);
	}
}

void imap_op_again(struct imap_op *op)
{
	struct mail_handle *handle = op->handle;
	struct imap_ask *ask = op->ask;

	MUST(!op->inside);
	op_free(op);
	ask->err = ERR_NONE;
	imap_op_start(handle, ask);
}

/* ---- requests ---- */

static void read_index_answered(struct read_index *read)
{
	struct imap_op *op = read->owner;

	if (read->err)
		imap_op_end(op, read->err == ERR_TIMEOUT ? ERR_UNAVAILABLE
							 : read->err);
	else
		op->next(op);
}

static void read_index_ask(struct imap_op *op, struct replica *replica,
			   imap_op_step *next, read_index_done *done)
{
	op->next = next;
	op->read = (struct read_index){
		.home = op->access->loop->executor,
		.owner = op,
	};
	replica_read_index(replica, &op->read, done);
}

void imap_op_read_index(struct imap_op *op, struct replica *replica,
			imap_op_step *next)
{
	if (replica)
		read_index_ask(op, replica, next, read_index_answered);
	else
		imap_op_end(op, ERR_UNAVAILABLE);
}

static void refresh_answered(struct read_index *read)
{
	struct imap_op *op = read->owner;

	op->stale = read->err != ERR_NONE;
	op->next(op);
}

void imap_op_refresh(struct imap_op *op, struct replica *replica,
		     imap_op_step *next)
{
	if (replica)
		read_index_ask(op, replica, next, refresh_answered);
	else
		imap_op_end(op, ERR_UNAVAILABLE);
}

static void worked(struct task *task)
{
	struct imap_op *op = container_of(task, struct imap_op, task);

	op->next(op);
}

static void work(struct task *task)
{
	struct imap_op *op = container_of(task, struct imap_op, task);

	op->work(op);
	task_post(op->access->loop->executor, &op->task, worked);
}

void imap_op_on_pool(struct imap_op *op, imap_op_step *run, imap_op_step *next)
{
	struct io_pool *pool = op->access->loop->node->pool;

	op->work = run;
	op->next = next;
	io_pool_post_bulk(pool, op->access->user.id, &op->task, work);
}

static void waited(struct timer *timer)
{
	struct imap_op *op = container_of(timer, struct imap_op, timer);

	op->next(op);
}

void imap_op_wait(struct imap_op *op, uint64_t ms, imap_op_step *next)
{
	op->next = next;
	timer_init(&op->timer, waited);
	timer_set(io_loop_timers(op->access->loop->io), &op->timer, ms);
}

static void proposal_answered(struct proposal *proposal)
{
	struct imap_op *op = proposal->owner;

	if (op->in_mailbox)
		mail_access_wrote(op->access, op->handle->group,
				  proposal->index);
	op->next(op);
}

void imap_op_propose(struct imap_op *op, uint32_t group, uint16_t kind,
		     imap_op_step *next)
{
	struct proposer *proposer =
		node_proposer(op->access->loop->node, group);

	MUST(op->has_proposal);
	op->next = next;
	if (!proposer) {
		op->proposal.err = ERR_UNAVAILABLE;
		next(op);
		return;
	}
	mail_access_expects(op->access);
	op->in_mailbox = group == op->handle->group;
	op->proposal.kind = kind;
	op->proposal.version = 1;
	proposer_propose(proposer, &op->proposal, proposal_answered);
}

struct buf *imap_op_body(struct imap_op *op)
{
	if (op->has_proposal)
		proposal_fini(&op->proposal);
	proposal_init(&op->proposal, op->access->loop->executor, op);
	op->has_proposal = true;
	return &op->proposal.body;
}

bool imap_op_next_chunk(struct uidset *rest, struct uidset *chunk)
{
	uint64_t size = uidset_size(rest);

	uidset_clear(chunk);
	if (size == 0)
		return false;
	uidset_copy(chunk, rest);
	if (size > MAILGROUP_ROWS_MAX)
		uidset_remove(chunk, uidset_nth(rest, MAILGROUP_ROWS_MAX),
			      UINT32_MAX);
	uidset_remove_set(rest, chunk);
	return true;
}

struct store_env *imap_op_env(struct imap_op *op, struct replica *replica)
{
	struct store_env *env = replica ? replica_env(replica) : NULL;

	if (!op->access->serves_channel && BUGGIFY(copy_leaves))
		env = NULL;
	op->lost = env == NULL;
	return env;
}

bool imap_op_read(struct imap_op *op, struct replica *replica,
		  struct store_txn **txn_r)
{
	bool names = replica == node_directory(op->access->loop->node);
	struct store_env *env =
		names ? replica_env(replica) : imap_op_env(op, replica);
	enum err err = ERR_UNAVAILABLE;

	if (env)
		err = store_read_begin(env, txn_r);
	if (!err && names && op->access->user.name.len > 0 &&
	    !client_login_owns_name(*txn_r, &op->access->user)) {
		store_end(txn_r);
		err = ERR_DENIED;
	}
	if (err)
		imap_op_end(op, ERR_UNAVAILABLE);
	return err == ERR_NONE;
}

bool imap_op_read_end(struct imap_op *op, struct store_txn **txnp)
{
	enum err err = store_txn_error(*txnp);

	store_end(txnp);
	op->unreadable = err && proxy_way_of(op->ask->kind) == PROXY_WAY_COPY;
	if (err)
		imap_op_end(op, ERR_UNAVAILABLE);
	return err == ERR_NONE;
}

/* ---- names ---- */

/* The internal name, in the arena. */
static enum err internal_name(struct mail_access *access, struct store_txn *txn,
			      struct slice client, struct arena *arena,
			      struct slice *name_r)
{
	struct buf name = { 0 };
	struct buf why = { 0 };
	struct namespace_view view;
	enum err err;

	(void)administration_view(access, client, &view);
	err = user_names_folder(&view, txn, client, &name, &why);
	if (!err)
		*name_r = arena_slice(arena, buf_slice(&name));
	buf_fini(&name);
	buf_fini(&why);
	return err;
}

/* With any of these a user may ask MYRIGHTS (RFC 4314 section 4). */
#define RIGHTS_TO_KNOW                                             \
	(RIGHT_LOOKUP | RIGHT_READ | RIGHT_INSERT | RIGHT_CREATE | \
	 RIGHT_DELETE_MAILBOX | RIGHT_ADMIN)

static enum err describe(struct mail_access *access, struct store_txn *txn,
			 const struct directory_mailbox *mailbox,
			 struct arena *arena, struct imap_found *found_r)
{
	mail_access_saw_mailbox(access, mailbox);
	found_r->exists = true;
	found_r->id = mailbox->id;
	found_r->group = mailbox->group;
	found_r->root = mailbox->root;
	found_r->uidvalidity = mailbox->uidvalidity;
	if (MUTANT("M24"))
		found_r->uidvalidity += node_start_count(access->loop->node);
	found_r->special_use = special_use_for_owner(
		access->loop->node->settings, txn, mailbox);
	found_r->acl = arena_slice(arena, mailbox->acl);
	found_r->rights = user_names_rights(access->loop->node->settings, txn,
					    mailbox, &access->user.identity) |
			  administration_rights(access, txn, mailbox->name);
	return found_r->rights & RIGHTS_TO_KNOW ? ERR_NONE : ERR_NOTFOUND;
}

enum err imap_find_new(struct mail_access *access, struct store_txn *txn,
		       struct slice client_name, struct arena *arena,
		       struct imap_found *found_r)
{
	struct directory_mailbox mailbox;
	enum err err;

	*found_r = (struct imap_found){ 0 };
	err = internal_name(access, txn, client_name, arena, &found_r->name);
	if (err)
		return err;
	if (!directory_mailbox_find(txn, found_r->name, &mailbox) ||
	    !directory_is_served(&mailbox))
		return ERR_NOTFOUND;
	return describe(access, txn, &mailbox, arena, found_r);
}

enum err imap_find_id(struct mail_access *access, struct store_txn *txn,
		      uint64_t id, struct arena *arena,
		      struct imap_found *found_r)
{
	struct directory_mailbox mailbox;

	*found_r = (struct imap_found){ 0 };
	if (!directory_mailbox_find_id(txn, id, &mailbox) ||
	    !directory_is_served(&mailbox))
		return ERR_NOTFOUND;
	found_r->name = arena_slice(arena, mailbox.name);
	return describe(access, txn, &mailbox, arena, found_r);
}

enum err imap_find_target(struct mail_access *access, struct store_txn *txn,
			  struct slice client_name, uint64_t by_id,
			  struct arena *arena, struct imap_found *found_r)
{
	return by_id ? imap_find_id(access, txn, by_id, arena, found_r)
		     : imap_find_new(access, txn, client_name, arena, found_r);
}

enum err imap_found_needs(const struct imap_found *found, uint32_t rights)
{
	if ((found->rights & rights) == rights)
		return ERR_NONE;
	return found->rights & RIGHT_LOOKUP ? ERR_DENIED : ERR_NOTFOUND;
}

enum err imap_find(struct mail_access *access, struct store_txn *txn,
		   struct slice client_name, struct arena *arena,
		   struct imap_found *found_r)
{
	enum err err = imap_find_new(access, txn, client_name, arena, found_r);

	return err == ERR_INVALID || err == ERR_LIMIT ? ERR_NOTFOUND : err;
}

bool imap_rights_are_old(const struct imap_op *op,
			 const struct imap_found *found)
{
	return op->stale &&
	       !names_is_owner(found->name, buf_slice(&op->access->user.name));
}

void imap_find_quota(struct store_txn *txn, const struct imap_found *found,
		     uint64_t *octets_r, uint64_t *messages_r)
{
	struct buf owner = { 0 };
	struct directory_user user;

	*octets_r = 0;
	*messages_r = 0;
	if (names_add_owner(found->name, &owner) &&
	    directory_user_find(txn, buf_slice(&owner), &user))
		quota_for_command(quota_of_user(txn, &user), octets_r,
				  messages_r);
	buf_fini(&owner);
}

uint32_t imap_parent_rights(struct mail_access *access, struct store_txn *txn,
			    struct slice name)
{
	uint32_t more = administration_rights(access, txn, name);
	struct directory_mailbox mailbox;

	if (!inheritance_reaches(access->loop->node->settings, txn, name,
				 access->user.identity.user))
		return more;
	while (names_parent(name, &name))
		if (directory_mailbox_find(txn, name, &mailbox))
			return user_names_rights(access->loop->node->settings,
						 txn, &mailbox,
						 &access->user.identity) |
			       more;
	return more;
}

struct slice imap_mailbox_id_text(struct arena *arena, uint64_t id)
{
	return slice_str(arena_printf(arena, "M%llx", (unsigned long long)id));
}

/* ---- flags and rights ---- */

static const struct {
	uint8_t mailgroup;
	uint32_t imap;
} flag_map[] = {
	{ MAILGROUP_SEEN, IMAP_FLAG_SEEN },
	{ MAILGROUP_ANSWERED, IMAP_FLAG_ANSWERED },
	{ MAILGROUP_FLAGGED, IMAP_FLAG_FLAGGED },
	{ MAILGROUP_DELETED, IMAP_FLAG_DELETED },
	{ MAILGROUP_DRAFT, IMAP_FLAG_DRAFT },
};

uint32_t imap_flags_of(uint8_t mailgroup_flags)
{
	uint32_t flags = 0;

	for (size_t i = 0; i < ARRAY_LEN(flag_map); i++)
		if (mailgroup_flags & flag_map[i].mailgroup)
			flags |= flag_map[i].imap;
	return flags;
}

uint8_t imap_flags_to(uint32_t imap_flags)
{
	uint8_t flags = 0;

	for (size_t i = 0; i < ARRAY_LEN(flag_map); i++)
		if (imap_flags & flag_map[i].imap)
			flags |= flag_map[i].mailgroup;
	return flags;
}

static const struct {
	uint32_t right;
	uint32_t imap;
} right_map[] = {
	{ RIGHT_LOOKUP, IMAP_RIGHT_LOOKUP },
	{ RIGHT_READ, IMAP_RIGHT_READ },
	{ RIGHT_SEEN, IMAP_RIGHT_SEEN },
	{ RIGHT_WRITE, IMAP_RIGHT_WRITE },
	{ RIGHT_INSERT, IMAP_RIGHT_INSERT },
	{ RIGHT_POST, IMAP_RIGHT_POST },
	{ RIGHT_CREATE, IMAP_RIGHT_CREATE },
	{ RIGHT_DELETE_MAILBOX, IMAP_RIGHT_DELETE_MAILBOX },
	{ RIGHT_DELETE_MESSAGE, IMAP_RIGHT_DELETE_MESSAGE },
	{ RIGHT_EXPUNGE, IMAP_RIGHT_EXPUNGE },
	{ RIGHT_ADMIN, IMAP_RIGHT_ADMIN },
};

uint32_t imap_rights_of(uint32_t rights)
{
	uint32_t imap = 0;

	for (size_t i = 0; i < ARRAY_LEN(right_map); i++)
		if (rights & right_map[i].right)
			imap |= right_map[i].imap;
	return imap;
}

uint32_t imap_rights_to(uint32_t imap_rights)
{
	uint32_t rights = 0;

	for (size_t i = 0; i < ARRAY_LEN(right_map); i++)
		if (imap_rights & right_map[i].imap)
			rights |= right_map[i].right;
	return rights;
}

uint32_t imap_flags_allowed(uint32_t rights)
{
	uint32_t flags = 0;

	if (rights & RIGHT_SEEN)
		flags |= IMAP_FLAG_SEEN;
	if (rights & RIGHT_DELETE_MESSAGE)
		flags |= IMAP_FLAG_DELETED;
	if (rights & RIGHT_WRITE)
		flags |= IMAP_FLAG_ANSWERED | IMAP_FLAG_FLAGGED |
			 IMAP_FLAG_DRAFT;
	return flags;
}
