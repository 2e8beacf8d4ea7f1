/*
 * Stores the late mail of the folder at which the pass has paused, one message
 * at a time (docs/design/migration.md).
 *
 * Two records make that happen once. FILTER stores a message only if the mail
 * group lacks its id, and adds the id in the same command. The old copy then
 * gets the message's UID for good. A run reads those UIDs anew before each
 * message, so the id is needed only between the two commands.
 */
#include "base/digest.h"
#include "base/fault.h"
#include "base/pack.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_filter.h"
#include "server/core/conn/server.h"
#include "server/migration/migrate/late_impl.h"

#define ID_KEEP_S (365 * 24 * 3600)

/* A wild UID on the old server must not use up those of the mailbox here. */
#define SKIPPED_UID_MAX (UINT32_MAX / 2)

#define RUN_AGAIN "; then run `murderctl migrate late` again"

enum {
	BEGIN_FOLDER,
	NEXT_MESSAGE,
	FIND_TARGET,
	PREPARE,
	CREATED,
	JUDGE_FETCH,
	JUDGE_TWIN,
	STORE,
	STORED,
	SKIP_UIDS,
	RECORD,
	RECORDED,
	END_FOLDER
};

static struct listed_message *message_of(const struct late_mail *search)
{
	return &search->pull->folder->messages.items[search->at];
}

static void report(struct late_mail *search, struct finding finding,
		   const char *format, ...) printf_like(3, 4);

static void report(struct late_mail *search, struct finding finding,
		   const char *format, ...)
{
	va_list args;

	finding.folder = buf_slice(&search->target.name);
	va_start(args, format);
	finding_set_vadd(search->request.findings, finding, format, args);
	va_end(args);
}

static struct finding left_there(const char *cure)
{
	return (struct finding){ .kind = FINDING_MAIL_LEFT,
				 .severity = PULL_LOSS,
				 .cure = cure };
}

/* ---- the port ---- */

static void save_moved(struct save *save, void *arg)
{
	struct late_mail *search = arg;

	if (save_has_room(save))
		old_server_pump(&search->server);
}

/* A second message in the reply is not wanted, and is not stored. */
static void message_begin(struct pull_port *port, uint64_t mailbox unused_arg)
{
	struct late_mail *search = late_mail_of(port);

	if (!search->has_body)
		search->body = save_begin(search->save, 0);
}

static void message_add(struct pull_port *port, struct slice bytes)
{
	struct late_mail *search = late_mail_of(port);

	if (!search->has_body)
		(void)save_add(search->body, bytes);
}

static void message_end(struct pull_port *port,
			const struct adopt_message *message)
{
	struct late_mail *search = late_mail_of(port);

	if (search->has_body)
		return;
	if (!message) {
		save_drop(search->body);
		search->body = NULL;
		return;
	}
	save_end(search->body);
	search->has_body = true;
	search->date_s = message->date_s;
	search->zone_min = message->zone_min;
}

static bool has_room(struct pull_port *port)
{
	return save_has_room(late_mail_of(port)->save);
}

void late_fetch_fill_port(struct pull_port *port)
{
	port->message_begin = message_begin;
	port->message_add = message_add;
	port->message_end = message_end;
	port->has_room = has_room;
}

static void drop_save(struct late_mail *search)
{
	save_free(&search->save);
	search->body = NULL;
	search->has_body = false;
}

void late_fetch_fini(struct late_mail *search)
{
	drop_save(search);
	buf_fini(&search->target.name);
	buf_fini(&search->target.owner);
	buf_fini(&search->scratch);
	multiset_fini(&search->known.prints);
	buf_fini(&search->known.mailboxes);
}

/* ---- the folder ---- */

static struct flow_next begin_folder(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct message_list *list = &search->pull->folder->messages;

	for (size_t i = 0; i < list->count; i++)
		search->request.fetch->listed +=
			list->items[i].state == MESSAGE_UNKNOWN;
	search->at = 0;
	search->folder_stored = 0;
	search->folder_known = 0;
	return flow_go(flow, NEXT_MESSAGE);
}

static struct flow_next next_message(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	size_t count = search->pull->folder->messages.count;

	drop_save(search);
	flow_forget_move(flow);
	search->request.fetch->progress(search->request.owner);
	while (search->at < count &&
	       message_of(search)->state != MESSAGE_UNKNOWN)
		search->at++;
	return flow_go(flow, search->at < count ? FIND_TARGET : END_FOLDER);
}

static struct flow_next end_message(struct late_mail *search)
{
	search->request.fetch->checked++;
	search->at++;
	return flow_go(&search->flow, NEXT_MESSAGE);
}

static struct flow_next end_folder(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	if (search->folder_stored + search->folder_known > 0 &&
	    pull_late_may_repeat(search->pull))
		report(search,
		       (struct finding){ .kind = FINDING_DOUBLED, .cure = "" },
		       "was renamed or has a new UIDVALIDITY on the old "
		       "server; "
		       "%llu of its messages were here already, and the others "
		       "may include some that were deleted here",
		       (unsigned long long)search->folder_known);
	return flow_end(flow, ERR_NONE);
}

/* ---- its mailbox here ---- */

static enum err read_target(struct flow *flow, struct store_txn *txn)
{
	struct late_mail *search = flow->owner;
	struct uidset fetched = { 0 };
	struct old_copy copy;

	if (old_copy_find(txn, search->copy.root, &copy)) {
		old_copy_read_marks(txn, &copy, &search->scratch);
		late_set_get(buf_slice(&search->scratch),
			     late_source_of(search->pull), LATE_FETCHED,
			     &fetched);
		search->is_fetched =
			uidset_has(&fetched, message_of(search)->uid);
		uidset_fini(&fetched);
		if (late_target_find(search, txn, buf_slice(&search->scratch)))
			return ERR_NONE;
	}
	search->why = "the user or the backend was removed meanwhile";
	return ERR_NOTFOUND;
}

static struct flow_next find_target(struct flow *flow)
{
	const struct late_mail *search = flow->owner;

	if (search->server.stopped)
		return flow_end(flow, ERR_CANCELLED);
	return flow_read_directory(flow, read_target, PREPARE);
}

static struct flow_next create(struct late_mail *search)
{
	const struct directory_create command = {
		.name = buf_slice(&search->target.name),
		.privacy = search->target.inherits ? 0 : DIRECTORY_PRIVATE_ALL,
	};
	struct flow *flow = &search->flow;

	return flow_propose(
		flow, 0, DIRECTORY_CREATE,
		directory_create_encode(&command, flow_command(flow)), CREATED);
}

static struct flow_next created(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct folder *folder = search->pull->folder;
	const struct directory_subscribe command = {
		.user = buf_slice(&search->target.owner),
		.name = buf_slice(&search->target.name),
		.subscribed = true,
	};

	if (flow->err == ERR_EXISTS || flow->err == ERR_INUSE)
		return flow_await_move(flow, FIND_TARGET);
	if (flow->err == ERR_INVALID || flow->err == ERR_LIMIT) {
		report(search,
		       left_there("rename the folder there, or delete other "
				  "folders here" RUN_AGAIN),
		       "cannot be created for its late mail: %s",
		       err_text(flow->err));
		return flow_go(flow, END_FOLDER);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	if (!search->target.inherits &&
	    pull_folder_is_shared(search->pull, folder))
		report(search, (struct finding){ .kind = FINDING_NARROWER },
		       "was created for late mail, and is shared with no user");
	if (!folder->subscribed || command.user.len == 0)
		return flow_go(flow, FIND_TARGET);
	return flow_propose(
		flow, 0, DIRECTORY_SUBSCRIBE,
		directory_subscribe_encode(&command, flow_command(flow)),
		FIND_TARGET);
}

/* ---- the message there ---- */

static bool may_be_here(const struct late_mail *search)
{
	return pull_late_may_repeat(search->pull) ||
	       pull_late_may_be_copy(search->pull, message_of(search)->uid);
}

static struct flow_next prepare(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	if (search->is_fetched)
		return end_message(search);
	if (search->target.mailbox == 0)
		return create(search);
	if (!search->known.is_read && may_be_here(search))
		return flow_call(flow, &late_known_read, FIND_TARGET);
	if (search->has_body)
		return flow_go(flow, JUDGE_TWIN);
	search->save =
		save_new(flow->node, flow->loop, &flow->node->server->uploads);
	save_add_group(search->save, search->target.group);
	save_listen(search->save, save_moved, search);
	pull_fetch_one(search->pull, message_of(search));
	return old_server_run_pass(&search->server, search->pull, JUDGE_FETCH);
}

static void report_unread(struct late_mail *search, const char *why)
{
	report(search,
	       left_there("if it recurs, repair the folder there (`doveadm "
			  "force-resync`, `reconstruct`) or expunge the "
			  "message" RUN_AGAIN),
	       "UID %u: the old server cannot deliver the message%s%s",
	       message_of(search)->uid, *why ? ": " : "", why);
}

static void resume_if_ready(struct save *save, void *flow)
{
	if (!save_is_ready(save))
		return;
	save_listen(save, NULL, NULL);
	flow_resume(flow, save_err(save));
}

static struct flow_next judge_fetch(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct listed_message *message = message_of(search);

	save_listen(search->save, NULL, NULL);
	if (search->server.stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (flow->err) {
		report_unread(search, search->server.reason);
		late_set_add(&search->marks, late_source_of(search->pull),
			     LATE_FETCHED, message->uid, message->uid);
		drop_save(search);
		return flow_end(flow, ERR_CLOSED);
	}
	if (search->has_body) {
		save_listen(search->save, resume_if_ready, flow);
		resume_if_ready(search->save, flow);
		return flow_wait(JUDGE_TWIN);
	}
	if (message->state == MESSAGE_EMPTY) {
		report(search, (struct finding){ .kind = FINDING_MESSAGES },
		       "UID %u has no bytes, and is left out", message->uid);
		return flow_go(flow, SKIP_UIDS);
	}
	if (message->state == MESSAGE_TOO_LARGE)
		report(search,
		       left_there("raise message_max on this node" RUN_AGAIN),
		       "UID %u: larger than message_max", message->uid);
	else
		report_unread(search, buf_cstr(&search->pull->text));
	return end_message(search);
}

/* ---- the message here ---- */

static struct mailgroup_message stored_form(const struct late_mail *search)
{
	struct mailgroup_message message = save_message(search->body);

	if (!message_of(search)->lacks_date) {
		message.date_s = search->date_s;
		message.zone_min = search->zone_min;
	}
	return message;
}

static struct flow_next judge_twin(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct mailgroup_message message = stored_form(search);
	bool known = may_be_here(search) && late_known_has(search, &message);

	search->folder_known += known;
	return flow_go(flow, known ? SKIP_UIDS : STORE);
}

/* The same on every node and in every run. */
static struct sha256 message_id(const struct late_mail *search)
{
	struct late_source source = late_source_of(search->pull);
	struct buf facts = { 0 };
	struct sha256 id;

	buf_add_str(&facts, "late mail");
	pack_u64(&facts, search->copy.root);
	pack_u32(&facts, source.uidvalidity);
	pack_u32(&facts, message_of(search)->uid);
	buf_add_slice(&facts, source.raw);
	sha256(buf_slice(&facts), &id);
	buf_fini(&facts);
	return id;
}

/* No quota applies: the old server has accepted the message. */
static enum err encode_message(void *arg, struct save_command *command)
{
	const struct late_mail *search = arg;
	const struct late_target *target = &search->target;
	const struct listed_message *message = message_of(search);
	struct slice names[MAILGROUP_KEYWORDS_MAX];
	const struct mailgroup_filed copy = {
		.target = { .mailbox = target->mailbox, .root = target->root },
		.flags = message->flags,
		.keywords = { names, keyword_table_names(
					     &search->pull->folder->keywords,
					     message, names) },
	};
	const struct mailgroup_assumed unseen = { message_id(search), false };
	const struct mailgroup_tracked tracked = { unseen.key, ID_KEEP_S };
	const struct mailgroup_outcome outcome = {
		.key = unseen.key,
		.mailbox = target->mailbox,
		.owner = { target->reader, target->records,
			   buf_slice(&target->owner) },
		.assumed = &unseen,
		.assumed_count = 1,
		.tracked = &tracked,
		.tracked_count = 1,
		.copies = &copy,
		.copy_count = 1,
	};
	const struct mailgroup_filter filter = {
		.holders = command->holders,
		.message = stored_form(search),
		.outcomes = &outcome,
		.count = 1,
	};

	command->kind = MAILGROUP_FILTER;
	return mailgroup_filter_encode(&filter, command->out);
}

static void committed(void *flow, enum err err)
{
	flow_resume_written(flow, err);
}

static struct flow_next store(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	save_commit(search->save, search->target.group, encode_message, search,
		    committed, flow);
	return flow_wait(STORED);
}

static void count_message(struct late_mail *search)
{
	struct pull_totals *totals = &search->request.fetch->stored;

	totals->folders += search->folder_stored++ == 0;
	totals->messages++;
	totals->bytes += save_message(search->body).size;
	if (message_of(search)->lacks_keywords)
		report(search, (struct finding){ .kind = FINDING_MESSAGES },
		       "keywords such as \"%.*s\" cannot be stored",
		       SLICE_FMT(search->pull->folder->keywords.refused));
}

static struct flow_next stored(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	struct mailgroup_filter_result result;
	enum err err = mailgroup_filter_result(
		buf_slice(&save_proposal(search->save)->result), &result);

	if (err || result.count != 1)
		return flow_end(flow, ERR_SYNTAX);
	err = result.outcomes[0].err;
	if (err == ERR_MOVED || err == ERR_GONE || err == ERR_INUSE)
		return flow_await_move(flow, FIND_TARGET);
	if (err) {
		report(search, left_there("see `murderctl status`" RUN_AGAIN),
		       "UID %u cannot be stored: %s", message_of(search)->uid,
		       err_text(err));
		return end_message(search);
	}
	if (result.outcomes[0].verdict == MAILGROUP_OUTCOME_DONE)
		count_message(search);
	CRASH_POINT("late_stored");
	return flow_go(flow, SKIP_UIDS);
}

static bool is_wild(const struct late_mail *search)
{
	return search->target.uidvalidity ==
		       late_source_of(search->pull).uidvalidity &&
	       message_of(search)->uid > SKIPPED_UID_MAX;
}

/*
 * After `migrate back` the old server goes on from this mailbox's UIDNEXT. New
 * mail there must not get a UID that is recorded as fetched.
 */
static struct flow_next skip_uids(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct late_target *target = &search->target;
	uint32_t uid = message_of(search)->uid;
	const struct mailgroup_adopt_mark command = {
		.target = { .mailbox = target->mailbox, .root = target->root },
		.uidnext = uid + 1,
	};

	if (is_wild(search))
		report(search, (struct finding){ .kind = FINDING_MESSAGES },
		       "has UIDs above %u on the old server; UIDNEXT is not "
		       "raised to them here",
		       SKIPPED_UID_MAX);
	if (target->uidvalidity != late_source_of(search->pull).uidvalidity ||
	    is_wild(search))
		return flow_go(flow, RECORD);
	return flow_propose(
		flow, target->group, MAILGROUP_ADOPT_MARK,
		mailgroup_adopt_mark_encode(&command, flow_command(flow)),
		RECORD);
}

/*
 * The range includes the unused UIDs below, so that it joins the last one. It
 * leaves out those that UIDNEXT has not skipped.
 */
static struct flow_next record(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct listed_message *message = message_of(search);
	struct late_source source = late_source_of(search->pull);
	struct directory_old_copy_put command = { .copy = search->copy,
						  .adds = true };
	uint32_t first = search->pull->first_late;

	if (flow->err == ERR_MOVED || flow->err == ERR_GONE ||
	    flow->err == ERR_INUSE) {
		drop_save(search);
		return flow_await_move(flow, FIND_TARGET);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	if (search->at > 0 && message[-1].uid >= first)
		first = message[-1].uid + 1;
	if (is_wild(search) && first <= SKIPPED_UID_MAX)
		first = message->uid;
	buf_clear(&search->scratch);
	late_set_add(&search->scratch, source, LATE_FETCHED, first,
		     message->uid);
	late_set_add(&search->scratch, source, LATE_TARGETS,
		     search->target.uidvalidity, search->target.uidvalidity);
	command.marks = buf_slice(&search->scratch);
	return flow_propose(
		flow, 0, DIRECTORY_OLD_COPY_PUT,
		directory_old_copy_put_encode(&command, flow_command(flow)),
		RECORDED);
}

static struct flow_next recorded(struct flow *flow)
{
	return end_message(flow->owner);
}

static const struct flow_step steps[] = {
	[BEGIN_FOLDER] = { "begin a folder", begin_folder, THEN(NEXT_MESSAGE) },
	[NEXT_MESSAGE] = { "choose a message", next_message,
			   THEN(FIND_TARGET, END_FOLDER) },
	[FIND_TARGET] = { "find its mailbox", find_target, THEN(PREPARE) },
	[PREPARE] = { "create that, or fetch the message", prepare,
		      THEN(NEXT_MESSAGE, FIND_TARGET, CREATED, JUDGE_FETCH,
			   JUDGE_TWIN),
		      WAITS_LONG },
	[CREATED] = { "subscribe to the mailbox", created,
		      THEN(FIND_TARGET, END_FOLDER), TAKES_ERRORS },
	[JUDGE_FETCH] = { "store the body", judge_fetch,
			  THEN(JUDGE_TWIN, SKIP_UIDS, NEXT_MESSAGE),
			  TAKES_ERRORS },
	[JUDGE_TWIN] = { "look for it here", judge_twin,
			 THEN(STORE, SKIP_UIDS) },
	[STORE] = { "store the message", store, THEN(STORED),
		    IF_MOVED(FIND_TARGET) },
	[STORED] = { "read the result", stored,
		     THEN(SKIP_UIDS, FIND_TARGET, NEXT_MESSAGE) },
	[SKIP_UIDS] = { "raise UIDNEXT", skip_uids, THEN(RECORD) },
	[RECORD] = { "record its UID", record, THEN(RECORDED, FIND_TARGET),
		     TAKES_ERRORS },
	[RECORDED] = { "end the message", recorded, THEN(NEXT_MESSAGE) },
	[END_FOLDER] = { "end the folder", end_folder, THEN_END },
};

const struct flow_table late_fetch_folder =
	FLOW_TABLE("a fetch of late mail", steps);
