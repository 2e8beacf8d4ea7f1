/*
 * Answers a ManageSieve session's requests from the directory.
 */
#include "server/protocols/managesieve/managesieve_link.h"

#include "base/mem.h"
#include "cluster/directory/accounts/scripts.h"
#include "managesieve/session.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "node/flow/flow_directory.h"
#include "server/protocols/conversation/driver.h"
#include "server/accounts/login/client_login.h"
#include "server/protocols/managesieve/script_check.h"
#include "sieve/sieve.h"

struct link {
	struct dialog dialog;
	struct login login;
	struct driver driver;
	struct managesieve_facts facts;
	struct managesieve_request *request;
};

static struct script_owner owner_of(const struct link *link)
{
	const struct client *client = &link->dialog.head.client;

	return (struct script_owner){ buf_slice(&client->user),
				      client->user_id };
}

/* ---- reading ---- */

static void list_scripts(struct managesieve_request *request,
			 struct store_txn *txn, uint64_t user_id)
{
	struct directory_walk walk;
	struct script script;

	request->scripts = arena_zalloc(request->arena, SCRIPTS_COUNT_MAX,
					sizeof(*request->scripts));
	script_walk(&walk, txn, user_id);
	while (request->count < SCRIPTS_COUNT_MAX &&
	       script_next(&walk, &script))
		request->scripts[request->count++] =
			(struct managesieve_listed){ arena_slice(request->arena,
								 script.name),
						     script.active };
	directory_walk_end(&walk);
}

static enum err read_scripts(struct flow *flow, struct store_txn *txn)
{
	struct link *link = flow->owner;
	struct managesieve_request *request = link->request;
	uint64_t user_id = owner_of(link).id;
	struct script script;

	if (request->kind == MANAGESIEVE_SPACE)
		return script_check_space(txn, user_id, request->name,
					  request->size);
	if (request->kind == MANAGESIEVE_LIST)
		list_scripts(request, txn, user_id);
	else if (script_find(txn, user_id, request->name, &script))
		request->text = arena_slice(request->arena, script.text);
	else
		return ERR_NOTFOUND;
	return ERR_NONE;
}

/* ---- writing ---- */

#define ENCODE(NAME, name, ...)                                             \
	(*kind_r = DIRECTORY_##NAME,                                        \
	 directory_##name##_encode(                                         \
		 &(struct directory_##name){ owner_of(link), __VA_ARGS__ }, \
		 out))

/* ERR_END: the request only reads. */
static enum err encode(struct link *link, uint16_t *kind_r, struct buf *out)
{
	const struct managesieve_request *request = link->request;

	switch (request->kind) {
	case MANAGESIEVE_PUT:
		return ENCODE(SCRIPT_PUT, script_put, request->name,
			      .text = request->text);
	case MANAGESIEVE_DELETE:
		return ENCODE(SCRIPT_DELETE, script_delete,
			      .name = request->name);
	case MANAGESIEVE_RENAME:
		return ENCODE(SCRIPT_RENAME, script_rename, request->name,
			      request->text);
	case MANAGESIEVE_ACTIVATE:
		return ENCODE(SCRIPT_ACTIVATE, script_activate, request->name);
	case MANAGESIEVE_LIST:
	case MANAGESIEVE_GET:
	case MANAGESIEVE_CHECK:
	case MANAGESIEVE_SPACE:
		break;
	}
	return ERR_END;
}

/* ---- a request ---- */

enum {
	CHECK,
	REFRESH,
	EXECUTE
};

static bool names_are_valid(const struct managesieve_request *request)
{
	enum managesieve_request_kind kind = request->kind;

	if (kind == MANAGESIEVE_LIST || kind == MANAGESIEVE_CHECK ||
	    (kind == MANAGESIEVE_ACTIVATE && request->name.len == 0))
		return true;
	return !script_name_check(request->name) &&
	       (kind != MANAGESIEVE_RENAME ||
		!script_name_check(request->text));
}

static enum err compile(struct flow *flow)
{
	struct link *link = flow->owner;
	struct managesieve_request *request = link->request;

	request->why = script_fault(request->text, request->arena);
	return request->why ? ERR_SYNTAX : ERR_NONE;
}

static struct flow_next check(struct flow *flow)
{
	struct link *link = flow->owner;
	const struct managesieve_request *request = link->request;
	uint64_t user = owner_of(link).id;

	if (!names_are_valid(request))
		return flow_end(flow, ERR_INVALID);
	if (request->text.len > SCRIPT_SIZE_MAX)
		return flow_end(flow, ERR_TOO_BIG);
	if (request->kind == MANAGESIEVE_CHECK)
		return flow_on_worker(flow, user, compile, FLOW_DONE);
	if (request->kind == MANAGESIEVE_PUT)
		return flow_on_worker(flow, user, compile, REFRESH);
	return flow_go(flow, REFRESH);
}

static struct flow_next execute(struct flow *flow)
{
	struct link *link = flow->owner;
	uint16_t kind = 0;
	enum err err = encode(link, &kind, flow_command(flow));

	if (err == ERR_END)
		return flow_end(flow, flow_read(flow, 0, read_scripts));
	if (!err)
		dialog_expects(&link->dialog);
	return flow_propose(flow, 0, kind, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[CHECK] = { "check the script", check, THEN(REFRESH) },
	/* This also spares a writer the wait for a missing majority. */
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(EXECUTE) },
	[EXECUTE] = { "read or change the scripts", execute, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("ManageSieve", steps);

/* The link may be gone after it. */
static void answer(struct flow *flow)
{
	struct link *link = flow->owner;

	link->request->err = flow->err;
	if (!link->request->why)
		link->request->why = script_refusal(flow->err);
	mem_free(flow);
	driver_answer(&link->driver);
}

static void port_ask(struct conversation_port *port, void *request)
{
	struct link *link = container_of(port, struct link, driver.port);
	struct server_loop *loop = link->dialog.head.loop;
	struct flow *flow = mem_zalloc(1, sizeof(*flow));

	link->request = request;
	flow_init(flow, loop->node, loop->io, link);
	flow_start(flow, &table, answer);
}

/* ---- the connection ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct link *link = container_of(dialog, struct link, dialog);
	struct driver_start with;

	if (driver_up(&link->driver, SETTINGS_SASL_SIEVE, now_ms, &with))
		dialog->session = managesieve_session_new(
			&link->driver.port, &with.config, &with.transport,
			&link->facts, now_ms);
}

static void core_ended(struct dialog *dialog)
{
	struct link *link = container_of(dialog, struct link, dialog);

	login_fini(&link->login);
	server_link_leave(&dialog->head);
	mem_free(link);
}

static const struct dialog_core core = {
	.protocol = "sieve",
	.up = core_up,
	.ended = core_ended,
	DRIVER_CORE,
};

void managesieve_accept(struct server_loop *loop, struct io_accepted *accepted,
			struct io_tls *tls)
{
	struct link *link = mem_zalloc(1, sizeof(*link));

	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	link->login.protocol = BACKEND_SIEVE;
	driver_init(&link->driver, &link->dialog, &link->login);
	link->driver.port.ask = port_ask;
	link->facts.owner = &link->dialog.head.client.user;
	link->facts.redirects_max = loop->node->settings->sieve.max_redirects;
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}
