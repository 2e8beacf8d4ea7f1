/*
 * The life of an admin call (admin.h): its command is found, its handler runs,
 * and its reply goes to the audit log and to the caller's sink.
 */
#include "server/admin/admin.h"

#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/trust/trust.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_command.h"
#include "server/admin/admin_preview.h"
#include "server/admin/admin_socket.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/core/conn/server.h"

struct admin {
	struct admin_socket *socket;
	struct list calls;
	bool stopped;
};

static const struct admin_command commands[] = {
#define REQUEST(name, handler, flags) { name, handler, flags },
#include "server/admin/admin_commands.def"
};

/* ---- starting a call ---- */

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
		json_object_set_new(call->args, "dry", json_string("yes"));
	}
	call->sink = sink;
	sink->call = call;
	flow_init(&call->flow, node, node->main, call);
	list_append(&node->server->admin->calls, &call->link);
	if (command->flags & ADMIN_MAILBOX_NAMES)
		admin_folder_resolve(call, command->handler);
	else
		command->handler(call);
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
	else if (node->server->admin->stopped)
		refuse(sink, ERR_UNAVAILABLE, "this node is stopping");
	else if (!(command->flags & ADMIN_BEFORE_INIT) && !node->identity.ready)
		refuse(sink, ERR_UNAVAILABLE,
		       "this node is not initialised: run `murderctl init` or "
		       "`murderctl join` first");
	else if (!(command->flags & ADMIN_BEFORE_INIT) && !node->serving)
		refuse(sink, ERR_UNAVAILABLE,
		       "this node has not finished joining; if `murderctl "
		       "join` has failed, restart murderd");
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
	admin_progress(call, json_pack("{s:o, s:I, s:I}", "step",
				       admin_string(step), "done",
				       (json_int_t)done, "of", (json_int_t)of));
}

/* Frees the call, and the reply's result and data. */
static void end(struct admin_call *call, struct admin_reply *reply)
{
	struct admin_sink *sink = call->sink;

	MUST(!flow_is_active(&call->flow));
	admin_audit(&call->caller, call->command, call->args, reply->result,
		    reply->err);
	list_remove(&call->link);
	if (call->fini)
		call->fini(call);
	if (call->preview)
		admin_preview_free(&call->preview);
	buf_fini(&call->proposal.body);
	buf_fini(&call->proposal.result);
	buf_fini(&call->why);
	buf_fini(&call->line);
	json_decref(call->args);
	mem_free(call);
	sink->call = NULL;
	sink->end(sink, reply);
	json_decref(reply->result);
	buf_fini(&reply->data);
}

void admin_ok(struct admin_call *call, json_t *result)
{
	struct admin_reply reply = { .result =
					     result ? result : json_object() };

	end(call, &reply);
}

void admin_ok_data(struct admin_call *call, struct buf *data)
{
	struct admin_reply reply = {
		.result = json_pack("{s:I}", "size", (json_int_t)data->len),
		.data = *data,
	};

	*data = (struct buf){ 0 };
	end(call, &reply);
}

void admin_fail(struct admin_call *call, enum err err, const char *fmt, ...)
{
	struct admin_reply reply = {
		.err = err,
		.unknown = call->unknown || call->flow.unknown,
	};
	const char *advice =
		err == ERR_DENIED ? trust_advice(call->node) : NULL;
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (advice)
		buf_printf(&text, "; %s", advice);
	reply.text = buf_slice(&text);
	end(call, &reply);
	buf_fini(&text);
}

void admin_outcome_unknown(struct admin_call *call)
{
	call->unknown = true;
}

/* ---- life ---- */

enum err admin_open(struct node *node, struct buf *why)
{
	struct admin *admin = mem_zalloc(1, sizeof(*admin));
	enum err err = admin_socket_open(node, why, &admin->socket);

	list_init(&admin->calls);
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
