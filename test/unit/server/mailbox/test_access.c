/*
 * The mailbox layer without a connection: one access with two handles, driven
 * from the test's thread.
 */
#include <criterion/criterion.h>

#include "../rig.h"
#include "imap/append/url.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/ops/op_append.h"

#define SMALL "Subject: small\r\n\r\nhay\r\n"
#define LARGE_SIZE 40000 /* too large to travel inside a command */

enum moves {
	NO_MOVES,
	MOVE_BEFORE_REQUESTS,
	MOVE_DURING_REQUESTS,
};

struct box {
	struct mail_handle handle;
	uint64_t id;
	struct imap_view *view;
	atomic_bool changed;
};

/* Criterion runs each test in a process of its own. */
static struct {
	struct rig *backend;
	struct rig *rig; /* the node of the access */
	enum moves moves;
	struct login_user john;
	struct mail_access access;
	struct box inbox;
	struct box work;
	struct arena arena;

	/* A call on the session loop */
	struct task task;
	atomic_bool done;
	struct box *box;
	struct imap_ask *ask;
	struct slice bytes;
	struct imap_upload *upload;
	enum err err;
} t;

/* ---- on the session loop ---- */

static void on_answered(struct mail_handle *handle, struct imap_ask *ask)
{
	struct box *box = container_of(handle, struct box, handle);

	if (ask->kind == IMAP_ASK_SYNC) {
		imap_view_unref(&box->view);
		box->view = container_of(ask, struct imap_ask_sync, ask)->now;
	}
	t.done = true;
}

static void on_changed(struct mail_handle *handle)
{
	container_of(handle, struct box, handle)->changed = true;
}

static void on_closed(struct mail_handle *handle unused_arg)
{
	t.done = true;
}

static const struct mail_hooks hooks = {
	.answered = on_answered,
	.changed = on_changed,
	.behind = on_changed,
	.closed = on_closed,
};

static void run_login(struct task *task unused_arg)
{
	mail_access_init(&t.access, t.rig->node->server->loops[0], &hooks);
	mail_access_set_user(&t.access, &t.john);
	mail_handle_init(&t.inbox.handle, &t.access);
	mail_handle_init(&t.work.handle, &t.access);
	t.done = true;
}

static void run_request(struct task *task unused_arg)
{
	imap_op_start(&t.box->handle, t.ask);
}

static void run_upload(struct task *task unused_arg)
{
	t.err = append_upload_begin(&t.box->handle, SLICE_NONE, t.box->id,
				    t.bytes.len, &t.upload);
	if (!t.err)
		append_upload_add(t.upload, t.bytes);
	t.done = true;
}

static void run_close(struct task *task unused_arg)
{
	imap_view_unref(&t.box->view);
	mail_handle_close(&t.box->handle);
}

/* ---- requests ---- */

static bool is_done(struct rig *rig unused_arg)
{
	return t.done;
}

static void call(struct box *box, task_run *run)
{
	t.box = box;
	t.done = false;
	task_post(t.rig->node->server->loops[0]->executor, &t.task, run);
	rig_await(t.rig, is_done);
}

static void move_john(bool waits)
{
	struct talk admin = talk_admin(t.backend);

	talk_say(&admin, arena_printf(&t.arena,
				      "{\"v\":1,\"cmd\":\"user.move\",\"args\":"
				      "{\"name\":\"john\",\"group\":\"%u\","
				      "\"wait\":\"%s\"}}\n",
				      t.john.group, waits ? "yes" : "no"));
	cr_assert(talk_until(&admin, "{\"v\":1,\"ok\":", "\"ok\":true"));
	talk_end(&admin);
}

static enum err try_request(struct box *box, enum imap_ask_kind kind,
			    struct imap_ask *ask)
{
	/* Two moves within one save would cancel each other out. */
	bool moves = t.moves != NO_MOVES && kind != IMAP_ASK_UPLOAD;

	if (moves) {
		t.john.group = 3 - t.john.group;
		move_john(t.moves == MOVE_BEFORE_REQUESTS);
	}
	ask->kind = kind;
	ask->arena = &t.arena;
	t.ask = ask;
	call(box, run_request);
	if (moves && t.moves == MOVE_DURING_REQUESTS)
		move_john(true);
	return ask->err;
}

static void request(struct box *box, enum imap_ask_kind kind,
		    struct imap_ask *ask)
{
	enum err err = try_request(box, kind, ask);

	cr_assert_eq(err, ERR_NONE, "request %d: %s", kind, err_text(err));
}

static uint64_t id_of(const char *name)
{
	struct store_txn *txn = rig_read(t.backend, 0);
	struct directory_mailbox mailbox;

	cr_assert(directory_mailbox_find(txn, slice_str(name), &mailbox));
	store_end(&txn);
	return mailbox.id;
}

static void open_by_id(struct box *box, uint64_t id)
{
	struct imap_ask_open open = { .ask.by_id = id };

	request(box, IMAP_ASK_OPEN, &open.ask);
	cr_assert_eq(open.mailbox_id, id);
	cr_assert_eq(box->handle.far, t.rig != t.backend);
	box->id = id;
	box->view = open.view;
}

static void expect_only(struct uidset *uids, uint32_t uid)
{
	cr_assert_eq(uidset_size(uids), 1);
	cr_assert_eq(uids->ranges[0].first, uid);
	uidset_fini(uids);
}

static void save(struct box *box, const char *text, uint32_t uid)
{
	struct imap_ask_upload finish = { .finish = true };
	struct imap_append_message message = { 0 };
	struct imap_ask_append append = { .ask.by_id = box->id,
					  .messages = &message,
					  .count = 1 };

	t.bytes = slice_str(text);
	call(box, run_upload);
	cr_assert_eq(t.err, ERR_NONE, "%s", err_text(t.err));
	finish.upload = message.upload = t.upload;
	request(box, IMAP_ASK_UPLOAD, &finish.ask);
	request(box, IMAP_ASK_APPEND, &append.ask);
	expect_only(&append.uids, uid);
}

static void flag_and_copy(uint32_t uid)
{
	struct uidset uids = { 0 };
	struct imap_ask_store store = { .mailbox_id = t.inbox.id,
					.uids = &uids,
					.op = IMAP_STORE_ADD,
					.flags = IMAP_FLAG_FLAGGED };
	struct imap_ask_copy copy = { .ask.by_id = t.work.id,
				      .mailbox_id = t.inbox.id,
				      .uids = &uids };

	uidset_add(&uids, uid, uid);
	request(&t.inbox, IMAP_ASK_STORE, &store.ask);
	cr_assert_eq(store.modseq_count, 1);
	uidset_fini(&store.modified);
	uidset_fini(&store.expunged);
	request(&t.inbox, IMAP_ASK_COPY, &copy.ask);
	expect_only(&copy.source, uid);
	expect_only(&copy.copies, 1);
	uidset_fini(&uids);
}

static void expect_found(struct box *box, const char *keys, uint32_t uid)
{
	struct imap_ask_search search = { .ask.by_id = box->id,
					  .text.keys = slice_str(keys) };

	request(box, IMAP_ASK_SEARCH_IN, &search.ask);
	expect_only(&search.matches, uid);
}

static void expect_messages(struct box *box, unsigned count)
{
	struct imap_ask_sync sync = { .view = box->view };

	request(box, IMAP_ASK_SYNC, &sync.ask);
	cr_assert_eq(uidset_size(&box->view->uids), count);
}

/* ---- the tests ---- */

static bool knows_groups(struct rig *rig)
{
	return node_proposer(rig->node, 1) && node_proposer(rig->node, 2);
}

static void begin(bool on_frontend, enum moves moves)
{
	struct directory_user john;
	struct store_txn *txn;

	t.backend = rig_new();
	rig_admin(t.backend, "{\"v\":1,\"cmd\":\"mailbox.create\",\"args\":"
			     "{\"name\":\"user.john.Work\"}}\n");
	t.rig = on_frontend ? rig_add_frontend(t.backend) : t.backend;
	rig_await(t.rig, knows_groups);
	t.moves = moves;
	t.john.name = SLICE_LIT(RIG_JOHN);
	txn = rig_read(t.backend, 0);
	cr_assert(directory_user_find(txn, t.john.name, &john));
	store_end(&txn);
	t.john.id = john.id;
	t.john.group = john.group;
	call(NULL, run_login);
}

static void end(void)
{
	call(&t.inbox, run_close);
	call(&t.work, run_close);
	mail_access_logout(&t.access);
	arena_fini(&t.arena);
	if (t.rig != t.backend)
		rig_free(&t.rig);
	rig_free(&t.backend);
}

static bool work_has_changed(struct rig *rig unused_arg)
{
	return t.work.changed;
}

static void use_two_mailboxes(bool on_frontend, enum moves moves)
{
	struct imap_ask_sync sync = { .read_index = true };

	begin(on_frontend, moves);
	open_by_id(&t.inbox, id_of("user.john"));
	open_by_id(&t.work, id_of("user.john.Work"));
	save(&t.inbox, SMALL, 1);
	save(&t.inbox,
	     arena_printf(&t.arena, "Subject: large\r\n\r\n%*s\r\n", LARGE_SIZE,
			  "needle"),
	     2);
	flag_and_copy(2);
	expect_messages(&t.work, 1); /* the other handle's write */
	expect_found(&t.inbox, "UNFLAGGED", 1);
	expect_found(&t.work, "FLAGGED BODY needle", 1);

	/* A change by another client is reported, from the last group. */
	t.moves = NO_MOVES;
	expect_messages(&t.inbox, 2);
	expect_messages(&t.work, 1);
	t.work.changed = false;
	rig_fill(t.backend, "user.john.Work", 1);
	rig_await(t.rig, work_has_changed);
	sync.view = t.work.view;
	request(&t.work, IMAP_ASK_SYNC, &sync.ask);
	cr_assert_eq(uidset_size(&t.work.view->uids), 2);
	cr_assert_eq(t.work.handle.group, t.john.group);
	end();
}

Test(access, with_a_local_replica)
{
	use_two_mailboxes(false, NO_MOVES);
}

Test(access, on_a_node_without_a_replica)
{
	use_two_mailboxes(true, NO_MOVES);
}

Test(access, after_the_user_was_moved)
{
	use_two_mailboxes(false, MOVE_BEFORE_REQUESTS);
}

Test(access, while_the_user_is_moved)
{
	use_two_mailboxes(false, MOVE_DURING_REQUESTS);
}

Test(access, without_a_replica_while_the_user_is_moved)
{
	use_two_mailboxes(true, MOVE_DURING_REQUESTS);
}

/* ---- an id reaches no more than a name ---- */

/* No request finds the mailbox. The INBOX must be open. */
static void expect_hidden(uint64_t id)
{
	struct imap_ask_open open = { .ask.by_id = id };
	struct imap_ask_search search = { .ask.by_id = id,
					  .text.keys = SLICE_LIT("ALL") };
	struct imap_ask_copy copy = { .ask.by_id = id,
				      .mailbox_id = t.inbox.id,
				      .uids = &t.inbox.view->uids };

	cr_assert_eq(try_request(&t.work, IMAP_ASK_OPEN, &open.ask),
		     ERR_NOTFOUND);
	cr_assert_eq(try_request(&t.work, IMAP_ASK_SEARCH_IN, &search.ask),
		     ERR_NOTFOUND);
	t.work.id = id;
	call(&t.work, run_upload);
	cr_assert_eq(t.err, ERR_NOTFOUND);
	cr_assert_eq(try_request(&t.inbox, IMAP_ASK_COPY, &copy.ask),
		     ERR_NOTFOUND);
}

/* A mailbox that is open to anyone. */
static uint64_t create(const char *name)
{
	const struct directory_create command = {
		.name = slice_str(name),
		.acl = SLICE_LIT("anyone\tlrik\t"),
	};
	struct buf body = { 0 };

	cr_assert_eq(directory_create_encode(&command, &body), ERR_NONE);
	cr_assert_eq(rig_propose(t.backend, 0, DIRECTORY_CREATE, &body),
		     ERR_NONE);
	buf_fini(&body);
	return id_of(name);
}

Test(access, an_id_gives_no_rights)
{
	begin(false, NO_MOVES);
	open_by_id(&t.inbox, id_of("user.john"));
	expect_hidden(id_of("user.jane"));
	end();
}

/* Only the users of its domain can name a shared mailbox. */
Test(access, an_id_stays_in_the_namespace)
{
	begin(false, NO_MOVES);
	open_by_id(&t.inbox, create("news"));
	expect_hidden(create("example.org!news"));
	end();
}

Test(access, an_id_finds_no_calendar)
{
	begin(false, NO_MOVES);
	open_by_id(&t.inbox, id_of("user.john"));
	expect_hidden(create("user.john.#calendars/Work"));
	end();
}

Test(access, an_id_finds_no_quarantined_or_deleted_mailbox)
{
	uint64_t id;

	begin(false, NO_MOVES);
	open_by_id(&t.inbox, id_of("user.john"));
	id = id_of("user.john.Work");
	rig_quarantine(t.backend, "user.john.Work", true);
	expect_hidden(id);
	rig_quarantine(t.backend, "user.john.Work", false);
	rig_admin(t.backend, "{\"v\":1,\"cmd\":\"mailbox.delete\",\"args\":"
			     "{\"name\":\"user.john.Work\"}}\n");
	expect_hidden(id);
	cr_assert_neq(create("user.john.Work"), id);
	expect_hidden(id);
	end();
}

/* ---- rights in the open mailbox ---- */

static void grant(const char *identifier, const char *rights)
{
	rig_admin(t.backend,
		  arena_printf(&t.arena,
			       "{\"v\":1,\"cmd\":\"mailbox.acl\",\"args\":"
			       "{\"name\":\"user.jane\",\"identifier\":\"%s\","
			       "\"rights\":\"%s\"}}\n",
			       identifier, rights));
}

/* t.work becomes Jane's INBOX, with one message and all rights. */
static void begin_shared(bool on_frontend, bool read_only)
{
	struct imap_ask_open open = { .read_only = read_only };

	begin(on_frontend, NO_MOVES);
	rig_fill(t.backend, "user.jane", 1);
	grant("john", "lrswite");
	open_by_id(&t.inbox, id_of("user.john"));
	t.work.id = open.ask.by_id = id_of("user.jane");
	request(&t.work, IMAP_ASK_OPEN, &open.ask);
	t.work.view = open.view;
}

/* These name Jane's INBOX, whichever mailbox `box` has open. */
static enum err try_store(struct box *box, struct imap_ask_store store)
{
	store.mailbox_id = t.work.id;
	store.uids = &t.work.view->uids;
	try_request(box, IMAP_ASK_STORE, &store.ask);
	uidset_fini(&store.modified);
	uidset_fini(&store.expunged);
	return store.ask.err;
}

static enum err try_flag(struct box *box, uint32_t flags)
{
	return try_store(box, (struct imap_ask_store){ .op = IMAP_STORE_ADD,
						       .flags = flags });
}

static enum err try_expunge(struct box *box, bool unflagged)
{
	struct imap_ask_expunge expunge = { .mailbox_id = t.work.id,
					    .uids = &t.work.view->uids,
					    .unflagged = unflagged };

	return try_request(box, IMAP_ASK_EXPUNGE, &expunge.ask);
}

static enum err try_copy(struct box *box, bool move)
{
	struct imap_ask_copy copy = { .ask.by_id = t.inbox.id,
				      .mailbox_id = t.work.id,
				      .uids = &t.work.view->uids,
				      .move = move };

	try_request(box, IMAP_ASK_COPY, &copy.ask);
	uidset_fini(&copy.source);
	uidset_fini(&copy.copies);
	return copy.ask.err;
}

static enum err try_replace(void)
{
	struct imap_ask_upload finish = { .finish = true };
	struct imap_append_message message = { 0 };
	struct imap_ask_append append = { .ask.by_id = t.work.id,
					  .messages = &message,
					  .count = 1,
					  .replaced = 1 };

	t.bytes = SLICE_LIT(SMALL);
	call(&t.work, run_upload);
	cr_assert_eq(t.err, ERR_NONE);
	finish.upload = message.upload = t.upload;
	request(&t.work, IMAP_ASK_UPLOAD, &finish.ask);
	try_request(&t.work, IMAP_ASK_APPEND, &append.ask);
	cr_assert_null(t.work.handle.save);
	uidset_fini(&append.uids);
	return append.ask.err;
}

static void expect_denied(struct box *box, enum imap_ask_kind kind,
			  struct imap_ask *ask)
{
	cr_assert_eq(try_request(box, kind, ask), ERR_DENIED, "request %d",
		     kind);
}

static void expect_no_reading(struct box *box)
{
	struct imap_view *view = t.work.view;
	struct imap_ask_rows rows = { .mailbox_id = t.work.id,
				      .uids = &view->uids };
	struct imap_ask_changes changes = { .mailbox_id = t.work.id };
	struct imap_ask_sort sort = { .mailbox_id = t.work.id };
	struct imap_ask_search search = { .view = view };
	struct imap_ask_sync sync = { .view = view };

	expect_denied(box, IMAP_ASK_ROWS, &rows.ask);
	expect_denied(box, IMAP_ASK_CHANGES, &changes.ask);
	expect_denied(box, IMAP_ASK_SORT, &sort.ask);
	expect_denied(box, IMAP_ASK_SEARCH, &search.ask);
	cr_assert_eq(try_copy(box, false), ERR_DENIED);
	cr_assert_eq(try_copy(box, true), ERR_DENIED);
	expect_denied(box, IMAP_ASK_SYNC, &sync.ask);
}

static void expect_no_removing(void)
{
	cr_assert_eq(try_expunge(&t.work, true), ERR_DENIED);
	cr_assert_eq(try_copy(&t.work, true), ERR_DENIED);
	cr_assert_eq(try_replace(), ERR_DENIED);
	expect_messages(&t.work, 1);
}

Test(access, each_flag_needs_its_right)
{
	const struct slice keyword = SLICE_LIT("todo");
	const struct imap_ask_store need_w[] = {
		{ .op = IMAP_STORE_REMOVE, .flags = IMAP_FLAG_DRAFT },
		{ .op = IMAP_STORE_ADD,
		  .keywords = &keyword,
		  .keyword_count = 1 },
		{ .op = IMAP_STORE_REPLACE },
		{ .op = IMAP_STORE_REPLACE,
		  .flags_mask = IMAP_FLAG_FLAGGED,
		  .keywords_kept = true },
	};

	begin_shared(false, false);
	grant("john", "lrw");
	cr_assert_eq(try_flag(&t.work, IMAP_FLAG_SEEN), ERR_DENIED);
	cr_assert_eq(try_flag(&t.work, IMAP_FLAG_DELETED), ERR_DENIED);
	for (size_t i = 0; i < ARRAY_LEN(need_w); i++)
		cr_assert_eq(try_store(&t.work, need_w[i]), ERR_NONE);
	grant("john", "lrst");
	cr_assert_eq(try_flag(&t.work, IMAP_FLAG_SEEN), ERR_NONE);
	cr_assert_eq(try_flag(&t.work, IMAP_FLAG_DELETED), ERR_NONE);
	for (size_t i = 0; i < ARRAY_LEN(need_w); i++)
		cr_assert_eq(try_store(&t.work, need_w[i]), ERR_DENIED);
	end();
}

Test(access, removing_needs_two_rights)
{
	begin_shared(false, false);
	grant("john", "lrit");
	cr_assert_eq(try_expunge(&t.work, false), ERR_DENIED);
	expect_no_removing();
	grant("john", "lrie");
	cr_assert_eq(try_expunge(&t.work, false), ERR_NONE);
	expect_no_removing();
	grant("john", "lrte");
	cr_assert_eq(try_copy(&t.work, true), ERR_NONE);
	expect_messages(&t.work, 0);
	end();
}

Test(access, a_read_only_handle_changes_nothing)
{
	begin_shared(true, true);
	cr_assert_eq(try_flag(&t.work, IMAP_FLAG_SEEN), ERR_DENIED);
	expect_no_removing();
	cr_assert_eq(try_copy(&t.work, false), ERR_NONE);
	end();
}

Test(access, reading_ends_with_the_read_right)
{
	struct imap_ask_structure structure = { 0 };
	struct imap_ask_locate locate = { .uid = 1 };
	struct imap_read_piece piece = { .len = 1 };
	struct imap_ask_read read = { .pieces = &piece, .count = 1 };

	begin_shared(false, false);
	request(&t.work, IMAP_ASK_LOCATE, &locate.ask);
	piece.body = structure.body = locate.found.body;
	grant("john", "lswite");
	expect_no_reading(&t.work);
	expect_denied(&t.work, IMAP_ASK_LOCATE, &locate.ask);
	expect_denied(&t.work, IMAP_ASK_STRUCTURE, &structure.ask);
	expect_denied(&t.work, IMAP_ASK_READ, &read.ask);
	grant("john", "lr");
	request(&t.work, IMAP_ASK_READ, &read.ask);
	cr_assert_eq(piece.octets.len, 1);
	end();
}

Test(access, a_handle_reaches_only_its_own_mailbox)
{
	begin_shared(false, false);
	cr_assert_eq(try_flag(&t.inbox, IMAP_FLAG_SEEN), ERR_DENIED);
	cr_assert_eq(try_expunge(&t.inbox, true), ERR_DENIED);
	expect_no_reading(&t.inbox);
	end();
}

/* Joining a group raises no event for the mailbox. */
Test(access, a_group_takes_rights_away_at_once)
{
	begin_shared(false, false);
	rig_admin(t.backend, "{\"v\":1,\"cmd\":\"acl-group.add\",\"args\":"
			     "{\"name\":\"out\",\"users\":[\"jane\"]}}\n");
	grant("-group:out", "r");
	expect_messages(&t.work, 1);
	rig_admin(t.backend, "{\"v\":1,\"cmd\":\"acl-group.add\",\"args\":"
			     "{\"name\":\"out\",\"users\":[\"john\"]}}\n");
	expect_no_reading(&t.work);
	end();
}
