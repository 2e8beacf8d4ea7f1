/*
 * What all ops share: their life, their requests, names and flags.
 */
#include "server/mail/mailbox/imap_op.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "io/clock.h"
#include "proxy/routes.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/cold_reads.h"
#include "server/mail/mailbox/imap_copy.h"
#include "node/core/node_read.h"
#include "node/core/restart/shown.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/mail/mailbox/imap_reroute.h"
#include "server/mail/mailbox/mail_rights.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_append.h"

/* ---- a request and its attempts ---- */

static const struct imap_op_type *const types[] = {
#define X(name, way, subject, retry, op) op,
	IMAP_ASK_TABLE(X)
#undef X
};

struct request {
	struct flow flow; /* its owner is the current attempt */
	struct mail_handle *handle;
	struct imap_ask *ask;
	const struct imap_op_type *type;
	uint64_t mailbox;
	void (*fini)(struct imap_op *op); /* of the current attempt */
};

static void attempt_free(struct request *request)
{
	if (request->fini)
		request->fini(request->flow.owner);
	mem_free(request->flow.owner);
}

static void attempt_new(struct request *request, size_t size,
			void (*fini)(struct imap_op *op))
{
	struct mail_handle *handle = request->handle;
	struct imap_op *op = mem_zalloc(1, size);

	attempt_free(request);
	op->handle = handle;
	op->access = handle->access;
	op->ask = request->ask;
	op->ask->err = ERR_NONE;
	op->group = handle->group;
	op->mailbox = request->mailbox;
	op->permit = handle->permit;
	op->replica = node_replica(request->flow.node, op->group);
	request->flow.owner = op;
	request->fini = fini;
}

/* OPEN and STATUS find their mailbox here first. */
static bool is_far(struct mail_handle *handle, enum imap_ask_kind kind)
{
	return imap_ask_subject(kind) != IMAP_SUBJECT_NAME &&
	       proxy_way_of(kind) == PROXY_WAY_COPY &&
	       mail_handle_is_away(handle);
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
	       (proxy_way_of(kind) == PROXY_WAY_COPY || kind == IMAP_ASK_COPY ||
		kind == IMAP_ASK_LOCATE);
}

/*
 * Only a majority can say that a mailbox or a right does not exist. This holds
 * for every request, at both ends of a channel.
 */
static enum err result_of(const struct imap_op *op, enum err err)
{
	bool denies =
		err == ERR_NOTFOUND || err == ERR_GONE || err == ERR_DENIED;

	return denies && op->unsure && !MUTANT("unknown_is_absent")
		       ? ERR_UNAVAILABLE
		       : err;
}

enum {
	ATTEMPT,
	CHECK,
	RETRY,
};

/*
 * A deleted mailbox keeps its rows until its group has sealed it, but for the
 * handle it has gone with its name.
 */
static struct flow_next attempt(struct flow *flow)
{
	struct request *request = container_of(flow, struct request, flow);
	const struct imap_op_type *type = request->type;
	struct mail_handle *handle = request->handle;
	enum imap_ask_kind kind = request->ask->kind;
	bool is_client = !handle->access->serves_channel;
	bool selected =
		is_client && imap_ask_subject(kind) == IMAP_SUBJECT_SELECTED;
	enum err err =
		is_client ? mail_rights_check(handle, request->ask) : ERR_NONE;

	if (selected && handle->gone)
		return flow_end(flow, ERR_GONE);
	if (err && kind == IMAP_ASK_APPEND)
		append_abandon(handle);
	if (err)
		return flow_end(flow, err);
	if (selected && handle->moved) {
		attempt_new(request, sizeof(struct imap_op), NULL);
		return flow_call(flow, &imap_reroute, ATTEMPT);
	}
	if (is_far(handle, kind))
		type = &op_far;
	attempt_new(request, type->size, type->fini);
	return flow_call(flow, &type->table, CHECK);
}

/* A retry calls hooks, so it must not run inside imap_op_start. */
static struct flow_next check(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	op->ask->err = result_of(op, flow->err);
	if (op->again || op->lost || op->unreadable || has_met_move(op))
		return flow_yield(flow, RETRY);
	return flow_end(flow, op->ask->err);
}

static struct flow_next retry(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (has_met_move(op))
		return op->access->serves_channel
			       ? flow_end(flow, ERR_MOVED)
			       : flow_call(flow, &imap_reroute, ATTEMPT);
	if (op->again || finds_another(op) || imap_op_detour(op))
		return flow_go(flow, ATTEMPT);
	return flow_end(flow, op->ask->err);
}

static const struct flow_step request_steps[] = {
	[ATTEMPT] = { "run the operation", attempt, THEN(ATTEMPT, CHECK) },
	[CHECK] = { "check the result", check, THEN(RETRY), TAKES_ERRORS },
	[RETRY] = { "try elsewhere", retry, THEN(ATTEMPT) },
};

static const struct flow_table request_table =
	FLOW_TABLE("a mailbox request", request_steps);

static void answer(struct flow *flow)
{
	struct request *request = container_of(flow, struct request, flow);
	struct mail_handle *handle = request->handle;
	struct imap_ask *ask = request->ask;

	ask->err = flow->err;
	if (ask->err == ERR_GONE && handle->name.differs)
		ask->why = "the selected mailbox was renamed";
	attempt_free(request);
	mem_free(request);
	handle->rerouted = false;
	handle->detoured = false;
	handle->access->hooks->answered(handle, ask);
}

static void start(struct mail_handle *handle, struct imap_ask *ask,
		  const struct imap_op_type *type, uint64_t mailbox)
{
	struct request *request = mem_zalloc(1, sizeof(*request));
	struct server_loop *loop = handle->access->loop;

	MUST(ask->kind < ARRAY_LEN(types) && (type || types[ask->kind]));
	index_reuse_begin_request(&handle->indexes, ask->kind);
	request->handle = handle;
	request->ask = ask;
	request->type = type ? type : types[ask->kind];
	request->mailbox = mailbox;
	flow_init(&request->flow, loop->node, loop->io, NULL);
	flow_start(&request->flow, &request_table, answer);
}

void imap_op_start_with(struct mail_handle *handle, struct imap_ask *ask,
			const struct imap_op_type *type)
{
	const struct watched_mailbox *open = handle->watcher.mailbox;

	start(handle, ask, type, open ? open->id : 0);
}

void imap_op_start(struct mail_handle *handle, struct imap_ask *ask)
{
	imap_op_start_with(handle, ask, NULL);
}

void imap_op_start_found(struct mail_handle *handle, struct imap_ask *ask,
			 uint64_t mailbox)
{
	MUST(proxy_way_of(ask->kind) == PROXY_WAY_COPY);
	start(handle, ask, NULL, mailbox);
}

/* ---- waits ---- */

/* A timer fires in a later turn, after the loop has served its sockets. */
static struct flow_next await_turn(struct flow *flow)
{
	struct imap_op *op = flow->owner;
	struct imap_ask_turn *ask =
		container_of(op->ask, struct imap_ask_turn, ask);

	return flow_delay(flow, ask->delay_ms, FLOW_DONE);
}

static const struct flow_step turn_steps[] = {
	{ "wait", await_turn, THEN_END },
};

const struct imap_op_type op_turn =
	IMAP_OP("TURN", turn_steps, struct imap_op, NULL);

enum {
	REFRESH,
	NOTE_STALE,
};

static struct flow_next refresh(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (!index_reuse_covers(&op->handle->indexes, flow->node, 0))
		return flow_read_index(flow, 0, NOTE_STALE);
	op->stale = false;
	return flow_end(flow, ERR_NONE);
}

static struct flow_next note_stale(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	op->stale = flow->err != ERR_NONE;
	if (!op->stale)
		index_reuse_record(&op->handle->indexes, flow->node, 0);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step refresh_steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(NOTE_STALE) },
	[NOTE_STALE] = { "note the result", note_stale, THEN_END,
			 TAKES_ERRORS },
};

static const struct flow_table refresh_table =
	FLOW_TABLE("a mailbox request", refresh_steps);

struct flow_next imap_op_refresh(struct flow *flow, unsigned next)
{
	return flow_call(flow, &refresh_table, next);
}

struct flow_next imap_op_on_worker(struct flow *flow, flow_work *work,
				   unsigned next)
{
	const struct imap_op *op = flow->owner;
	const struct mail_user *user = &op->access->user;

	/* All operators together get the share of one user. */
	return flow_on_worker(flow, mail_user_is_operator(user) ? 0 : user->id,
			      work, next);
}

enum {
	COMMIT,
	NOTE_INDEX,
};

static struct flow_next commit(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	mail_access_expects(op->access);
	return flow_propose(flow, op->command_group, flow->proposal.kind,
			    op->encoded, NOTE_INDEX);
}

static struct flow_next note_index(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	mail_access_wrote(op->access, op->command_group, flow->proposal.index);
	return flow_end(flow, flow->err);
}

static const struct flow_step commit_steps[] = {
	[COMMIT] = { "commit a command", commit, THEN(NOTE_INDEX) },
	[NOTE_INDEX] = { "note its log index", note_index, THEN_END,
			 TAKES_ERRORS },
};

static const struct flow_table commit_table =
	FLOW_TABLE("a mailbox request", commit_steps);

struct flow_next imap_op_propose(struct flow *flow, const struct permit *permit,
				 enum action action, uint32_t group,
				 uint16_t kind, enum err encoded, unsigned next)
{
	struct imap_op *op = flow->owner;

	if (!encoded && !permit_allows(permit, action))
		encoded = ERR_DENIED;
	op->encoded = encoded;
	op->command_group = group;
	flow->proposal.kind = kind;
	return flow_call(flow, &commit_table, next);
}

struct flow_next imap_op_insert(struct flow *flow, const struct permit *permit,
				struct save *save, uint32_t group,
				save_encoder *encode, unsigned next)
{
	struct imap_op *op = flow->owner;

	if (!permit_allows(permit, ACTION_INSERT))
		return flow_end(flow, ERR_DENIED);
	mail_access_expects(op->access);
	return mail_save_commit(flow, save, group, encode, next);
}

bool imap_op_next_chunk(struct uidset *rest, struct uidset *chunk)
{
	uint32_t left = MUTANT("chunks_of_one") ? 1 : MAILGROUP_ROWS_MAX;

	uidset_clear(chunk);
	for (size_t i = 0; i < rest->count && left > 0; i++) {
		struct uid_range range = rest->ranges[i];

		if (range.last - range.first >= left)
			range.last = range.first + left - 1;
		left -= range.last - range.first + 1;
		uidset_add(chunk, range.first, range.last);
	}
	if (chunk->count > 0)
		uidset_remove(rest, 1, chunk->ranges[chunk->count - 1].last);
	return chunk->count > 0;
}

struct store_env *imap_op_env(struct imap_op *op, struct replica *replica)
{
	struct store_env *env = replica ? replica_env(replica) : NULL;

	if (!op->access->serves_channel && BUGGIFY(copy_leaves))
		env = NULL;
	op->lost = env == NULL;
	return env;
}

static enum err storage_failed(struct imap_op *op)
{
	op->unreadable = proxy_way_of(op->ask->kind) == PROXY_WAY_COPY;
	return ERR_UNAVAILABLE;
}

enum err imap_op_read_names(struct flow *flow, flow_reader *reader)
{
	struct imap_op *op = flow->owner;
	enum err err = ERR_UNAVAILABLE;
	struct store_txn *txn;

	if (!node_read_begin(flow->node, 0, &txn))
		return err;
	op->unsure |= op->stale;
	if (actor_is_current(txn, &op->access->user.actor))
		err = reader(flow, txn);
	return node_read_end(&txn) ? err : storage_failed(op);
}

bool imap_op_may_show(const struct imap_op *op, struct store_txn *txn,
		      uint64_t mailbox)
{
	return !op->stale ||
	       shown_allows_mailbox(op->access->loop->node, txn, mailbox);
}

enum err imap_op_read_mailbox(struct flow *flow, flow_reader *reader)
{
	struct imap_op *op = flow->owner;
	struct store_env *env = imap_op_env(op, op->replica);
	enum err err = ERR_UNAVAILABLE;
	struct store_txn *txn;

	if (!env)
		return ERR_UNAVAILABLE;
	if (store_read_begin(env, &txn))
		return storage_failed(op);
	op->unsure |= op->stale;
	if (!op->mailbox || imap_op_may_show(op, txn, op->mailbox)) {
		op->moved =
			op->mailbox && mailgroup_is_absent(txn, op->mailbox);
		err = op->moved ? ERR_UNAVAILABLE : reader(flow, txn);
	}
	return node_read_end(&txn) ? err : storage_failed(op);
}

static uint64_t read_key(const struct imap_op *op)
{
	return cold_reads_key(cold_reads_key(op->rows_key, op->mailbox),
			      op->ask->kind);
}

static bool may_be_cold(const struct flow *flow)
{
	return cold_reads_predict(flow->node->server->mail->cold_reads,
				  read_key(flow->owner),
				  clock_mono_ms(io_clock()));
}

enum err imap_op_read_timed(struct flow *flow, flow_reader *reader)
{
	uint64_t start_ms = clock_mono_ms(io_clock());
	enum err err = imap_op_read_mailbox(flow, reader);

	cold_reads_record(flow->node->server->mail->cold_reads,
			  read_key(flow->owner), start_ms,
			  clock_mono_ms(io_clock()));
	return err;
}

static enum err small_work(struct flow *flow)
{
	const struct imap_op *op = flow->owner;

	return imap_op_read_timed(flow, op->reader);
}

struct flow_next imap_op_read_small(struct flow *flow, flow_reader *reader,
				    unsigned next)
{
	struct imap_op *op = flow->owner;

	op->reader = reader;
	if (may_be_cold(flow))
		return imap_op_on_worker(flow, small_work, next);
	return flow_check(flow, small_work(flow), next);
}

struct flow_next imap_op_preload(struct flow *flow, flow_reader *loader,
				 unsigned next)
{
	struct imap_op *op = flow->owner;

	op->reader = loader;
	if (may_be_cold(flow))
		return imap_op_on_worker(flow, small_work, next);
	return flow_go(flow, next);
}

/* ---- names ---- */

static enum err describe(struct mail_access *access, struct store_txn *txn,
			 const struct directory_mailbox *mailbox,
			 struct arena *arena, struct imap_found *found_r)
{
	mail_access_saw_mailbox(access, mailbox);
	found_r->exists = true;
	found_r->id = mailbox->id;
	found_r->shown_id = directory_shown_id(mailbox);
	found_r->group = mailbox->group;
	found_r->root = mailbox->root;
	found_r->uidvalidity = mailbox->uidvalidity;
	if (MUTANT("M24"))
		found_r->uidvalidity += node_start_count(access->loop->node);
	found_r->special_use = special_use_for_owner(
		access->loop->node->settings, txn, mailbox);
	found_r->acl = arena_slice(arena, mailbox->acl);
	found_r->permit = permit_for_mailbox(txn, &access->user.actor, mailbox);
	return permit_needs(&found_r->permit, ACTION_KNOW);
}

enum err imap_find_new(struct mail_access *access, struct store_txn *txn,
		       struct slice client_name, struct arena *arena,
		       struct imap_found *found_r)
{
	struct directory_mailbox mailbox;
	struct namespace_view view;
	enum err err;

	(void)administration_view(access, client_name, &view);
	err = mail_find(&view, txn, client_name, arena, &mailbox);
	*found_r = (struct imap_found){ .name = mailbox.name };
	if (!err)
		err = describe(access, txn, &mailbox, arena, found_r);
	if (mailbox.name.len > 0 && !mail_user_is_operator(&access->user) &&
	    !names_is_owner(mailbox.name, buf_slice(&access->user.name)) &&
	    restore_guard_withholds(txn, mailbox.name, !err))
		return ERR_UNAVAILABLE;
	return err;
}

/* By way of the user's name for it, so an id reaches no more than a name. */
enum err imap_find_id(struct mail_access *access, struct store_txn *txn,
		      uint64_t id, enum action action, struct arena *arena,
		      struct imap_found *found_r)
{
	struct directory_mailbox mailbox;
	enum err err = ERR_NOTFOUND;
	struct buf client = { 0 };

	*found_r = (struct imap_found){ 0 };
	if (!mail_find_id(txn, id, mail_user_is_operator(&access->user),
			  &mailbox))
		return ERR_NOTFOUND;
	if (mail_user_is_operator(&access->user)) {
		found_r->name = arena_slice(arena, mailbox.name);
		return describe(access, txn, &mailbox, arena, found_r);
	}
	if (namespace_to_client(&access->user.ns, mailbox.name, &client))
		err = imap_find(access, txn, buf_slice(&client), action, arena,
				found_r);
	buf_fini(&client);
	return found_r->id == id ? err : ERR_NOTFOUND;
}

enum err imap_find_target(struct mail_access *access, struct store_txn *txn,
			  struct slice client_name, uint64_t by_id,
			  struct arena *arena, struct imap_found *found_r)
{
	enum err err =
		by_id ? imap_find_id(access, txn, by_id, ACTION_KNOW, arena,
				     found_r)
		      : imap_find_new(access, txn, client_name, arena, found_r);
	const struct directory_mailbox mailbox = { .name = found_r->name,
						   .id = found_r->id,
						   .root = found_r->root };

	if (err)
		return err;
	found_r->target =
		mail_target(access->loop->node->settings, txn, &mailbox);
	err = permit_needs(&found_r->permit, ACTION_INSERT);
	return !err && way_back_has_left(txn, found_r->name) ? ERR_UNAVAILABLE
							     : err;
}

enum err imap_find(struct mail_access *access, struct store_txn *txn,
		   struct slice client_name, enum action action,
		   struct arena *arena, struct imap_found *found_r)
{
	enum err err = imap_find_new(access, txn, client_name, arena, found_r);

	if (!err)
		return permit_needs(&found_r->permit, action);
	return err == ERR_INVALID || err == ERR_LIMIT ? ERR_NOTFOUND : err;
}

bool imap_rights_are_old(const struct imap_op *op,
			 const struct imap_found *found)
{
	return op->stale &&
	       !names_is_owner(found->name, buf_slice(&op->access->user.name));
}

struct permit imap_parent_permit(struct mail_access *access,
				 struct store_txn *txn, struct slice name)
{
	const struct actor *actor = &access->user.actor;
	struct directory_mailbox parent;

	return mail_find_parent(access->loop->node->settings, txn, name,
				actor->name, &parent)
		       ? permit_for_mailbox(txn, actor, &parent)
		       : permit_for_name(txn, actor, name);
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
