/*
 * The life of an admin call (admin.h): its command is found, its handler runs,
 * and its reply goes to the audit log and to the caller's sink.
 */
#include "server/admin/admin.h"

#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/idn.h"
#include "cluster/directory/accounts/domain_form.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "node/settings/bootstrap_settings.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_existing.h"
#include "server/admin/admin_preview.h"
#include "server/admin/admin_row.h"
#include "server/admin/admin_socket.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/core/conn/own_command.h"
#include "server/core/conn/server.h"

struct admin {
	struct admin_socket *socket;
	struct list calls;
	bool stopped;
};

struct admin_buf {
	struct buf buf;
	struct admin_buf *next;
};

static const struct admin_command commands[] = {
#define REQUEST(name, handler, ...) { name, handler, .flags = __VA_ARGS__ },
#include "server/admin/admin_commands.def"
};

/* ---- starting a call ---- */

struct admin_caller admin_operator(struct node *node, const char *name,
				   const struct client *client)
{
	return (struct admin_caller){
		.node = node,
		.name = name,
		.client = client,
		.actor = actor_operator(user_names_site(node->settings)),
		.action = ACTION_OPERATE,
		.permit = permit_of_operator(),
	};
}

bool admin_may_reach(const struct admin_caller *caller, struct store_txn *txn,
		     struct slice user)
{
	struct permit permit = permit_for_account(txn, &caller->actor, user);

	return permit_allows(&permit, caller->action);
}

const struct admin_command *admin_command_find(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

static const struct admin_command *find_previewed(const char *name)
{
	struct slice text = slice_str(name);

	if (!slice_has_suffix(text, SLICE_LIT(ADMIN_PREVIEW_SUFFIX)))
		return NULL;
	text.len -= strlen(ADMIN_PREVIEW_SUFFIX);
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if ((commands[i].flags & ADMIN_PREVIEWS) &&
		    slice_eq(text, slice_str(commands[i].name)))
			return &commands[i];
	return NULL;
}

static void refuse(struct admin_sink *sink, enum err err, const char *text)
{
	struct admin_reply reply = { .err = err, .text = slice_str(text) };

	sink->end(sink, &reply);
}

static void tick(struct timer *timer)
{
	struct admin_call *call = container_of(timer, struct admin_call, timer);

	call->tick(call);
}

/* The argument "domain" selects from a list, or is a token's scope. */
static void respell_domain(struct admin_call *call)
{
	struct slice typed = admin_text_or_none(call, "domain");
	struct store_txn *txn;
	struct buf *domain;

	if (idn_is_plain(typed) || !node_read_begin(call->node, 0, &txn))
		return;
	domain = admin_buf(call);
	buf_add_slice(domain, typed);
	domain_respell(txn, user_names_default_domain(call->node->settings),
		       domain);
	store_end(&txn);
	field_set(call->args, "domain", buf_slice(domain));
}

/* The API has done this before it checked the caller's rights. */
static void follow_user(struct admin_call *call)
{
	struct store_txn *txn;

	if (call->caller.actor.kind != ACTOR_OPERATOR ||
	    !(admin_filled(call, "name") || admin_filled(call, "user")) ||
	    (call->command->flags & (ADMIN_BEFORE_INIT | ADMIN_BASIC)) ||
	    !node_read_begin(call->node, 0, &txn))
		return;
	admin_user_name_follow(call->node->settings, txn, call->command,
			       call->args);
	store_end(&txn);
}

static bool is_needed(const struct admin_call *call,
		      const struct admin_arg *arg)
{
	if (arg->kind != ARG_WORD)
		return arg->flags & ARG_NEEDED;
	/* admin_folder_resolve makes the name of "folder". */
	if ((call->command->flags & ADMIN_MAILBOX_NAMES) &&
	    strcmp(arg->key, "name") == 0 && admin_filled(call, "folder"))
		return false;
	return !(arg->flags & (ARG_OPTIONAL | ARG_MANY | ARG_EMPTY));
}

/* False: the call has failed. */
static bool check_arg(struct admin_call *call, const struct admin_arg *arg)
{
	const char *key = admin_arg_key(arg);
	struct slice text = admin_text_or_none(call, key);
	uint64_t number;
	bool is_valid;

	if (is_needed(call, arg) && !admin_text(call, key, &text))
		return false;
	if (!arg->refusal || !text.data ||
	    (text.len == 0 && (arg->flags & ARG_EMPTY)))
		return true;
	if (arg->choices)
		is_valid = admin_is_choice(arg->choices, text);
	else
		is_valid = slice_to_u64(text, arg->max, &number) &&
			   number >= arg->min;
	return is_valid || admin_fail(call, ERR_INVALID, "%s", arg->refusal);
}

/* Does what the row asks for, and then runs the handler. */
static void dispatch(struct admin_call *call)
{
	const struct admin_command *command = call->command;
	admin_step *handler = admin_accepts_existing(call)
				      ? admin_unless_existing
				      : command->handler;

	for (const struct admin_arg *arg = command->args;
	     arg && arg->kind != ARG_END; arg++)
		if (admin_arg_key(arg) && !check_arg(call, arg))
			return;
	respell_domain(call);
	follow_user(call);
	if (!admin_user_name_keep(call))
		return;
	if (command->flags & ADMIN_MAILBOX_NAMES)
		admin_folder_resolve(call, handler);
	else if (command->flags & ADMIN_USER)
		admin_user_name_find(call, handler);
	else if (command->flags & ADMIN_DIRECTORY)
		admin_read_directory(call, handler);
	else
		handler(call);
}

static void start(const struct admin_caller *caller,
		  const struct admin_command *command, json_t *args,
		  bool is_preview, struct admin_sink *sink)
{
	struct admin_call *call = mem_zalloc(1, sizeof(*call));
	struct node *node = caller->node;

	call->node = node;
	call->caller = *caller;
	call->command = command;
	call->what = command->name;
	call->args = args ? json_incref(args) : json_object();
	if ((command->flags & ADMIN_PREVIEWS) &&
	    (is_preview || json_object_get(args, "dry"))) {
		call->preview = admin_preview_new();
		field_set(call->args, "dry", "yes");
	}
	call->kept = json_array();
	timer_init(&call->timer, tick);
	call->sink = sink;
	sink->call = call;
	flow_init(&call->flow, node, node->main, call);
	list_append(&node->server->admin->calls, &call->link);
	dispatch(call);
}

void admin_run(const struct admin_caller *caller, const char *name,
	       json_t *args, struct admin_sink *sink)
{
	const struct admin_command *previewed = find_previewed(name);
	const struct admin_command *command =
		previewed ? previewed : admin_command_find(name);
	const struct node *node = caller->node;

	MUST(!sink->call);
	if (!command)
		refuse(sink, ERR_NOTFOUND,
		       "unknown command; murderd may be older than murderctl");
	else if (!permit_allows(&caller->permit, caller->action))
		refuse(sink, ERR_DENIED, "the caller may not run this command");
	else if (node->server->admin->stopped)
		refuse(sink, ERR_UNAVAILABLE, "this node is stopping");
	else if (!(command->flags & ADMIN_BEFORE_INIT) &&
		 !node->identity.ready && bootstrap_is_set(node->settings))
		refuse(sink, ERR_UNAVAILABLE,
		       "this node is not in its cluster yet: `murderctl "
		       "status` shows what it waits for");
	else if (!(command->flags & ADMIN_BEFORE_INIT) && !node->identity.ready)
		refuse(sink, ERR_UNAVAILABLE,
		       "this node is not initialised: run `murderctl init` or "
		       "`murderctl join` first");
	else if (!(command->flags & ADMIN_BEFORE_INIT) && !node->serving)
		refuse(sink, ERR_UNAVAILABLE,
		       "this node has not finished joining; if `murderctl "
		       "join` has failed, restart murderd");
	else if (!(command->flags & (ADMIN_BEFORE_INIT | ADMIN_BASIC)) &&
		 node->awaits_upgrade)
		refuse(sink, ERR_UNAVAILABLE,
		       "this node waits for the end of the upgrade: `murderctl "
		       "status` shows what to do");
	else
		start(caller, command, args, previewed != NULL, sink);
}

struct admin_call *admin_find_call(const struct admin_call *call,
				   admin_match *match)
{
	LIST_FOREACH (&call->node->server->admin->calls, it) {
		struct admin_call *other =
			LIST_ENTRY(it, struct admin_call, link);

		if (other != call && match(call, other))
			return other;
	}
	return NULL;
}

/* ---- what it owns ---- */

void *admin_new_state(struct admin_call *call, size_t size, admin_step *fini)
{
	MUST(!call->fini);
	call->state = arena_zalloc(&call->arena, 1, size);
	call->fini = fini;
	return call->state;
}

struct buf *admin_buf(struct admin_call *call)
{
	struct admin_buf *owned = ARENA_NEW(&call->arena, struct admin_buf);

	owned->next = call->bufs;
	call->bufs = owned;
	return &owned->buf;
}

json_t *admin_keep(struct admin_call *call, json_t *value)
{
	field_append(call->kept, value);
	return value;
}

void admin_after(struct admin_call *call, uint64_t ms, admin_step *next)
{
	call->tick = next;
	if (admin_read_end(call))
		timer_set(io_loop_timers(call->node->main), &call->timer, ms);
}

uint64_t admin_now_ms(const struct admin_call *call)
{
	return clock_mono_ms(io_loop_clock(call->node->main));
}

/* ---- its output ---- */

void admin_progress(struct admin_call *call, json_t *progress)
{
	if (call->sink->progress)
		call->sink->progress(call->sink, progress);
	json_decref(progress);
}

void admin_progress_step(struct admin_call *call, struct slice step,
			 uint64_t done, uint64_t of)
{
	admin_progress(call, FIELDS("step", step, "done", done, "of", of));
}

/* Frees the call, and the reply's result and data. */
static void end(struct admin_call *call, struct admin_reply *reply)
{
	struct admin_sink *sink = call->sink;
	struct buf shortfall_text = call->shortfall_text; /* the reply's */

	MUST(!flow_is_active(&call->flow));
	admin_audit(&call->caller, call->command, call->args, reply);
	list_remove(&call->link);
	timer_stop(io_loop_timers(call->node->main), &call->timer);
	if (call->fini)
		call->fini(call);
	if (call->view)
		arena_fini(&call->view->arena);
	if (call->preview)
		admin_preview_free(&call->preview);
	buf_fini(&call->proposal.body);
	buf_fini(&call->proposal.result);
	buf_fini(&call->why);
	buf_fini(&call->line);
	buf_fini(&call->warning);
	for (struct admin_buf *owned = call->bufs; owned; owned = owned->next)
		buf_fini(&owned->buf);
	arena_fini(&call->arena);
	json_decref(call->kept);
	json_decref(call->args);
	mem_free(call);
	sink->call = NULL;
	sink->end(sink, reply);
	json_decref(reply->result);
	buf_fini(&reply->data);
	buf_fini(&shortfall_text);
}

void admin_warn(struct admin_call *call, const char *fmt, ...)
{
	va_list args;

	buf_clear(&call->warning);
	va_start(args, fmt);
	buf_vprintf(&call->warning, fmt, args);
	va_end(args);
}

void admin_shortfall(struct admin_call *call, const char *key, uint64_t count,
		     const char *fmt, ...)
{
	va_list args;

	if (count == 0)
		return;
	if (call->shortfall.count > 0)
		buf_add_str(&call->shortfall_text, "; ");
	else
		call->shortfall.key = key;
	call->shortfall.count += count;
	va_start(args, fmt);
	buf_vprintf(&call->shortfall_text, fmt, args);
	va_end(args);
}

/* A daemon that knows this request calls admin_shortfall wherever it must. */
void admin_reports_shortfalls(struct admin_call *call)
{
	admin_ok(call, NULL);
}

static void add_shortfall(const struct admin_call *call,
			  struct admin_reply *reply)
{
	if (call->shortfall.count == 0)
		return;
	reply->shortfall = call->shortfall;
	reply->text = buf_slice(&call->shortfall_text);
	reply->unknown = call->unknown;
	field_set(reply->result, "complete", json_false());
	field_set(reply->result, "shortfall", reply->text);
	if (reply->unknown)
		field_set(reply->result, "outcome", "unknown");
}

void admin_ok(struct admin_call *call, json_t *result)
{
	struct admin_reply reply = { .result =
					     result ? result : json_object() };

	if (!admin_read_end(call)) {
		json_decref(reply.result);
		return;
	}
	if (call->warning.len > 0 && !call->preview &&
	    !json_object_get(result, "warning"))
		field_set(reply.result, "warning", buf_slice(&call->warning));
	if (admin_accepts_existing(call) && !json_object_get(result, "changed"))
		field_set(reply.result, "changed", json_true());
	add_shortfall(call, &reply);
	end(call, &reply);
}

void admin_done(struct admin_call *call)
{
	admin_ok(call, NULL);
}

void admin_ok_data(struct admin_call *call, struct buf *data)
{
	struct admin_reply reply = {
		.result = FIELDS("size", data->len),
		.data = *data,
	};

	MUST(!call->txn);
	*data = (struct buf){ 0 };
	add_shortfall(call, &reply);
	end(call, &reply);
}

bool admin_fail(struct admin_call *call, enum err err, const char *fmt, ...)
{
	struct admin_reply reply = {
		.err = err,
		.unknown = call->unknown || call->flow.unknown,
	};
	const char *advice =
		err == ERR_DENIED ? trust_advice(call->node) : NULL;
	struct buf text = { 0 };
	va_list args;

	/* What a failed transaction has shown means nothing. */
	if (call->txn && store_txn_error(call->txn))
		return admin_read_end(call);
	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (advice)
		buf_printf(&text, "; %s", advice);
	reply.text = buf_slice(&text);
	(void)admin_end_txn(call);
	if (err != ERR_EXISTS || !admin_test_existing_again(call, reply.text))
		end(call, &reply);
	buf_fini(&text);
	return false;
}

void admin_outcome_unknown(struct admin_call *call)
{
	call->unknown = true;
}

/* ---- for jobs (own_command.h) ---- */

struct own_call {
	struct admin_sink sink;
	struct own_command command;
	struct flow *flow;
};

static bool drop_items(struct admin_sink *sink unused_arg,
		       const char *key unused_arg, json_t *items unused_arg)
{
	return true;
}

static void own_call_ended(struct admin_sink *sink, struct admin_reply *reply)
{
	struct own_call *own = container_of(sink, struct own_call, sink);
	struct flow *flow = own->flow;

	if (own->command.read)
		own->command.read(flow, reply->err, reply->result, reply->text,
				  reply->shortfall.count);
	mem_free(own);
	flow_resume(flow, reply->err);
}

static void run_own(struct flow *flow, const struct own_command *command)
{
	const struct admin_caller caller =
		admin_operator(flow->node, command->by, NULL);
	struct own_call *own = mem_alloc(sizeof(*own));

	*own = (struct own_call){
		{ .items = drop_items, .end = own_call_ended }, *command, flow
	};
	admin_run(&caller, command->name, command->args, &own->sink);
	json_decref(command->args);
}

/* ---- life ---- */

enum err admin_open(struct node *node, struct buf *why)
{
	struct admin *admin = mem_zalloc(1, sizeof(*admin));
	enum err err = admin_socket_open(node, why, &admin->socket);

	list_init(&admin->calls);
	node->server->own_command = run_own;
	if (err)
		mem_free(admin);
	else
		node->server->admin = admin;
	return err;
}

void admin_stop(struct admin *admin)
{
	if (admin->stopped)
		return;
	admin->stopped = true;
	admin_socket_stop(admin->socket);
	LIST_FOREACH_SAFE (&admin->calls, it) {
		struct admin_call *call =
			LIST_ENTRY(it, struct admin_call, link);

		if (call->stop)
			call->stop(call);
	}
}

bool admin_drain(struct admin *admin)
{
	return admin_socket_drain(admin->socket) && list_empty(&admin->calls);
}

void admin_close(struct admin **adminp)
{
	struct admin *admin = *adminp;

	*adminp = NULL;
	MUST(list_empty(&admin->calls));
	admin_socket_close(&admin->socket);
	mem_free(admin);
}
