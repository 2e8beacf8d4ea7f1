/*
 * Answers a POP3 session's requests with the mailbox operations, which find a
 * replica on any node and follow a user who is moved.
 */
#include "server/protocols/pop3/pop3_link.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/accounts/uidls.h"
#include "mail/structure.h"
#include "node/core/node.h"
#include "node/objects/object_heads.h"
#include "pop3/session.h"
#include "pop3/twins.h"
#include "server/protocols/conversation/driver.h"
#include "server/mail/mailbox/imap_op.h"

/* Times that one login reads INBOX, if its UIDLs keep changing meanwhile. */
#define OPENS_MAX 8

struct pop3_link {
	struct dialog dialog;
	struct login login;
	struct mail_access access;
	struct mail_handle inbox;
	struct driver driver;
	struct pop3_request *request;
	struct flow flow;
	struct pacer_step paced;

	struct imap_view *view; /* while the rows are read */
	uint64_t mailbox_id;
	uint32_t twins_part; /* its number among the parts of UIDLs */
	uint64_t parts_digest;
	unsigned opens;

	struct arena arena; /* of one request to the operations */
	union {
		struct imap_ask head;
		struct imap_ask_open open;
		struct imap_ask_rows rows;
		struct imap_ask_read read;
		struct imap_ask_expunge expunge;
		struct imap_ask_store store;
	} ask;
	struct imap_read_piece piece;
	struct uidset one_uid;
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

static struct flow_next run(struct pop3_link *link, unsigned next)
{
	imap_op_start(&link->inbox, &link->ask.head);
	return flow_wait(next);
}

static void go_on(struct pacer_step *step)
{
	struct pop3_link *link = container_of(step, struct pop3_link, paced);

	flow_resume(&link->flow, link->ask.head.err);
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
static void answer(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct arena arena = link->arena;

	link->arena = (struct arena){ 0 };
	if (link->view)
		imap_view_unref(&link->view);
	link->request->err = flow->err;
	driver_answer(&link->driver);
	arena_fini(&arena);
}

/* ---- POP3_OPEN ---- */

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
static enum err read_carried(struct flow *flow, struct store_txn *txn)
{
	struct pop3_link *link = flow->owner;
	struct uidl_map *map = &link->request->maildrop->carried;
	enum err err = ERR_NONE;
	struct slice part;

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
	return err;
}

static void prepare_rows(struct pop3_link *link, uint32_t from)
{
	prepare(link, IMAP_ASK_ROWS);
	link->ask.rows.mailbox_id = link->mailbox_id;
	link->ask.rows.uids = &link->view->uids;
	link->ask.rows.from = from;
	link->ask.rows.want = IMAP_ROWS_FIXED;
}

enum {
	OPEN,
	LOAD,
	ADD,
	SAVE,
	CHECK,
	RESTART,
};

static struct flow_next open_inbox(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	link->opens++;
	prepare(link, IMAP_ASK_OPEN);
	link->ask.open.name = SLICE_LIT("INBOX");
	return run(link, LOAD);
}

/*
 * A replica that may be stale is refused: a client forgets the UIDLs that it
 * does not see, and downloads those messages again later.
 */
static struct flow_next load(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct pop3_maildrop *maildrop = link->request->maildrop;
	const struct imap_ask_open *open = &link->ask.open;
	enum err err;

	link->view = open->view;
	link->mailbox_id = open->mailbox_id;
	maildrop->uidvalidity = open->uidvalidity;
	err = open->degraded ? ERR_UNAVAILABLE
			     : flow_read(flow, 0, read_carried);
	if (!err)
		err = pop3_maildrop_reserve(maildrop,
					    uidset_size(&link->view->uids));
	if (err || maildrop->room == 0)
		return flow_end(flow, err);
	prepare_rows(link, 1);
	return run(link, ADD);
}

static struct flow_next add_rows(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct pop3_maildrop *maildrop = link->request->maildrop;
	const struct imap_ask_rows *rows = &link->ask.rows;

	if (flow->err || mail_access_is_deserted(&link->access))
		return flow_end(flow, ERR_UNAVAILABLE);
	for (size_t i = 0; i < rows->count; i++) {
		const struct pop3_message message = {
			.body = rows->rows[i].body,
			.date_s = rows->rows[i].internal_date_s,
			.uid = rows->rows[i].uid,
			.size = (uint32_t)rows->rows[i].size,
		};

		pop3_maildrop_add(maildrop, &message);
	}
	if (rows->next == 0)
		return flow_go(flow, SAVE);
	prepare_rows(link, rows->next);
	return run(link, ADD);
}

static struct flow_next save_twins(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct pop3_maildrop *maildrop = link->request->maildrop;
	struct directory_uidls_swap swap = {
		.put.owner.name = buf_slice(&link->access.user.name),
		.put.owner.id = link->access.user.id,
		.put.number = link->twins_part,
		.digest = link->parts_digest,
		.inbox = link->mailbox_id,
		.uidvalidity = maildrop->uidvalidity,
	};
	struct buf part = { 0 };
	enum err err;

	if (!pop3_twins_write(maildrop, UIDLS_PART_MAX, &part)) {
		buf_fini(&part);
		return flow_end(flow, ERR_NONE);
	}
	swap.put.part = buf_slice(&part);
	err = directory_uidls_swap_encode(&swap, flow_command(flow));
	buf_fini(&part);
	return flow_propose(flow, 0, DIRECTORY_UIDLS_SWAP, err, CHECK);
}

/* A failure must not keep users from their mail, or from freeing space. */
static struct flow_next check_saved(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	if (flow->err == ERR_STALE)
		return flow_go(flow, RESTART);
	if (flow->err)
		LOG_WARN("pop3: cannot save the UIDLs of identical messages of "
			 "%.*s: %s; the next login tries again",
			 SLICE_FMT(buf_slice(&link->access.user.name)),
			 err_text(flow->err));
	return flow_end(flow, ERR_NONE);
}

/* The numbers that this login has chosen may belong to other messages now. */
static struct flow_next restart(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct pop3_maildrop *maildrop = link->request->maildrop;

	if (link->opens >= OPENS_MAX || mail_access_is_deserted(&link->access))
		return flow_end(flow, ERR_UNAVAILABLE);
	imap_view_unref(&link->view);
	mail_handle_unwatch(&link->inbox);
	pop3_maildrop_fini(maildrop);
	return flow_go(flow, OPEN);
}

static const struct flow_step open_steps[] = {
	[OPEN] = { "open INBOX", open_inbox, THEN(LOAD) },
	[LOAD] = { "read the UIDLs", load, THEN(ADD) },
	[ADD] = { "list the messages", add_rows, THEN(ADD, SAVE),
		  TAKES_ERRORS },
	[SAVE] = { "save the UIDLs of identical messages", save_twins,
		   THEN(CHECK) },
	[CHECK] = { "check the result", check_saved, THEN(RESTART),
		    TAKES_ERRORS },
	[RESTART] = { "start again", restart, THEN(OPEN) },
};

static const struct flow_table open_table =
	FLOW_TABLE("a POP3 login", open_steps);

/* ---- POP3_READ, POP3_DELETE, POP3_MARK ---- */

enum {
	DISPATCH,
	FIND_HEADER,
	FIT_HEADER,
	READ,
	SEND,
	DELETE,
	DELETED,
	MARK,
	MARKED,
};

static struct flow_next dispatch(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	switch (link->request->kind) {
	case POP3_OPEN:
		return flow_call(flow, &open_table, FLOW_DONE);
	case POP3_READ:
		return flow_go(flow, FIND_HEADER);
	case POP3_DELETE:
		return flow_go(flow, DELETE);
	case POP3_MARK:
		break;
	}
	return flow_go(flow, MARK);
}

/* One byte more than the header would have to come from the object store. */
static struct flow_next find_header(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	const uint32_t uid = link->request->message->uid;

	if (!link->request->header_only || !object_heads_may_exist(flow->node))
		return flow_go(flow, READ);
	uidset_add(&link->one_uid, uid, uid);
	prepare(link, IMAP_ASK_ROWS);
	link->ask.rows.mailbox_id = link->mailbox_id;
	link->ask.rows.uids = &link->one_uid;
	link->ask.rows.from = uid;
	link->ask.rows.want = IMAP_ROWS_FIXED | IMAP_ROWS_STRUCTURE;
	return run(link, FIT_HEADER);
}

static struct flow_next fit_header(struct flow *flow)
{
	struct pop3_link *link = flow->owner;
	struct pop3_request *request = link->request;
	const struct mime_part *root;

	uidset_fini(&link->one_uid);
	if (!flow->err && link->ask.rows.count == 1 &&
	    !mail_structure_decode(link->ask.rows.rows[0].structure,
				   &link->arena, &root) &&
	    root->body_begin > request->offset &&
	    root->body_begin - request->offset < request->len)
		request->len = (uint32_t)(root->body_begin - request->offset);
	return flow_go(flow, READ);
}

static struct flow_next read_message(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	prepare(link, IMAP_ASK_READ);
	link->piece = (struct imap_read_piece){
		.body = link->request->message->body,
		.offset = link->request->offset,
		.len = link->request->len,
	};
	link->ask.read.pieces = &link->piece;
	link->ask.read.count = 1;
	return run(link, SEND);
}

static struct flow_next pass_bytes(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	link->request->bytes = link->piece.octets;
	return flow_end(flow, link->piece.err);
}

/* POP3 changes nothing while the directory cannot be read. */
static struct flow_next delete_messages(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	if (!mail_handle_review(&link->inbox))
		return flow_end(flow, ERR_DENIED);
	prepare(link, IMAP_ASK_EXPUNGE);
	link->ask.expunge.mailbox_id = link->mailbox_id;
	link->ask.expunge.uids = link->request->uids;
	link->ask.expunge.unflagged = true;
	return run(link, DELETED);
}

static struct flow_next deleted(struct flow *flow)
{
	return flow_end(flow, flow->err == ERR_GONE ? ERR_NONE : flow->err);
}

static struct flow_next mark_messages(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	if (!flow->node->settings->pop3_mark_seen ||
	    !mail_handle_review(&link->inbox))
		return flow_end(flow, ERR_DENIED);
	prepare(link, IMAP_ASK_STORE);
	link->ask.store.mailbox_id = link->mailbox_id;
	link->ask.store.uids = link->request->uids;
	link->ask.store.op = IMAP_STORE_ADD;
	link->ask.store.flags = IMAP_FLAG_SEEN;
	link->ask.store.implied = true;
	return run(link, MARKED);
}

static struct flow_next marked(struct flow *flow)
{
	struct pop3_link *link = flow->owner;

	uidset_fini(&link->ask.store.modified);
	uidset_fini(&link->ask.store.expunged);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[DISPATCH] = { "choose the operation", dispatch,
		       THEN(FIND_HEADER, DELETE, MARK) },
	[FIND_HEADER] = { "find the header", find_header,
			  THEN(FIT_HEADER, READ) },
	[FIT_HEADER] = { "ask only for that", fit_header, THEN(READ),
			 TAKES_ERRORS },
	[READ] = { "read a message", read_message, THEN(SEND) },
	[SEND] = { "pass its bytes on", pass_bytes, THEN_END },
	[DELETE] = { "delete messages", delete_messages, THEN(DELETED) },
	[DELETED] = { "report the deletion", deleted, THEN_END, TAKES_ERRORS },
	[MARK] = { "mark messages as seen", mark_messages, THEN(MARKED) },
	[MARKED] = { "report the marks", marked, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a POP3 command", steps);

static void port_ask(struct conversation_port *port, void *request)
{
	struct pop3_link *link =
		container_of(port, struct pop3_link, driver.port);

	link->request = request;
	flow_start(&link->flow, &table, answer);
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

void pop3_accept(struct server_loop *loop, struct io_accepted *accepted,
		 struct io_tls *tls)
{
	struct pop3_link *link = mem_zalloc(1, sizeof(*link));

	flow_init(&link->flow, loop->node, loop->io, link);
	mail_access_init(&link->access, loop, &hooks);
	link->access.client = &link->dialog.head.client;
	mail_handle_init(&link->inbox, &link->access);
	login_init(&link->login, &link->dialog.head, LOGIN_ROLE_USER);
	link->login.protocol = BACKEND_POP3;
	driver_init(&link->driver, &link->dialog, &link->login);
	link->driver.port.ask = port_ask;
	link->driver.logged_in = logged_in;
	dialog_accept(&link->dialog, &core, loop, accepted, tls);
}
