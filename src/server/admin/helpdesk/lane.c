/*
 * One mailbox of a help-desk command (lane.h):
 *
 *   OPEN -> STATUS                                      sizes
 *        -> SEARCH -> ROWS ...                          search
 *                  -> ROWS -> READ ...                  fetch
 *                  -> [ROWS ...] -> MOVE or EXPUNGE     the others
 */
#include "server/admin/helpdesk/lane.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "imap/search.h"
#include "node/core/node.h"
#include "node/core/trust/trust.h"
#include "server/admin/helpdesk/items.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/recent_marks.h"

/* A save date this far ahead comes from a wrong clock. */
#define FUTURE_S 3600

struct lane {
	struct lane_command *command;
	struct task task;
	struct task enter;
	bool is_ready; /* the main loop's; while it is set, so is `page` */
	struct lane_page page;

	struct server_link link;
	struct mail_access access;
	struct mail_handle handle;
	struct flow flow;

	struct lane_work {
		const struct selected *selected;
		struct arena arena;
		struct arena rows_arena;
		struct arena piece_arena;
		struct imap_ask_open open;
		struct imap_ask_status status;
		struct imap_ask_search search;
		struct imap_ask_rows rows;
		struct imap_ask_read read;
		struct imap_ask_copy move;
		struct imap_ask_expunge expunge;
		struct imap_read_piece piece;
		struct uidset recent;
		struct uidset candidates;
		struct uidset chosen; /* to be moved or expunged */
		size_t row;           /* being fetched */
		uint64_t offset;
	} work;
};

enum {
	OPEN,
	SEARCH,
	SIZES,
	MATCHED,
	ROWS,
	USE_ROWS,
	READ,
	ADD_PIECE,
	SEND,
	CHANGE,
	CHANGED,
};

static bool is_deserted(struct mail_access *access)
{
	const struct lane *lane = container_of(access, struct lane, access);

	return access->loop->stop || atomic_load(&lane->command->cancelled);
}

static struct flow_next request(struct lane *lane, struct imap_ask *ask,
				enum imap_ask_kind kind, unsigned next)
{
	if (is_deserted(&lane->access))
		return flow_end(&lane->flow, ERR_CANCELLED);
	ask->kind = kind;
	if (!ask->arena)
		ask->arena = &lane->work.arena;
	imap_op_start(&lane->handle, ask);
	return flow_wait(next);
}

/* The mailbox is reported as incomplete. The last reason counts. */
static enum err note_failure(struct lane *lane, enum err err, const char *why)
{
	lane->page.err = err;
	buf_clear(&lane->page.why);
	buf_add_str(&lane->page.why, why);
	return err;
}

static struct flow_next fail(struct lane *lane, enum err err, const char *why)
{
	return flow_end(&lane->flow, note_failure(lane, err, why));
}

/* ---- finding the messages ---- */

/* Reads may share read indexes: they must only see what preceded the command.
 */
static struct flow_next open_mailbox(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	enum lane_action action = lane->command->action;

	work->open.read_only = lane->command->only_counts ||
			       action == LANE_SIZES || action == LANE_SEARCH ||
			       action == LANE_FETCH;
	if (!work->open.read_only)
		index_reuse_forget(&lane->handle.indexes);
	mail_access_read_as_owner(&lane->access, &work->selected->mailbox);
	work->open.ask.by_id = work->selected->mailbox.id;
	return request(lane, &work->open.ask, IMAP_ASK_OPEN, SEARCH);
}

static enum err prepare_search(const struct lane_command *command,
			       struct lane_work *work)
{
	const struct imap_search_text text = { .keys = command->query };
	const struct imap_search_bind binding = {
		.view = &work->open.view->uids,
		.recent = &work->recent,
		.now_s = command->now_s,
	};
	struct imap_search *program;
	enum err err = imap_search_parse(&text, &work->arena, &program);

	if (!err)
		err = imap_search_bind(program, &work->arena, &binding);
	if (err)
		return err;
	uidset_copy(&work->candidates, binding.view);
	imap_search_narrow(program, &work->candidates);
	work->search.program = program;
	work->search.view = work->open.view;
	work->search.uids = &work->candidates;
	return ERR_NONE;
}

static struct flow_next search(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	enum err err;

	if (flow->err)
		return flow_end(flow, flow->err == ERR_NOTFOUND ? ERR_GONE
								: flow->err);
	if (work->open.degraded)
		return flow_end(flow, ERR_UNAVAILABLE);
	index_reuse_end_command(&lane->handle.indexes);
	if (lane->command->action == LANE_SIZES) {
		work->status.ask.by_id = work->open.mailbox_id;
		work->status.items = IMAP_STATUS_MESSAGES | IMAP_STATUS_SIZE;
		return request(lane, &work->status.ask, IMAP_ASK_STATUS, SIZES);
	}
	recent_marks_examine(flow->node->server->mail->recent,
			     work->open.mailbox_id, work->open.recent,
			     &work->recent);
	err = prepare_search(lane->command, work);
	if (err || work->candidates.count == 0)
		return flow_end(flow, err);
	if (!imap_search_is_all(work->search.program))
		return request(lane, &work->search.ask, IMAP_ASK_SEARCH,
			       MATCHED);
	uidset_copy(&work->search.matches, &work->candidates);
	return flow_go(flow, MATCHED);
}

static json_t *add_count(struct lane *lane, uint64_t count,
			 const struct uidset *uids)
{
	json_t *item = helpdesk_count_item(lane->work.selected, count, uids);

	lane->page.messages = count;
	json_array_append_new(lane->page.items, item);
	return item;
}

static struct flow_next add_sizes(struct flow *flow)
{
	struct lane *lane = flow->owner;
	const struct imap_ask_status *status = &lane->work.status;

	lane->page.bytes = status->size;
	json_object_set_new(add_count(lane, status->messages, NULL), "bytes",
			    json_integer((json_int_t)status->size));
	return flow_end(flow, ERR_NONE);
}

static bool lists_messages(const struct lane_command *command)
{
	return !command->only_counts && (command->action == LANE_SEARCH ||
					 command->action == LANE_FETCH);
}

static struct flow_next matched(struct flow *flow)
{
	struct lane *lane = flow->owner;
	const struct lane_command *command = lane->command;
	struct lane_work *work = &lane->work;
	struct slice except = command->except;
	uint64_t mailbox;
	uint32_t uid;

	while (work->search.matches.count > 0 &&
	       helpdesk_next_key(&except, &mailbox, &uid))
		if (mailbox == work->selected->mailbox.id)
			uidset_remove(&work->search.matches, uid, uid);
	if (work->search.matches.count == 0)
		return flow_end(flow, ERR_NONE);
	work->rows.next = 1;
	if (lists_messages(command) || command->action == LANE_EXPIRE ||
	    command->confirmed_s != 0)
		return flow_go(flow, ROWS);
	uidset_copy(&work->chosen, &work->search.matches);
	return flow_go(flow, CHANGE);
}

/* ---- their rows ---- */

static struct flow_next read_rows(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	uint32_t from = work->rows.next;

	if (from == 0)
		return flow_go(flow, CHANGE);
	arena_clear(&work->rows_arena);
	work->row = 0;
	work->rows = (struct imap_ask_rows){
		.ask.arena = &work->rows_arena,
		.mailbox_id = work->open.mailbox_id,
		.uids = &work->search.matches,
		.from = from,
		.want = IMAP_ROWS_FIXED | IMAP_ROWS_SAVED,
	};
	if (lane->command->action == LANE_SEARCH)
		work->rows.want |= IMAP_ROWS_STRUCTURE;
	return request(lane, &work->rows.ask, IMAP_ASK_ROWS, USE_ROWS);
}

static enum err describe_rows(struct flow *flow)
{
	struct lane *lane = flow->owner;

	helpdesk_add_messages(lane->work.selected, &lane->work.rows,
			      lane->page.items);
	lane->page.messages += lane->work.rows.count;
	return ERR_NONE;
}

/*
 * Messages are saved in the order of their UIDs. So all that follow a young one
 * are young too, even if a wrong clock has given them an earlier date.
 */
static void choose_expired(struct lane_work *work, int64_t now_s)
{
	for (size_t i = 0; i < work->rows.count; i++) {
		const struct imap_row *row = &work->rows.rows[i];

		if (row->save_date_s == 0 ||
		    row->save_date_s > now_s + FUTURE_S)
			continue;
		if (row->save_date_s >= work->selected->cutoff_s) {
			work->rows.next = 0;
			return;
		}
		uidset_add(&work->chosen, row->uid, row->uid);
	}
}

static void choose_confirmed(struct lane *lane)
{
	struct lane_work *work = &lane->work;

	for (size_t i = 0; i < work->rows.count; i++) {
		const struct imap_row *row = &work->rows.rows[i];

		if (row->save_date_s <= lane->command->confirmed_s)
			uidset_add(&work->chosen, row->uid, row->uid);
		else
			note_failure(lane, ERR_STALE,
				     "messages that arrived after the question "
				     "were left; run the command again");
	}
}

static struct flow_next use_rows(struct flow *flow)
{
	struct lane *lane = flow->owner;

	if (lane->command->action == LANE_SEARCH)
		return flow_on_worker(flow, 0, describe_rows,
				      lane->work.rows.next != 0 ? SEND
								: FLOW_DONE);
	if (lane->command->action == LANE_FETCH)
		return flow_go(flow, READ);
	if (lane->command->action == LANE_EXPIRE)
		choose_expired(&lane->work, lane->command->now_s);
	else
		choose_confirmed(lane);
	return flow_go(flow, ROWS);
}

/* ---- their bodies ---- */

static struct flow_next read_piece(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	const struct imap_row *row;
	uint64_t left;

	if (work->row == work->rows.count)
		return flow_go(flow, ROWS);
	row = &work->rows.rows[work->row];
	left = row->size - work->offset;
	arena_clear(&work->piece_arena);
	work->piece = (struct imap_read_piece){
		.body = row->body,
		.offset = work->offset,
		.len = left < IMAP_READ_OCTETS_MAX ? (uint32_t)left
						   : IMAP_READ_OCTETS_MAX,
	};
	if (left == 0)
		return flow_go(flow, ADD_PIECE);
	work->read = (struct imap_ask_read){ .ask.arena = &work->piece_arena,
					     .pieces = &work->piece,
					     .count = 1 };
	return request(lane, &work->read.ask, IMAP_ASK_READ, ADD_PIECE);
}

static struct flow_next add_piece(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	const struct imap_row *row = &work->rows.rows[work->row];

	if (work->piece.err) {
		note_failure(lane, work->piece.err,
			     work->piece.err == ERR_UNAVAILABLE
				     ? "cannot read all messages now; see "
				       "`murderctl status`"
				     : "cannot read all messages; run "
				       "`murderctl repair`");
	} else {
		json_array_append_new(
			lane->page.items,
			helpdesk_piece_item(work->selected, row, &work->piece));
		work->offset += work->piece.len;
		if (work->offset < row->size)
			return flow_go(flow, SEND);
		lane->page.messages++;
	}
	work->row++;
	work->offset = 0;
	return flow_go(flow, SEND);
}

/* On the main loop. */
static void page_arrived(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, task);

	lane->is_ready = true;
	lane->command->page_ready(lane->command);
}

static struct flow_next send_page(struct flow *flow)
{
	struct lane *lane = flow->owner;
	unsigned next = lane->command->action == LANE_FETCH ? READ : ROWS;

	task_post(io_loop_executor(flow->node->main), &lane->task,
		  page_arrived);
	return flow_wait(next);
}

/* ---- moving and expunging ---- */

/* A folder may have been taken out of the Trash since it was selected. */
static enum err check_name(struct flow *flow, struct store_txn *txn)
{
	struct lane *lane = flow->owner;
	const struct directory_mailbox *then = &lane->work.selected->mailbox;
	struct directory_mailbox now;

	if (!directory_mailbox_find_id(txn, then->id, &now))
		return ERR_GONE;
	if (slice_eq(now.name, then->name) && now.named_ms == then->named_ms)
		return ERR_NONE;
	return note_failure(lane, ERR_STALE,
			    "it was renamed meanwhile; run the command again");
}

static struct flow_next change(struct flow *flow)
{
	struct lane *lane = flow->owner;
	struct lane_work *work = &lane->work;
	bool moves = lane->command->action == LANE_MOVE;
	enum err err;

	if (work->chosen.count == 0)
		return flow_end(flow, ERR_NONE);
	if (moves && work->selected->target == 0)
		return fail(lane, ERR_NOTFOUND,
			    work->selected->user.len > 0
				    ? "the target folder does not exist; see "
				      "`murderctl mailbox create`"
				    : "this shared folder has no such target; "
				      "give internal names to --mailbox and "
				      "--to, without --all");
	if (lane->command->keeps_nothing && work->selected->is_on_hold)
		return fail(lane, ERR_HELD,
			    "the user is on hold; leave out --no-keep");
	if (lane->command->only_counts) {
		add_count(lane, uidset_size(&work->chosen), &work->chosen);
		return flow_end(flow, ERR_NONE);
	}
	err = flow_read(flow, 0, check_name);
	if (err)
		return flow_end(flow, err);
	if (moves) {
		work->move.ask.by_id = work->selected->target;
		work->move.mailbox_id = work->open.mailbox_id;
		work->move.uids = &work->chosen;
		work->move.move = true;
		return request(lane, &work->move.ask, IMAP_ASK_COPY, CHANGED);
	}
	work->expunge.mailbox_id = work->open.mailbox_id;
	work->expunge.uids = &work->chosen;
	work->expunge.unflagged = true;
	return request(lane, &work->expunge.ask, IMAP_ASK_EXPUNGE, CHANGED);
}

static struct flow_next changed(struct flow *flow)
{
	struct lane *lane = flow->owner;
	const struct lane_work *work = &lane->work;
	uint64_t count = uidset_size(&work->move.source) + work->expunge.count;

	if (count > 0)
		add_count(lane, count, NULL);
	lane->page.is_unknown = err_outcome(flow->err) == OUTCOME_UNKNOWN;
	if (lane->page.is_unknown)
		return fail(lane, flow->err,
			    "the outcome is unknown; search again to see what "
			    "is left");
	if (flow->err == ERR_HELD)
		return fail(lane, flow->err,
			    "the user's hold is full; raise it with `murderctl "
			    "user hold --limit`");
	if (flow->err)
		return fail(lane, flow->err, err_text(flow->err));
	if (count < uidset_size(&work->chosen) &&
	    lane->command->action != LANE_EXPIRE)
		return fail(lane, ERR_STALE,
			    "a client has moved or expunged some of the "
			    "messages meanwhile; search again");
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[OPEN] = { "open the mailbox", open_mailbox, THEN(SEARCH) },
	[SEARCH] = { "search it", search, THEN(SIZES, MATCHED), TAKES_ERRORS,
		     WAITS_LONG },
	[SIZES] = { "list its size", add_sizes, THEN_END },
	[MATCHED] = { "look at the matches", matched, THEN(ROWS, CHANGE) },
	[ROWS] = { "read some rows", read_rows, THEN(USE_ROWS, CHANGE) },
	[USE_ROWS] = { "use them", use_rows, THEN(ROWS, READ, SEND) },
	[READ] = { "read a body", read_piece, THEN(ROWS, ADD_PIECE) },
	[ADD_PIECE] = { "list the piece", add_piece, THEN(SEND) },
	[SEND] = { "send a page", send_page, THEN(ROWS, READ), WAITS_LONG },
	[CHANGE] = { "move or expunge", change, THEN(CHANGED), WAITS_LONG },
	[CHANGED] = { "count the changes", changed, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a help-desk command", steps);

/* ---- the lane on its session loop ---- */

static void work_fini(struct lane_work *work)
{
	imap_view_unref(&work->open.view);
	uidset_fini(&work->search.matches);
	uidset_fini(&work->move.source);
	uidset_fini(&work->move.copies);
	uidset_fini(&work->recent);
	uidset_fini(&work->candidates);
	uidset_fini(&work->chosen);
	arena_fini(&work->arena);
	arena_fini(&work->rows_arena);
	arena_fini(&work->piece_arena);
	*work = (struct lane_work){ 0 };
}

/* A mailbox that was deleted meanwhile has no matches. */
static void mailbox_ended(struct flow *flow)
{
	struct lane *lane = flow->owner;

	if (flow->err == ERR_UNAVAILABLE && trust_only_votes(flow->node))
		note_failure(lane, ERR_DENIED, trust_advice(flow->node));
	else if (flow->err == ERR_CANNOT && lane->page.err != ERR_CANNOT)
		note_failure(lane, ERR_CANNOT,
			     "not possible; if a message has failed in the "
			     "sandbox, `murderctl status` names it");
	else if (flow->err && flow->err != ERR_GONE &&
		 flow->err != lane->page.err)
		note_failure(lane, flow->err,
			     flow->err == ERR_UNAVAILABLE
				     ? LANE_UNAVAILABLE
				     : err_text(flow->err));
	mail_handle_unwatch(&lane->handle);
	work_fini(&lane->work);
	lane->page.is_last = true;
	task_post(io_loop_executor(flow->node->main), &lane->task,
		  page_arrived);
}

static void run(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, task);

	if (flow_is_active(&lane->flow))
		flow_resume(&lane->flow, ERR_NONE);
	else
		flow_start(&lane->flow, &table, mailbox_ended);
}

static void answered(struct mail_handle *handle, struct imap_ask *ask)
{
	flow_resume(&container_of(handle, struct lane, handle)->flow, ask->err);
}

static void closed(struct mail_handle *handle)
{
	struct lane *lane = container_of(handle, struct lane, handle);

	json_decref(lane->page.items);
	buf_fini(&lane->page.why);
	mail_access_logout(&lane->access);
	server_link_leave(&lane->link);
	mem_free(lane);
}

static void log_begin(struct mail_access *access, const char *name,
		      struct log_event *event)
{
	log_event_begin(event, name);
	log_event_str(
		event, "caller",
		container_of(access, struct lane, access)->command->caller);
}

static const struct mail_hooks hooks = {
	.answered = answered,
	.closed = closed,
	.is_deserted = is_deserted,
	.log_begin = log_begin,
};

/* The command sees that the node stops, and closes its lanes. */
static void shut_down(struct server_link *link unused_arg)
{
}

static bool is_busy(struct server_link *link unused_arg)
{
	return true;
}

static void enter_loop(struct task *task)
{
	struct lane *lane = container_of(task, struct lane, enter);

	server_link_enter(&lane->link, lane->access.loop);
}

static void leave_loop(struct task *task)
{
	mail_handle_close(&container_of(task, struct lane, task)->handle);
}

/* ---- for the main loop ---- */

struct lane *lane_new(struct server_loop *loop, struct lane_command *command)
{
	struct lane *lane = mem_zalloc(1, sizeof(*lane));

	lane->command = command;
	lane->page.items = json_array();
	lane->link.shutdown = shut_down;
	lane->link.is_busy = is_busy;
	mail_access_init(&lane->access, loop, &hooks);
	mail_access_set_operator(&lane->access);
	lane->access.keeps_nothing = command->keeps_nothing;
	lane->access.cause = command->action == LANE_EXPIRE
				     ? MAILGROUP_BY_EXPIRY
				     : MAILGROUP_BY_ADMIN;
	if (command->action == LANE_EXPUNGE)
		lane->access.caller = command->caller;
	lane->access.caller_domain = command->caller_domain;
	lane->access.pull = command->pull;
	mail_handle_init(&lane->handle, &lane->access);
	flow_init(&lane->flow, loop->node, loop->io, lane);
	task_post(loop->executor, &lane->enter, enter_loop);
	return lane;
}

void lane_begin(struct lane *lane, const struct selected *selected)
{
	buf_fini(&lane->page.why);
	lane->page = (struct lane_page){ .items = lane->page.items };
	lane->work.selected = selected;
	lane_continue(lane);
}

struct lane_page *lane_page(struct lane *lane)
{
	return lane->is_ready ? &lane->page : NULL;
}

void lane_continue(struct lane *lane)
{
	lane->is_ready = false;
	task_post(lane->access.loop->executor, &lane->task, run);
}

void lane_close(struct lane **lanep)
{
	struct lane *lane = *lanep;

	*lanep = NULL;
	task_post(lane->access.loop->executor, &lane->task, leave_loop);
}
