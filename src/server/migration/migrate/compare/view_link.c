/*
 * The connection that reads a view: dial -> one pass -> LOGOUT -> done.
 */
#include "server/migration/migrate/compare/view_link.h"

#include "base/fault.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/core/conn/server.h"
#include "server/migration/migrate/pull_impl.h"

#define SILENCE_MS TUNED(migrate_silence_ms, (uint64_t)5 * 60 * 1000)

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
			buf_clear(name);
			buf_add_slice(name, buf_slice(&other));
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

/* The first outcome counts. */
static void end(struct view_link *link, enum err err, const char *why)
{
	if (link->ended)
		return;
	link->ended = true;
	link->err = err;
	buf_add_str(&link->why, why);
}

static void finish(struct task *task)
{
	struct view_link *link = container_of(task, struct view_link, task);
	struct buf why = link->why;

	link->why = (struct buf){ 0 };
	if (link->late && link->pull) {
		link->watches_top = pull_watches_top(link->pull);
		link->view->dovecot = pull_is_dovecot(link->pull);
	}
	pull_free(&link->pull);
	link->done(link, link->err, buf_cstr(&why));
	buf_fini(&why);
}

static void finish_later(struct view_link *link)
{
	task_post(io_loop_executor(link->node->main), &link->task, finish);
}

static void pass_done(struct pull_port *port, const char *error)
{
	struct view_link *link = container_of(port, struct view_link, port);

	if (link->surveys && !error)
		link->surveyed = true;
	else
		end(link, error ? ERR_CANNOT : ERR_NONE, error ? error : "");
}

/* A survey needs only to know whether the mailbox exists. */
static bool is_known(struct pull_port *port, struct slice name,
		     struct buf *acl unused_arg)
{
	struct view_link *link = container_of(port, struct view_link, port);
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(link->node, 0, &txn))
		return true;
	found = directory_mailbox_find(txn, name, &mailbox);
	store_end(&txn);
	return found;
}

static void send_output(struct view_link *link)
{
	if (link->ended) {
		io_stream_write(link->stream, SLICE_LIT("M0 LOGOUT\r\n"));
		io_stream_close(link->stream);
	} else if (pull_output(link->pull)->len > 0) {
		io_stream_write_buf(link->stream, pull_output(link->pull));
	}
}

static size_t take_input(struct io_stream *stream, struct slice in)
{
	struct view_link *link = io_stream_owner(stream);

	if (!link->ended) {
		(void)pull_feed(link->pull, in);
		if (link->surveys && link->surveyed) {
			link->surveys = false;
			old_view_read(link->view, link->pull);
		}
		send_output(link);
	}
	return in.len;
}

static void stream_idle(struct io_stream *stream)
{
	io_stream_abort(stream, ERR_TIMEOUT);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct view_link *link = io_stream_owner(stream);

	link->stream = NULL;
	end(link, ERR_UNAVAILABLE, err_text(err ? err : ERR_CLOSED));
	finish_later(link);
}

static void dialed(void *owner, const struct imap_dial_result *result)
{
	struct view_link *link = owner;
	struct pull_config config = {
		.top = link->top,
		.user = link->view->source.user,
		.cyrus = link->located,
		.exclude = link->exclude,
		.dry_run = true,
		.only_surveys = !link->late,
		.late = link->late,
		.marks = link->marks,
		.login = link->login,
		.all_domains = link->all_domains,
		.respell = view_respell,
		.respell_arg = link->node,
	};

	link->dial = NULL;
	link->credentials_refused = result->err == ERR_AUTH;
	if (result->err) {
		end(link,
		    imap_dial_was_refused(result) ? ERR_AUTH : result->err,
		    imap_dial_reason(result));
		finish_later(link);
		return;
	}
	link->stream = result->stream;
	io_stream_set_idle(link->stream, (uint32_t)SILENCE_MS);
	user_names_view(link->node->settings, config.user, &config.view);
	link->port.pass_done = pass_done;
	link->port.known_acl = is_known;
	link->pull = pull_new(&config, &link->port);
	pull_connected(link->pull, result->capabilities);
	if (link->surveys || link->late)
		pull_begin_pass(link->pull);
	else
		old_view_read(link->view, link->pull);
	send_output(link);
}

void view_link_start(struct view_link *link, struct imap_dial_options login)
{
	static const struct io_stream_ops ops = {
		.input = take_input,
		.idle = stream_idle,
		.closed = stream_closed,
	};

	login.cluster = link->node->identity.cluster;
	login.proofs = link->node->server->proofs;
	login.done = dialed;
	login.ops = &ops;
	login.owner = link;
	link->ended = false;
	link->dial = imap_dial_start(link->node->main, &login);
}

void view_link_stop(struct view_link *link)
{
	if (link->stream) {
		io_stream_abort(link->stream, ERR_CANCELLED);
	} else if (link->dial) {
		imap_dial_cancel(&link->dial);
		end(link, ERR_CANCELLED, err_text(ERR_CANCELLED));
		finish_later(link);
	}
}
