/*
 * Answers a POP3 session's requests with the mailbox operations, which find a
 * replica on any node and follow a user who is moved.
 *
 *   POP3_OPEN    OPEN -> ROWS, until all are read -> UIDLS_SWAP, for new twins;
 *                from the start if another writer came first
 *   POP3_READ    READ
 *   POP3_DELETE  EXPUNGE
 *   POP3_MARK    STORE, with pop3.mark_seen
 */
#include "server/pop3/pop3_link.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/migration_row.h"
#include "cluster/directory/owned/uidls.h"
#include "node/core/node.h"
#include "pop3/session.h"
#include "pop3/twins.h"
#include "server/conversation/driver.h"
#include "server/mailbox/imap_op.h"

/* Times that one login reads INBOX, if its UIDLs keep changing meanwhile. */
#define OPENS_MAX 8

struct pop3_link {
	struct dialog dialog;
	struct login login;
	struct mail_access access;
	struct mail_handle inbox;
	struct driver driver;
	struct pop3_request *request;
	void (*next)(struct pop3_link *link);
	struct pacer_step paced;

	struct imap_view *view; /* while the rows are read */
	uint64_t mailbox_id;
	uint32_t twins_part; /* its number among the parts of UIDLs */
	uint64_t parts_digest;
	unsigned opens;
	struct proposal proposal;

	struct arena arena; /* of one request to the operations */
	union {
		struct imap_ask head;
		struct imap_ask_open open;
		struct imap_ask_rows rows;
		struct imap_ask_read read;
		struct imap_ask_expunge expunge;
		struct imap_ask_store store;
		struct imap_ask_turn turn;
	} ask;
	struct imap_read_piece piece;
};

static struct pop3_link *link_of(struct mail_access *access)
{
	return container_of(access, struct pop3_link, access);
}

/* ---- operations ---- */

static void prepare(struct pop3_link *link, enum imap_ask_kind kind)
{
	arena_fini(&link->arena);
	memset(&link->ask, 0, sizeof(link->ask));
	link->ask.head.kind = kind;
	link->ask.head.arena = &link->arena;
}

static void start(struct pop3_link *link, void (*next)(struct pop3_link *link))
{
	link->next = next;
	imap_op_start(&link->inbox, &link->ask.head);
}

static void go_on(struct pacer_step *step)
{
	struct pop3_link *link = container_of(step, struct pop3_link, paced);

	link->next(link);
}

/* Users take turns, however fast one of them reads. */
static void op_answered(struct mail_handle *inbox,
			struct imap_ask *ask unused_arg)
{
	struct pop3_link *link = link_of(inbox->access);

	link->paced.run = go_on;
	pacer_run(&link->access.loop->pacer, &link->paced,
		  link->access.user.id);
}

/* The link may be gone after it. */
static void answer(struct pop3_link *link, enum err err)
{
	struct arena arena = link->arena;

	link->arena = (struct arena){ 0 };
	if (link->view)
		imap_view_unref(&link->view);
	link->request->err = err;
	driver_answer(&link->driver);
	arena_fini(&arena);
}

/* ---- POP3_OPEN ---- */

static void open_answered(struct pop3_link *link);

static void open_inbox(struct pop3_link *link)
{
	link->opens++;
	prepare(link, IMAP_ASK_OPEN);
	link->ask.open.name = SLICE_LIT("INBOX");
	start(link, open_answered);
}

/* The numbers that this login has chosen may belong to other messages now. */
static void open_again(struct pop3_link *link)
{
	if (link->opens >= OPENS_MAX ||
	    mail_access_is_deserted(&link->access)) {
		answer(link, ERR_UNAVAILABLE);
		return;
	}
	imap_view_unref(&link->view);
	mail_handle_unwatch(&link->inbox);
	pop3_maildrop_fini(link->request->maildrop);
	open_inbox(link);
}

/* A failure must not keep users from their mail, or from freeing space. */
static void twins_saved(struct proposal *proposal)
{
	struct pop3_link *link = proposal->owner;

	if (proposal->err == ERR_STALE) {
		proposal_fini(proposal);
		open_again(link);
		return;
	}
	if (proposal->err)
		LOG_WARN("pop3: cannot save the UIDLs of identical messages of "
			 "%.*s: %s; the next login tries again",
			 SLICE_FMT(buf_slice(&link->access.user.name)),
			 err_text(proposal->err));
	proposal_fini(proposal);
	answer(link, ERR_NONE);
}

static void save_twins(struct pop3_link *link)
{
	struct proposal *proposal = &link->proposal;
	struct node *node = link->access.loop->node;
	struct directory_uidls_swap swap = {
		.put.owner.name = buf_slice(&link->access.user.name),
		.put.owner.id = link->access.user.id,
		.put.number = link->twins_part,
		.digest = link->parts_digest,
		.inbox = link->mailbox_id,
		.uidvalidity = link->request->maildrop->uidvalidity,
	};
	struct buf part = { 0 };

	if (node_feature_level(node) < POP3_TWINS_LEVEL ||
	    !pop3_twins_write(link->request->maildrop, UIDLS_PART_MAX, &part)) {
		buf_fini(&part);
		answer(link, ERR_NONE);
		return;
	}
	swap.put.part = buf_slice(&part);
	proposal_init(proposal, link->access.loop->executor, link);
	proposal->kind = DIRECTORY_UIDLS_SWAP;
	proposal->version = DIRECTORY_COMMAND_VERSION;
	proposal->err = directory_uidls_swap_encode(&swap, &proposal->body);
	buf_fini(&part);
	if (proposal->err)
		twins_saved(proposal);
	else
		proposer_propose(node_proposer(node, 0), proposal, twins_saved);
}

static void rows_answered(struct pop3_link *link);

static void read_rows(struct pop3_link *link, uint32_t from)
{
	prepare(link, IMAP_ASK_ROWS);
	link->ask.rows.mailbox_id = link->mailbox_id;
	link->ask.rows.uids = &link->view->uids;
	link->ask.rows.from = from;
	link->ask.rows.want = IMAP_ROWS_FIXED;
	start(link, rows_answered);
}

static void rows_answered(struct pop3_link *link)
{
	const struct imap_ask_rows *rows = &link->ask.rows;

	for (size_t i = 0; !rows->ask.err && i < rows->count; i++) {
		const struct pop3_message message = {
			.body = rows->rows[i].body,
			.date_s = rows->rows[i].internal_date_s,
			.uid = rows->rows[i].uid,
			.size = (uint32_t)rows->rows[i].size,
		};

		pop3_maildrop_add(link->request->maildrop, &message);
	}
	if (rows->ask.err || mail_access_is_deserted(&link->access))
		answer(link, ERR_UNAVAILABLE);
	else if (rows->next != 0)
		read_rows(link, rows->next);
	else
		save_twins(link);
}

/*
 * Did a restore renew the UIDVALIDITY of INBOX and leave the UIDLs behind? Only
 * restores and imports start MODSEQs at the time, and imports adopt a value.
 */
static bool was_renewed(const struct pop3_link *link, struct store_txn *txn,
			const struct uidl_map *map)
{
	return map->carried_s > 0 &&
	       link->view->modseq >= (uint64_t)map->carried_s &&
	       !directory_uidvalidity_is_adopted(txn,
						 link->ask.open.uidvalidity);
}

/* With other UIDLs than before, clients would download all mail again. */
static enum err read_carried(struct pop3_link *link, struct uidl_map *map)
{
	struct store_env *env =
		replica_env(node_directory(link->access.loop->node));
	enum err err = ERR_NONE;
	struct store_txn *txn;
	struct slice part;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	link->twins_part = 0;
	link->parts_digest = uidls_digest(txn, link->access.user.id);
	for (uint32_t i = 0;
	     !err && uidls_find(txn, link->access.user.id, i, &part); i++) {
		bool twins = uidls_part_is_twins(part);

		err = twins ? pop3_twins_read(link->request->maildrop, part)
			    : uidl_map_add(map, part);
		link->twins_part = twins ? i : i + 1;
	}
	map->renewed = was_renewed(link, txn, map);
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	return err;
}

/*
 * A replica that may be stale is refused: a client forgets the UIDLs that it
 * does not see, and downloads those messages again later.
 */
static void open_answered(struct pop3_link *link)
{
	struct pop3_maildrop *maildrop = link->request->maildrop;
	const struct imap_ask_open *open = &link->ask.open;
	enum err err = open->ask.err;

	link->view = open->view;
	link->mailbox_id = open->mailbox_id;
	maildrop->uidvalidity = open->uidvalidity;
	if (!err && open->degraded)
		err = ERR_UNAVAILABLE;
	if (!err)
		err = read_carried(link, &maildrop->carried);
	if (!err)
		err = pop3_maildrop_reserve(maildrop,
					    uidset_size(&link->view->uids));
	if (err || maildrop->room == 0)
		answer(link, err);
	else
		read_rows(link, 1);
}

/* ---- POP3_READ, POP3_DELETE, POP3_MARK ---- */

static void read_answered(struct pop3_link *link)
{
	link->request->bytes = link->piece.octets;
	answer(link, link->ask.head.err ? link->ask.head.err : link->piece.err);
}

static void expunge_answered(struct pop3_link *link)
{
	enum err err = link->ask.head.err;

	answer(link, err == ERR_GONE ? ERR_NONE : err);
}

static void denied(struct pop3_link *link)
{
	answer(link, ERR_DENIED);
}

static void delete_messages(struct pop3_link *link)
{
	const uint32_t needed = IMAP_RIGHT_DELETE_MESSAGE | IMAP_RIGHT_EXPUNGE;
	uint32_t rights;

	if (!mail_handle_rights(&link->inbox, &rights) ||
	    (!link->inbox.gone && (rights & needed) != needed)) {
		prepare(link, IMAP_ASK_TURN);
		start(link, denied);
		return;
	}
	prepare(link, IMAP_ASK_EXPUNGE);
	link->ask.expunge.mailbox_id = link->mailbox_id;
	link->ask.expunge.uids = link->request->uids;
	link->ask.expunge.unflagged = true;
	start(link, expunge_answered);
}

static void store_answered(struct pop3_link *link)
{
	uidset_fini(&link->ask.store.modified);
	uidset_fini(&link->ask.store.expunged);
	answer(link, link->ask.head.err);
}

static void mark_messages(struct pop3_link *link)
{
	uint32_t rights;

	if (!link->access.loop->node->settings->pop3_mark_seen ||
	    !mail_handle_rights(&link->inbox, &rights) ||
	    !(rights & IMAP_RIGHT_SEEN)) {
		prepare(link, IMAP_ASK_TURN);
		start(link, denied);
		return;
	}
	prepare(link, IMAP_ASK_STORE);
	link->ask.store.mailbox_id = link->mailbox_id;
	link->ask.store.uids = link->request->uids;
	link->ask.store.op = IMAP_STORE_ADD;
	link->ask.store.flags = IMAP_FLAG_SEEN;
	link->ask.store.implied = true;
	start(link, store_answered);
}

static void port_ask(struct conversation_port *port, void *request)
{
	struct pop3_link *link =
		container_of(port, struct pop3_link, driver.port);

	link->request = request;
	switch (link->request->kind) {
	case POP3_OPEN:
		open_inbox(link);
		break;
	case POP3_READ:
		prepare(link, IMAP_ASK_READ);
		link->piece = (struct imap_read_piece){
			.body = link->request->message->body,
			.offset = link->request->offset,
			.len = link->request->len,
		};
		link->ask.read.pieces = &link->piece;
		link->ask.read.count = 1;
		start(link, read_answered);
		break;
	case POP3_DELETE:
		delete_messages(link);
		break;
	case POP3_MARK:
		mark_messages(link);
		break;
	}
}

/* ---- the connection ---- */

static void logged_in(struct driver *driver, const struct login_user *user)
{
	mail_access_set_user(
		&container_of(driver, struct pop3_link, driver)->access, user);
}

static void core_up(struct dialog *dialog, uint64_t now_ms)
{
	struct driver *driver =
		&container_of(dialog, struct pop3_link, dialog)->driver;
	struct driver_start with;

	if (driver_up(driver, SETTINGS_SASL_POP3, now_ms, &with))
		dialog->session = pop3_session_new(&driver->port, &with.config,
						   &with.transport, now_ms);
}

static void core_ended(struct dialog *dialog)
{
	struct pop3_link *link = container_of(dialog, struct pop3_link, dialog);

	login_fini(&link->login);
	mail_handle_close(&link->inbox);
}

static void on_closed(struct mail_handle *inbox)
{
	struct pop3_link *link = link_of(inbox->access);

	mail_access_logout(&link->access);
	server_link_leave(&link->dialog.head);
	mem_free(link);
}

static bool is_deserted(struct mail_access *access)
{
	return !link_of(access)->dialog.head.stream;
}

static void on_expects(struct mail_access *access, bool anew)
{
	if (anew)
		dialog_expects(&link_of(access)->dialog);
}

static const struct mail_hooks hooks = {
	.answered = op_answered,
	.closed = on_closed,
	.is_deserted = is_deserted,
	.expects = on_expects,
};

static const struct dialog_core core = {
	.protocol = "pop3",
	.up = core_up,
	.ended = core_ended,
	DRIVER_CORE,
};

static void accept_client(struct server_loop *loop,
			  struct io_accepted *accepted, struct io_tls *tls)
{
	struct pop3_link *link;

	if (loop->stop) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	mail_access_init(&link->access, loop, &hooks);
	mail_handle_init(&link->inbox, &link->access);
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	link->login.protocol = BACKEND_POP3;
	driver_init(&link->driver, &link->dialog, &link->login);
	link->driver.port.ask = port_ask;
	link->driver.logged_in = logged_in;
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}

void pop3_accept(void *arg, struct io_loop *loop, struct io_accepted *accepted)
{
	accept_client(server_loop_of(arg, loop), accepted, NULL);
}

void pop3_accept_tls(void *arg, struct io_loop *loop,
		     struct io_accepted *accepted)
{
	const struct server *server = arg;

	accept_client(server_loop_of(server, loop), accepted, server->tls);
}
