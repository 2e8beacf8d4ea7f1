/*
 * Reads a view with a pull core of its own (view_reader.h).
 */
#include "server/migration/migrate/compare/view_reader.h"

#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/pull_impl.h"

/* Dovecot's "Shared/example.org/jane" looks like a folder of a user
 * example.org. */
static void resolve_domain_first(struct store_txn *txn, struct buf *name)
{
	struct slice root = names_root(buf_slice(name));
	struct slice domain = names_leaf(root);
	struct slice rest = slice_from(buf_slice(name), root.len + 1);
	struct directory_user user;
	struct buf owner = { 0 };
	struct buf other = { 0 };

	if (rest.len > 0 && names_add_owner(root, &owner) &&
	    !directory_user_find(txn, buf_slice(&owner), &user)) {
		for (size_t i = 0; i < domain.len; i++)
			buf_add_octet(&other, domain.data[i] == '^'
						      ? '.'
						      : domain.data[i]);
		buf_printf(&other, "!user.%.*s", SLICE_FMT(rest));
		if (names_is_inbox_shadow(buf_slice(&other)))
			other.len = names_root(buf_slice(&other)).len;
		buf_clear(&owner);
		if (names_add_owner(buf_slice(&other), &owner) &&
		    directory_user_find(txn, buf_slice(&owner), &user)) {
			buf_set(name, buf_slice(&other));
		}
	}
	buf_fini(&owner);
	buf_fini(&other);
}

void view_respell(void *node, struct buf *name)
{
	const struct settings *settings = ((struct node *)node)->settings;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	directory_mailbox_resolve(txn, user_names_default_domain(settings),
				  name);
	resolve_domain_first(txn, name);
	store_end(&txn);
}

static void pass_done(struct pull_port *port, const char *error)
{
	old_server_end(&container_of(port, struct view_reader, port)->server,
		       error ? ERR_CANNOT : ERR_NONE, error);
}

bool view_knows_mailbox(struct node *node, struct slice name)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(node, 0, &txn))
		return true;
	found = directory_mailbox_find(txn, name, &mailbox);
	store_end(&txn);
	return found;
}

/* A survey needs only to know whether the mailbox exists. */
static bool is_known(struct pull_port *port, struct slice name,
		     struct buf *acl unused_arg)
{
	return view_knows_mailbox(
		container_of(port, struct view_reader, port)->flow.node, name);
}

/* ---- the steps ---- */

enum {
	LOG_IN,
	SURVEY,
	READ_VIEW,
	CLOSE
};

static struct flow_next log_in(struct flow *flow)
{
	struct view_reader *reader = flow->owner;

	return old_server_log_in(&reader->server, flow, reader->login, SURVEY);
}

static struct flow_next survey(struct flow *flow)
{
	struct view_reader *reader = flow->owner;
	struct pull_config config = reader->config;

	config.user = reader->view->source.user;
	config.dry_run = true;
	config.only_surveys = true;
	config.respell = view_respell;
	config.respell_arg = flow->node;
	user_names_view(flow->node->settings, config.user, &config.view);
	reader->port.pass_done = pass_done;
	reader->port.known_acl = is_known;
	reader->pull = pull_new(&config, &reader->port);
	pull_connected(reader->pull, buf_slice(&reader->server.capabilities));
	if (!reader->surveys)
		return flow_go(flow, READ_VIEW);
	pull_begin_pass(reader->pull);
	return old_server_run_pass(&reader->server, reader->pull, READ_VIEW);
}

static struct flow_next read_view(struct flow *flow)
{
	struct view_reader *reader = flow->owner;

	if (reader->server.err)
		return flow_check(flow, reader->server.err, CLOSE);
	old_view_read(reader->view, reader->pull);
	return old_server_run_pass(&reader->server, reader->pull, CLOSE);
}

static struct flow_next close_connection(struct flow *flow)
{
	struct view_reader *reader = flow->owner;

	return old_server_close(&reader->server, flow, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(SURVEY), WAITS_LONG },
	[SURVEY] = { "survey the folders", survey, THEN(READ_VIEW),
		     WAITS_LONG },
	[READ_VIEW] = { "read the view", read_view, THEN(CLOSE), TAKES_ERRORS,
			WAITS_LONG },
	[CLOSE] = { "log out", close_connection, THEN_END, TAKES_ERRORS,
		    WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("an old view", steps);

static void ended(struct flow *flow)
{
	struct view_reader *reader = flow->owner;

	pull_free(&reader->pull);
	flow_resume(reader->caller,
		    reader->server.refused ? ERR_AUTH : flow->err);
}

struct flow_next view_reader_await(struct view_reader *reader,
				   struct flow *caller,
				   struct imap_dial_options login,
				   unsigned next)
{
	reader->caller = caller;
	reader->login = login;
	flow_init(&reader->flow, caller->node, caller->loop, reader);
	flow_start(&reader->flow, &table, ended);
	return flow_wait(next);
}

void view_reader_fini(struct view_reader *reader)
{
	old_view_free(&reader->view);
	old_server_fini(&reader->server);
}
