/*
 * The admin socket: connections, lines, answers.
 *
 * Happy path: a line is read, its command found, its handler called; the next
 * line is read when the call has ended.
 *
 * Failures: a request that fails, or is none, is answered with an error and
 * the connection is closed; a line that is too long closes it at once.
 */
#include "server/admin/admin.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/unicode.h"
#include "cluster/directory/directory_command.h"
#include "io/stream.h"
#include "server/admin/admin_audit.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_command.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/admin/health/troubles.h"
#include "server/conn/server.h"

#define ADMIN_VERSION 1

/* Connections above the limit that are arriving, or being sent away. */
#define ADMIN_IN_TRANSIT 48

struct admin {
	struct node *node;
	struct io_listener *listener;
	struct list links;
	uint64_t accepted;
	bool stopped;
};

struct admin_link {
	struct admin *admin;
	struct list link;
	struct io_stream *stream; /* NULL: gone */
	struct buf line;
	struct admin_call *call;             /* under way; NULL: none */
	const struct admin_command *command; /* of the call */
	struct client client;
	admin_raw *raw;
	admin_answer *answer; /* instead of a stream: admin_ask */
	void *answer_arg;
	bool refused; /* a request failed: nothing more is read */
	bool used;    /* it has sent a request */
	bool unknown; /* the request that failed may have been carried out */
};

static const struct admin_command commands[] = {
#define REQUEST(name, handler, flags) { name, handler, flags },
#include "server/admin/admin_commands.def"
};

/* ---- answers ---- */

static void send_line(struct admin_link *link, json_t *object)
{
	if (link->stream) {
		char *text = json_dumps(object, JSON_COMPACT);

		MUST(text);
		io_stream_write(link->stream, slice_str(text));
		io_stream_write(link->stream, SLICE_LIT("\n"));
		free(text); /* tidy: allow free: jansson's memory */
	} else if (link->answer && json_object_get(object, "ok")) {
		link->answer(link->answer_arg,
			     json_incref(json_object_get(object, "result")));
	}
	json_decref(object);
}

static void link_free(struct admin_link *link)
{
	list_remove(&link->link);
	buf_fini(&link->line);
	mem_free(link);
}

/* Frees the call; the connection goes on with its next line. */
static void call_free(struct admin_call *call)
{
	struct admin_link *link = call->link;

	if (call->fini)
		call->fini(call);
	proposal_fini(&call->proposal);
	json_decref(call->args);
	mem_free(call);
	link->call = NULL;
	link->raw = NULL;
	if (!link->stream)
		link_free(link);
	else if (link->admin->stopped || link->refused)
		io_stream_close(link->stream);
	else
		io_stream_resume(link->stream);
}

static void send_result(struct admin_call *call, json_t *result)
{
	admin_audit(&call->link->client, call->link->command, call->args,
		    result, ERR_NONE);
	send_line(call->link,
		  json_pack("{s:i, s:b, s:o}", "v", ADMIN_VERSION, "ok", 1,
			    "result", result ? result : json_object()));
}

void admin_ok(struct admin_call *call, json_t *result)
{
	send_result(call, result);
	call_free(call);
}

void admin_ok_data(struct admin_call *call, struct buf *data)
{
	send_result(call, json_pack("{s:I}", "size", (json_int_t)data->len));
	if (call->link->stream && data->len > 0)
		io_stream_write_buf(call->link->stream, data);
	call_free(call);
}

/*
 * Behind a request that failed there may be octets that belong to it, messages
 * of an import: they must not be taken for requests.
 */
static void send_failure(struct admin_link *link, enum err err,
			 struct slice text)
{
	link->refused = true;
	send_line(link, json_pack("{s:i, s:b, s:s, s:o, s:s*}", "v",
				  ADMIN_VERSION, "ok", 0, "error",
				  err_name(err), "text", admin_string(text),
				  "outcome", link->unknown ? "unknown" : NULL));
}

void admin_fail(struct admin_call *call, enum err err, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	admin_audit(&call->link->client, call->link->command, call->args, NULL,
		    err);
	send_failure(call->link, err, buf_slice(&text));
	buf_fini(&text);
	call_free(call);
}

void admin_outcome_unknown(struct admin_call *call)
{
	call->link->unknown = true;
}

void admin_progress(struct admin_call *call, json_t *progress)
{
	send_line(call->link, json_pack("{s:i, s:o}", "v", ADMIN_VERSION,
					"progress", progress));
}

void admin_progress_step(struct admin_call *call, struct slice step,
			 uint64_t done, uint64_t of)
{
	admin_progress(call, json_pack("{s:o, s:I, s:I}", "step",
				       admin_string(step), "done",
				       (json_int_t)done, "of", (json_int_t)of));
}

/* ---- arguments and requests ---- */

struct slice admin_text_or_none(const struct admin_call *call, const char *name)
{
	const json_t *value = json_object_get(call->args, name);

	if (!json_is_string(value))
		return SLICE_NONE;
	return slice_of(json_string_value(value), json_string_length(value));
}

bool admin_text(struct admin_call *call, const char *name, struct slice *text_r)
{
	*text_r = admin_text_or_none(call, name);
	if (text_r->len)
		return true;
	admin_fail(call, ERR_INVALID, "argument \"%s\" is missing", name);
	return false;
}

static struct executor *home(const struct admin_call *call)
{
	return io_loop_executor(call->node->main);
}

static void read_answered(struct read_index *read)
{
	struct admin_call *call = read->owner;

	if (read->err)
		admin_fail(call, ERR_UNAVAILABLE,
			   "the group is unavailable: it has no leader or no "
			   "majority; see `murderctl status`");
	else
		call->next(call);
}

void admin_read_index(struct admin_call *call, uint32_t group, admin_step *next)
{
	struct replica *replica = node_replica(call->node, group);

	if (!replica) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "this node has no replica of group %u", group);
		return;
	}
	call->next = next;
	call->read = (struct read_index){ .home = home(call), .owner = call };
	replica_read_index(replica, &call->read, read_answered);
}

static void worked(struct task *task)
{
	struct admin_call *call = container_of(task, struct admin_call, task);

	call->next(call);
}

static void work(struct task *task)
{
	struct admin_call *call = container_of(task, struct admin_call, task);

	call->work(call);
	task_post(home(call), &call->task, worked);
}

void admin_on_pool(struct admin_call *call, admin_step *run, admin_step *next)
{
	call->work = run;
	call->next = next;
	task_post(io_pool_executor(call->node->pool), &call->task, work);
}

void admin_on_status_thread(struct admin_call *call, admin_step *run,
			    admin_step *next)
{
	call->work = run;
	call->next = next;
	task_post(troubles_executor(call->node->server->troubles), &call->task,
		  work);
}

struct buf *admin_body(struct admin_call *call)
{
	proposal_fini(&call->proposal);
	proposal_init(&call->proposal, home(call), call);
	return &call->proposal.body;
}

/* mailbox rename "a" "b": already exists */
static void fail_proposal(struct admin_call *call, enum err err)
{
	static const char *const objects[] = { "name", "to" };
	const char *reason = call->explain ? call->explain(err) : NULL;
	struct buf text = { 0 };

	buf_add_str(&text, call->what);
	for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
		struct slice name = admin_text_or_none(call, objects[i]);

		if (name.len > 0)
			buf_printf(&text, " \"%.*s\"", SLICE_FMT(name));
	}
	buf_printf(&text, ": %s", reason ? reason : err_text(err));
	call->link->unknown = err_outcome(err) == OUTCOME_UNKNOWN;
	if (call->link->unknown)
		buf_add_str(&text, "; whether it was done is unknown");
	else if (err == ERR_FULL || err == ERR_UNAVAILABLE || err == ERR_BUSY)
		buf_add_str(&text, "; see `murderctl status`");
	admin_fail(call, err, "%s", buf_cstr(&text));
	buf_fini(&text);
}

static void proposal_answered(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;

	if (proposal->err)
		fail_proposal(call, proposal->err);
	else
		call->next(call);
}

void admin_propose(struct admin_call *call, uint32_t group, uint16_t kind,
		   enum err err, const char *what, admin_step *next)
{
	struct replica *replica = node_replica(call->node, group);

	if (!err && !replica)
		err = ERR_UNAVAILABLE;
	call->what = what;
	if (err) {
		fail_proposal(call, err);
		return;
	}
	call->next = next;
	call->proposal.kind = kind;
	call->proposal.version = 1;
	replica_propose(replica, &call->proposal, proposal_answered);
}

bool admin_all_know(struct admin_call *call, uint16_t kind)
{
	if (node_feature_level(call->node) >= directory_command_level(kind))
		return true;
	admin_fail(call, ERR_UNAVAILABLE,
		   "some nodes run an older release, or the level is held: "
		   "upgrade them first, then run `murderctl upgrade finish`");
	return false;
}

bool admin_read(struct admin_call *call, uint32_t group,
		struct store_txn **txn_r)
{
	struct replica *replica = node_replica(call->node, group);
	struct store_env *env = replica ? replica_env(replica) : NULL;

	if (env && store_read_begin(env, txn_r) == ERR_NONE)
		return true;
	admin_fail(call, ERR_UNAVAILABLE,
		   "cannot read group %u on this node; see `murderctl status`",
		   group);
	return false;
}

bool admin_read_end(struct admin_call *call, struct store_txn **txnp)
{
	enum err err = store_txn_error(*txnp);

	store_end(txnp);
	if (err)
		admin_fail(
			call, ERR_UNAVAILABLE,
			"cannot read on this node: %s; see `murderctl status`",
			err_text(err));
	return !err;
}

/* ---- lists: there may be a million rows ---- */

struct admin_list {
	const char *key;
	admin_list_walk *walk;
	json_t *items;
	enum err err;
};

static void list_fini(struct admin_call *call)
{
	struct admin_list *list = call->state;

	json_decref(list->items);
	mem_free(list);
}

static void list_work(struct admin_call *call)
{
	struct admin_list *list = call->state;
	struct store_env *env = replica_env(node_directory(call->node));
	struct store_txn *txn;

	list->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (list->err)
		return;
	list->walk(call, txn, list->items);
	list->err = store_txn_error(txn);
	store_end(&txn);
}

static void list_done(struct admin_call *call)
{
	const struct admin_list *list = call->state;

	if (list->err)
		admin_fail(call, list->err, "cannot read the directory: %s",
			   err_text(list->err));
	else
		admin_ok(call, json_pack("{s:O}", list->key, list->items));
}

static void list_begin(struct admin_call *call)
{
	admin_on_pool(call, list_work, list_done);
}

void admin_list(struct admin_call *call, const char *key, admin_list_walk *walk)
{
	struct admin_list *list = mem_zalloc(1, sizeof(*list));

	list->key = key;
	list->walk = walk;
	list->items = json_array();
	call->state = list;
	call->fini = list_fini;
	admin_read_index(call, 0, list_begin);
}

void admin_set_raw(struct admin_call *call, admin_raw *raw)
{
	call->link->raw = raw;
	if (call->link->stream)
		io_stream_resume(call->link->stream);
}

struct admin_call *admin_find_call(const struct admin_call *call,
				   admin_match *match)
{
	LIST_FOREACH (&call->link->admin->links, it) {
		struct admin_call *other =
			LIST_ENTRY(it, struct admin_link, link)->call;

		if (other && other != call && match(call, other))
			return other;
	}
	return NULL;
}

void admin_resume(struct admin_call *call)
{
	if (call->link->stream)
		io_stream_resume(call->link->stream);
}

bool admin_is_gone(const struct admin_call *call)
{
	return call->link->stream == NULL;
}

/* ---- lines ---- */

static const struct admin_command *find_command(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

static void run(struct admin_link *link, const char *name, json_t *args)
{
	const struct admin_command *command = find_command(name);
	struct node *node = link->admin->node;
	struct admin_call *call;

	if (!command) {
		send_failure(link, ERR_NOTFOUND,
			     SLICE_LIT("unknown command; murderd may be older "
				       "than murderctl"));
		return;
	}
	if (!(command->flags & ADMIN_BEFORE_INIT) && !node->identity.ready) {
		send_failure(link, ERR_UNAVAILABLE,
			     SLICE_LIT("this node is not initialised: run "
				       "`murderctl init` or `murderctl join` "
				       "first"));
		return;
	}
	call = mem_zalloc(1, sizeof(*call));
	call->link = link;
	call->node = node;
	call->args = args ? json_incref(args) : json_object();
	proposal_init(&call->proposal, home(call), call);
	link->call = call;
	link->command = command;
	call->what = command->name;
	if (command->flags & ADMIN_MAILBOX_NAMES)
		admin_folder_resolve(call, command->handler);
	else
		command->handler(call);
}

void admin_ask(struct admin *admin, const char *name, admin_answer *answer,
	       void *arg)
{
	const struct admin_command *command = find_command(name);
	struct admin_link *link;

	MUST(command && (command->flags & ADMIN_READS));
	if (admin->stopped || (!(command->flags & ADMIN_BEFORE_INIT) &&
			       !admin->node->identity.ready)) {
		answer(arg, NULL);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	link->admin = admin;
	link->answer = answer;
	link->answer_arg = arg;
	list_append(&admin->links, &link->link);
	run(link, name, NULL); /* the end of the call frees the link */
}

static void take_line(struct admin_link *link)
{
	json_t *request =
		json_loadb((const char *)link->line.data, link->line.len,
			   JSON_REJECT_DUPLICATES, NULL);
	json_t *args = json_object_get(request, "args");
	const char *name = json_string_value(json_object_get(request, "cmd"));
	json_int_t version = json_integer_value(json_object_get(request, "v"));

	link->used = true;
	/* It may have held a password. */
	secret_wipe(link->line.data, link->line.len);
	buf_clear(&link->line);
	if (!name || (args && !json_is_object(args)))
		send_failure(link, ERR_SYNTAX,
			     SLICE_LIT("not a request: expected a JSON object "
				       "with \"v\", \"cmd\" and \"args\""));
	else if (version != ADMIN_VERSION)
		send_failure(link, ERR_VERSION,
			     SLICE_LIT("murderctl and murderd use different "
				       "versions of the admin protocol"));
	else
		run(link, name, args);
	json_decref(request);
	if (link->refused && !link->call)
		io_stream_close(link->stream);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct admin_link *link = io_stream_owner(stream);
	size_t taken = 0;

	while (taken < in.len && !link->refused) {
		struct slice rest = slice_from(in, taken);
		size_t len = slice_find(rest, '\n');
		size_t more;

		if (link->call) {
			more = link->raw ? link->raw(link->call, rest) : 0;
			if (more == 0)
				break;
			taken += more;
			continue;
		}
		if (link->line.len + len > ADMIN_LINE_MAX) {
			io_stream_abort(stream, ERR_LIMIT);
			return in.len;
		}
		buf_add_slice(&link->line, slice_first(rest, len));
		taken += len;
		if (len == rest.len)
			break;
		taken++;
		take_line(link);
	}
	if (link->refused)
		return in.len;
	if (taken < in.len)
		io_stream_pause(stream);
	return taken;
}

static void stream_up(struct io_stream *stream)
{
	const struct io_addr *peer = io_stream_peer(stream);

	/* The mode of the socket says the same; some systems ignore it. */
	if (peer->kind != IO_ADDR_UNIX ||
	    (peer->local.uid != 0 && peer->local.uid != geteuid()))
		io_stream_abort(stream, ERR_DENIED);
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct admin_link *link = io_stream_owner(stream);

	link->stream = NULL;
	if (!link->call)
		link_free(link);
	else if (link->raw)
		link->raw(link->call, SLICE_NONE);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.closed = stream_closed,
};

static void send_away(struct admin_link *link)
{
	send_failure(link, ERR_BUSY,
		     SLICE_LIT("too many connections to the admin socket"));
	io_stream_close(link->stream);
}

/* Above the limit the oldest silent one goes: the newest, if all are at work.
 */
static void enforce_limit(struct admin *admin)
{
	struct admin_link *silent = NULL;
	unsigned count = 0;

	LIST_FOREACH (&admin->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (!link->stream || link->refused)
			continue;
		count++;
		if (!silent && !link->used)
			silent = link;
	}
	if (count <= ADMIN_CONNECTIONS_MAX || !silent)
		return;
	send_away(silent);
	/* A silent client would not close its end either. */
	if (&silent->link != admin->links.prev)
		io_stream_abort(silent->stream, ERR_BUSY);
}

static void accept_admin(void *arg, struct io_loop *loop,
			 struct io_accepted *accepted)
{
	struct admin *admin = arg;
	struct admin_link *link;

	if (admin->stopped) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	link->admin = admin;
	admin_audit_init(&link->client, admin->node, ++admin->accepted,
			 io_accepted_peer(accepted));
	list_append(&admin->links, &link->link);
	link->stream =
		io_stream_accept(loop, accepted, NULL, &stream_ops, link);
	enforce_limit(admin);
}

/* ---- life ---- */

enum err admin_open(struct node *node, struct buf *why)
{
	struct io_listener_config config = {
		.fd = -1,
		.mode = 0600,
		.limit = ADMIN_CONNECTIONS_MAX + ADMIN_IN_TRANSIT,
		.accept = accept_admin,
	};
	struct admin *admin = mem_zalloc(1, sizeof(*admin));
	enum err err = io_place_parse(slice_str(node->settings->admin_socket),
				      &config.place);

	admin->node = node;
	list_init(&admin->links);
	config.arg = admin;
	if (err)
		buf_printf(why, "admin socket \"%s\": %s",
			   node->settings->admin_socket, err_text(err));
	else
		err = io_listener_open(node->main, &node->main, 1, &config, why,
				       &admin->listener);
	if (err) {
		mem_free(admin);
		return err;
	}
	node->server->admin = admin;
	return ERR_NONE;
}

void admin_stop(struct admin *admin)
{
	if (admin->stopped)
		return;
	admin->stopped = true;
	io_listener_close(admin->listener);
	LIST_FOREACH_SAFE (&admin->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (link->call && link->call->stop)
			link->call->stop(link->call);
		else if (!link->stream)
			continue;
		else if (!link->call)
			io_stream_close(link->stream);
		else if (link->raw)
			io_stream_abort(link->stream, ERR_UNAVAILABLE);
	}
}

bool admin_drain(struct admin *admin)
{
	LIST_FOREACH (&admin->links, it) {
		struct admin_link *link =
			LIST_ENTRY(it, struct admin_link, link);

		if (link->stream)
			io_stream_abort(link->stream, ERR_UNAVAILABLE);
	}
	return list_empty(&admin->links);
}

void admin_close(struct admin **adminp)
{
	struct admin *admin = *adminp;

	*adminp = NULL;
	MUST(list_empty(&admin->links));
	io_listener_free(&admin->listener);
	mem_free(admin);
}
