/*
 * Answers a ManageSieve session's requests from the directory.
 *
 *   check the names -> compile, on a worker -> read index -> read, or propose
 */
#include "server/managesieve/managesieve_link.h"

#include "base/mem.h"
#include "cluster/directory/owned/scripts.h"
#include "io/pool.h"
#include "managesieve/session.h"
#include "node/core/node.h"
#include "server/conversation/driver.h"
#include "server/login/client_login.h"
#include "server/managesieve/script_check.h"
#include "sieve/sieve.h"

struct link {
	struct dialog dialog;
	struct login login;
	struct driver driver;
	struct managesieve_facts facts;
	struct managesieve_request *request;
	struct task task;
	struct read_index read;
	struct proposal proposal;
};

static struct server_loop *loop_of(const struct link *link)
{
	return link->dialog.head.loop;
}

static struct script_owner owner_of(const struct link *link)
{
	const struct client *client = &link->dialog.head.client;

	return (struct script_owner){ buf_slice(&client->user),
				      client->user_id };
}

/* The link may be gone after it. */
static void answer(struct link *link, enum err err)
{
	link->request->err = err;
	if (!link->request->why)
		link->request->why = script_refusal(err);
	driver_answer(&link->driver);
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

static enum err read_scripts(struct link *link)
{
	struct store_env *env =
		replica_env(node_directory(loop_of(link)->node));
	struct managesieve_request *request = link->request;
	uint64_t user_id = owner_of(link).id;
	enum err err = ERR_NONE;
	struct store_txn *txn;
	struct script script;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	if (request->kind == MANAGESIEVE_LIST)
		list_scripts(request, txn, user_id);
	else if (request->kind == MANAGESIEVE_SPACE)
		err = script_check_space(txn, user_id, request->name,
					 request->size);
	else if (script_find(txn, user_id, request->name, &script))
		request->text = arena_slice(request->arena, script.text);
	else
		err = ERR_NOTFOUND;
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	return err;
}

/* ---- writing ---- */

#define ENCODE(NAME, name, ...)                                             \
	(link->proposal.kind = DIRECTORY_##NAME,                            \
	 directory_##name##_encode(                                         \
		 &(struct directory_##name){ owner_of(link), __VA_ARGS__ }, \
		 &link->proposal.body))

/* ERR_END: the request only reads. */
static enum err encode(struct link *link)
{
	const struct managesieve_request *request = link->request;

	switch (request->kind) {
	case MANAGESIEVE_PUT:
		return ENCODE(SCRIPT_PUT, script_put, request->name,
			      request->text, false);
	case MANAGESIEVE_DELETE:
		return ENCODE(SCRIPT_DELETE, script_delete, request->name);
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

static void proposed(struct proposal *proposal)
{
	struct link *link = proposal->owner;
	enum err err = proposal->err;

	proposal_fini(proposal);
	answer(link, err);
}

/* The read index also spares a writer the wait for a missing majority. */
static void directory_is_current(struct read_index *read)
{
	struct link *link = read->owner;
	struct proposal *proposal = &link->proposal;
	struct node *node = loop_of(link)->node;

	proposal_init(proposal, loop_of(link)->executor, link);
	proposal->version = DIRECTORY_COMMAND_VERSION;
	proposal->err = read->err ? ERR_UNAVAILABLE : encode(link);
	if (!proposal->err &&
	    node_feature_level(node) < DIRECTORY_LEVEL_SCRIPTS)
		proposal->err = ERR_VERSION;
	if (!proposal->err) {
		dialog_expects(&link->dialog);
		replica_propose(node_directory(node), proposal, proposed);
		return;
	}
	if (proposal->err == ERR_END)
		proposal->err = read_scripts(link);
	proposed(proposal);
}

/* ---- checking ---- */

static void checked(struct task *task)
{
	struct link *link = container_of(task, struct link, task);

	if (link->request->err || link->request->kind == MANAGESIEVE_CHECK) {
		answer(link, link->request->err);
		return;
	}
	link->read = (struct read_index){ .home = loop_of(link)->executor,
					  .owner = link };
	replica_read_index(node_directory(loop_of(link)->node), &link->read,
			   directory_is_current);
}

static void compile(struct task *task)
{
	struct link *link = container_of(task, struct link, task);
	struct managesieve_request *request = link->request;

	request->why = script_fault(loop_of(link)->node, request->text,
				    request->arena);
	if (request->why)
		request->err = ERR_SYNTAX;
	task_post(loop_of(link)->executor, task, checked);
}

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

static void port_ask(struct conversation_port *port, void *asked)
{
	struct link *link = container_of(port, struct link, driver.port);
	struct managesieve_request *request = asked;
	bool has_script = request->kind == MANAGESIEVE_PUT ||
			  request->kind == MANAGESIEVE_CHECK;

	link->request = request;
	if (!names_are_valid(request))
		request->err = ERR_INVALID;
	else if (request->text.len > SCRIPT_SIZE_MAX)
		request->err = ERR_TOO_BIG;
	if (has_script && !request->err)
		io_pool_post_bulk(loop_of(link)->node->pool, owner_of(link).id,
				  &link->task, compile);
	else
		task_post(loop_of(link)->executor, &link->task, checked);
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

void managesieve_accept(void *arg, struct io_loop *io,
			struct io_accepted *accepted)
{
	struct server_loop *loop = server_loop_of(arg, io);
	struct link *link;

	if (loop->stop) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	link->login.protocol = BACKEND_SIEVE;
	driver_init(&link->driver, &link->dialog, &link->login);
	link->driver.port.ask = port_ask;
	link->facts.owner = &link->dialog.head.client.user;
	link->facts.redirects_max = loop->node->settings->sieve.max_redirects;
	link->facts.recent =
		node_feature_level(loop->node) >= SIEVE_RECENT_LEVEL;
	dialog_accept(&link->dialog, &core, loop, accepted, NULL);
}
