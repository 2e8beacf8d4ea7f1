/*
 * The commands search, fetch, move, expunge, expire and `mailbox sizes`.
 *
 * The selected mailboxes are dealt out to a ring of lanes, and their output is
 * taken in the same order. A lane waits until its page is taken, so the memory
 * does not grow with the number of mailboxes. A mailbox that fails is reported,
 * and the others are still done.
 */
#include <inttypes.h>

#include "imap/grammar.h"
#include "imap/search_program.h"
#include "node/core/cluster_clock.h"
#include "node/flow/flow_directory.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_wipe.h"
#include "server/mail/expiry/expire_rules.h"
#include "server/admin/helpdesk/items.h"
#include "server/admin/helpdesk/lane.h"
#include "server/mail/mailbox/mail_access.h"

#define LANES_MAX 16
#define BACKGROUND_LANES 2
#define QUERY_BYTES_MAX 65536
#define FAILURES_LISTED_MAX 100

/* Each failure may take seconds, so a group is given up after so many in a row.
 */
#define GROUP_FAILURES_MAX 16

#define FOREIGN_TEXT "mail on foreign backends is not included"

struct job {
	struct admin_call *call;
	struct lane_command command;
	struct selection selection;
	bool is_background;
	const char *key; /* of the listing */

	struct list waiting; /* struct selected */
	struct slot {
		struct lane *lane;
		struct selected *selected;
	} slots[LANES_MAX];
	unsigned width;
	uint64_t begun; /* mailboxes; modulo `width`, the next slot */
	uint64_t ended;
	bool awaits_page;
	uint8_t group_failures[DIRECTORY_GROUPS_MAX];
	enum err err;      /* why it was cancelled */
	uint64_t began_ms; /* later mail may have been missed */
	size_t listed;
	bool needs_wipe; /* the request before the work is still to come */
	bool has_enough; /* for the argument "limit"; the rest is cancelled */

	json_t *items;
	json_t *failures;
	uint64_t messages;
	uint64_t bytes;
	uint64_t folders; /* with matches */
	uint64_t incomplete;
	uint64_t unknown;
};

/* ---- dealing out mailboxes ---- */

static void add_failure(struct job *job, const struct selected *selected,
			const char *why)
{
	json_t *item;

	if (job->has_enough || job->incomplete++ >= FAILURES_LISTED_MAX)
		return;
	item = helpdesk_mailbox_item(selected);
	field_set(item, "error", why);
	field_append(job->failures, item);
}

static uint8_t *failures_of(struct job *job, const struct selected *selected)
{
	return &job->group_failures[selected->mailbox.group %
				    DIRECTORY_GROUPS_MAX];
}

/* Reports why not, unless the mailbox is another node's work. */
static bool may_begin(struct job *job, const struct selected *selected)
{
	const struct directory_mailbox *mailbox = &selected->mailbox;

	if (job->err || (job->is_background &&
			 !node_leads(job->call->node, mailbox->group)))
		return false;
	if (mailbox->group == 0)
		add_failure(job, selected, "it is on a foreign backend");
	else if (directory_is_quarantined(mailbox))
		add_failure(
			job, selected,
			"it is in quarantine; see `murderctl mailbox release`");
	else if (*failures_of(job, selected) == GROUP_FAILURES_MAX)
		add_failure(job, selected, LANE_UNAVAILABLE);
	else
		return true;
	return false;
}

static void fill_lanes(struct job *job)
{
	const struct server *server = job->call->node->server;

	LIST_FOREACH_SAFE (&job->waiting, it) {
		struct selected *selected =
			LIST_ENTRY(it, struct selected, link);
		struct slot *slot = &job->slots[job->begun % job->width];

		if (slot->selected)
			return;
		list_remove(&selected->link);
		if (!may_begin(job, selected)) {
			selected_free(&selected);
			continue;
		}
		if (!slot->lane)
			slot->lane = lane_new(
				server->loops[job->begun % server->loop_count],
				&job->command);
		slot->selected = selected;
		lane_begin(slot->lane, selected);
		job->begun++;
	}
}

static void end_mailbox(struct job *job, struct slot *slot,
			struct lane_page *page)
{
	uint8_t *failures = failures_of(job, slot->selected);

	job->messages += page->messages;
	job->bytes += page->bytes;
	job->folders += page->messages > 0 || job->command.action == LANE_SIZES;
	job->unknown += page->is_unknown;
	/* `status` reports a full hold, so a pass of expiry need not. */
	if (page->err && !(job->is_background && page->err == ERR_HELD))
		add_failure(job, slot->selected, buf_cstr(&page->why));
	if (page->err != ERR_UNAVAILABLE)
		*failures = 0;
	else if (*failures < GROUP_FAILURES_MAX)
		++*failures;
	selected_free(&slot->selected);
	job->ended++;
}

/* ---- the steps ---- */

enum {
	DEAL,
	COLLECT,
};

static enum err read_selection(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);
	const struct admin_call *call = flow->owner;
	uint64_t id = field_number(call->args, "user_id");
	struct directory_user user;

	/* The pages are read by the user's name. */
	if (id != 0 && (!directory_user_find(txn, job->selection.user, &user) ||
			user.id != id))
		return ERR_GONE;
	return selection_read(&job->selection, flow->node, txn, &job->waiting);
}

/* After an error the steps go on until all lanes have ended. */
static struct flow_next deal(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (!job->err)
		job->err = flow->err;
	if (!job->err && (flow->node->stopping || admin_poll_gone(job->call)))
		job->err = ERR_CANCELLED;
	if (job->err)
		atomic_store(&job->command.cancelled, true);
	if (!job->err && job->needs_wipe && !list_empty(&job->waiting)) {
		job->needs_wipe = false;
		return admin_wipe_before(flow, DEAL);
	}
	fill_lanes(job);
	if (!job->err && list_empty(&job->waiting) && !job->selection.ended)
		return flow_read_on_worker(flow, 0, read_selection, DEAL);
	if (job->ended == job->begun)
		return flow_end(flow, job->err);
	return flow_go(flow, COLLECT);
}

static void page_ready(struct lane_command *command)
{
	struct job *job = container_of(command, struct job, command);

	if (!job->awaits_page)
		return;
	job->awaits_page = false;
	flow_resume(&job->call->flow, ERR_NONE);
}

static struct flow_next collect(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct slot *slot = &job->slots[job->ended % job->width];
	struct lane_page *page = lane_page(slot->lane);

	job->awaits_page = !page;
	if (!page)
		return flow_wait(COLLECT);
	job->listed += json_array_size(page->items);
	json_array_extend(job->items, page->items);
	json_array_clear(page->items);
	if (page->is_last)
		end_mailbox(job, slot, page);
	else
		lane_continue(slot->lane);
	if (!job->err && job->command.action == LANE_SEARCH &&
	    job->listed >= admin_list_limit(job->call)) {
		job->has_enough = true;
		job->err = ERR_CANCELLED;
	}
	if (admin_put_items(job->call, job->key, job->items) || job->err)
		return flow_go(flow, DEAL);
	return admin_await_event(flow, DEAL);
}

static const struct flow_step steps[] = {
	[DEAL] = { "select mailboxes", deal, THEN(DEAL, COLLECT),
		   TAKES_ERRORS },
	[COLLECT] = { "send their output", collect, THEN(DEAL, COLLECT),
		      WAITS_LONG },
};

static bool earlier_may_be_kept(const struct admin_call *call)
{
	const struct settings *settings = call->node->settings;

	return settings->keep_expunged_ms > 0 || settings->keep_removed_ms > 0;
}

/* How long an administrator can bring back what this call expunges. */
static uint64_t kept_ms(const struct job *job)
{
	const struct settings *settings = job->call->node->settings;

	if (job->command.keeps_nothing)
		return 0;
	return settings->keep_removed_ms > settings->keep_expunged_ms
		       ? settings->keep_removed_ms
		       : settings->keep_expunged_ms;
}

static void report(struct admin_call *call, const struct job *job)
{
	const struct selection *selection = &job->selection;
	json_t *result =
		FIELDS(job->key, json_incref(job->items), "count",
		       job->messages, "folders", job->folders, "incomplete",
		       job->incomplete, "unknown", job->unknown, "failures",
		       json_incref(job->failures), "time_ms", job->began_ms);
	struct buf *warning = &call->warning;
	bool lacks_foreign = selection->all && selection->has_backends;

	if (json_object_get(call->args, "dry") && selection->user.len > 0)
		field_set(result, "user_id",
			  field_number(call->args, "user_id"));
	if (job->command.action == LANE_SIZES)
		field_set(result, "bytes", job->bytes);
	if (job->command.action == LANE_EXPUNGE)
		field_set(result, "kept_ms", kept_ms(job));
	json_object_set(result, "pull", json_object_get(call->args, "pull"));
	if (admin_within(call).len > 0)
		field_set(result, "excluded", selection->excluded);
	/* The rules of expiry are only for this cluster's own mail. */
	if (lacks_foreign && job->command.action == LANE_EXPIRE)
		buf_add_str(warning, FOREIGN_TEXT);
	else if (!lacks_foreign && !selection->found)
		buf_add_str(warning, "no user has such a folder");
	if (selection->is_outvoted)
		buf_printf(warning,
			   "%sthis node's rules were applied only as far as a "
			   "majority of the backends has them too",
			   warning->len > 0 ? ", and " : "");
	if (job->command.keeps_nothing && earlier_may_be_kept(call))
		buf_printf(warning,
			   "%scopies that were expunged earlier may still be "
			   "kept; see `murderctl message unexpunge --purge`",
			   warning->len > 0 ? ", and " : "");
	if (job->command.keeps_nothing && admin_wipe_warning(call))
		buf_printf(warning, "%s%s", warning->len > 0 ? ", and " : "",
			   admin_wipe_warning(call));
	if (job->unknown > 0)
		admin_outcome_unknown(call);
	admin_shortfall(call, "incomplete", job->incomplete,
			"not all folders are known to be done; try again");
	admin_shortfall(call, "incomplete",
			lacks_foreign && job->command.action != LANE_EXPIRE,
			FOREIGN_TEXT);
	admin_ok(call, result);
}

static const char *why_stopped(const struct admin_call *call, enum err err)
{
	if (err == ERR_DENIED)
		return "your rights were withdrawn";
	return call->node->stopping
		       ? "this node is stopping; run the command on another"
		       : "cannot read the directory; see `murderctl status`";
}

static void finish(struct admin_call *call)
{
	const struct job *job = call->state;
	const struct selection *selection = &job->selection;

	/* As an argument, it is also in the audit log. */
	if (job->command.pull.len > 0 && job->messages + job->unknown > 0)
		field_set(call->args, "pull", job->command.pull);
	if (job->unknown > 0)
		admin_outcome_unknown(call);
	if (job->err == ERR_GONE)
		admin_fail(call, ERR_NOTFOUND,
			   "stopped after %" PRIu64
			   " messages: the user was renamed or removed",
			   job->messages);
	else if (job->err && !job->has_enough)
		admin_fail(call, job->err,
			   "stopped after %" PRIu64 " messages: %s",
			   job->messages, why_stopped(call, job->err));
	else if (selection->found || selection->all)
		report(call, job);
	else if (selection->mailbox.len > 0)
		admin_fail(call, ERR_NOTFOUND, "no mailbox \"%.*s\"; %s",
			   SLICE_FMT(selection->mailbox),
			   selection->user.len > 0
				   ? "see `murderctl mailbox list --user`"
				   : "give an internal name, or add --user or "
				     "--all");
	else
		admin_fail(call, ERR_NOTFOUND,
			   "the user has no mailboxes in this cluster");
}

static void destroyed(struct admin_call *call)
{
	const struct job *job = call->state;

	if (job->needs_wipe) /* it has found no mailbox */
		finish(call);
	else
		admin_wipe_after(call, finish);
}

/* ---- arguments ---- */

static bool has(const struct admin_call *call, const char *name)
{
	return json_object_get(call->args, name) != NULL;
}

/* Sequence numbers and "*" change with each removal. Depth: SEARCH_DEPTH_MAX */
static bool goes_by_position(const struct search_node *node)
{
	for (; node; node = node->next)
		if (node->key == SEARCH_SEQS || search_names_last_uid(node) ||
		    goes_by_position(node->child))
			return true;
	return false;
}

/* Depth: SEARCH_DEPTH_MAX. */
static bool uses_saved_result(const struct search_node *node)
{
	for (; node; node = node->next)
		if (((node->key == SEARCH_UIDS || node->key == SEARCH_SEQS) &&
		     node->set.written.saved) ||
		    uses_saved_result(node->child))
			return true;
	return false;
}

/* False: the call has failed. */
static bool check_keys(struct admin_call *call, enum lane_action action,
		       const struct imap_search *program)
{
	if (uses_saved_result(program->root))
		return admin_fail(call, ERR_INVALID,
				  "\"$\" is the saved result of an IMAP "
				  "session; give UIDs as in `UID 5:9`");
	if (program->first_thread)
		return admin_fail(call, ERR_INVALID,
				  "THREADID works only in an IMAP session; "
				  "search by SUBJECT or HEADER References");
	if ((action == LANE_MOVE || action == LANE_EXPUNGE) &&
	    goes_by_position(program->root))
		return admin_fail(
			call, ERR_INVALID,
			"sequence numbers and \"*\" name other messages after "
			"each change; use ALL, or UIDs as in `UID 5:9`");
	return true;
}

/* False: the call has failed. */
static bool check_query(struct admin_call *call, enum lane_action action,
			struct slice query)
{
	struct imap_search_args args = { 0 };
	struct arena arena = { 0 };
	struct imap_scan scan = { .pos = query.data, .arena = &arena };
	bool valid;

	if (query.len == 0 || query.len > QUERY_BYTES_MAX)
		return admin_fail(
			call, ERR_INVALID,
			"give an IMAP search of at most %d bytes, such as "
			"FROM example.org",
			QUERY_BYTES_MAX);
	scan.end = query.data + query.len;
	valid = imap_grammar_keys(&scan, false, &args) && imap_scan_end(&scan);
	if (valid && args.text.keys.len != query.len)
		valid = imap_scan_fail(
			&scan, "The search is UTF-8 and takes no CHARSET");
	if (!valid)
		admin_fail(call, ERR_SYNTAX,
			   "invalid search at the end of `%.*s`: %s; see "
			   "`murderctl help message search`",
			   (int)(scan.pos - query.data),
			   (const char *)query.data,
			   scan.error ? scan.error : "Syntax error");
	valid = valid && check_keys(call, action, args.program);
	arena_fini(&arena);
	return valid;
}

/* False: the call has failed. */
static bool check_exceptions(struct admin_call *call, struct slice keys)
{
	bool valid = !has(call, "except") ||
		     (keys.len > 0 && keys.len <= QUERY_BYTES_MAX);
	uint64_t mailbox;
	uint32_t uid;

	while (valid && keys.len > 0)
		valid = helpdesk_next_key(&keys, &mailbox, &uid);
	return valid ||
	       admin_fail(call, ERR_INVALID,
			  "the exceptions must be keys from a search, such as "
			  "12:7,31:4, of at most %d bytes",
			  QUERY_BYTES_MAX);
}

/* Returns what is wrong, or NULL. An empty value never selects more. */
static const char *take_selection(const struct admin_call *call,
				  enum lane_action action,
				  struct selection *selection)
{
	selection->user = admin_text_or_none(call, "user");
	selection->mailbox = admin_text_or_none(call, "mailbox");
	selection->all = admin_is(call, "all", "yes");
	selection->caller = &call->caller;
	selection->with_held = action == LANE_SEARCH || action == LANE_FETCH;
	if (selection->all && selection->user.len > 0)
		return "give either --user or --all, not both";
	if (has(call, "mailbox") && selection->mailbox.len == 0)
		return "--mailbox needs a name";
	if (!selection->all &&
	    selection->user.len + selection->mailbox.len == 0)
		return "give --user NAME or --all";
	if (action == LANE_MOVE) {
		selection->target = admin_text_or_none(call, "target");
		if (selection->target.len == 0)
			return "give the target folder with --to";
	}
	if (action == LANE_EXPIRE) {
		selection->is_background = has(call, "background");
		if (!expire_rules_exist(call->node))
			return "this node has no rules of expiry; see expire "
			       "in murderd.conf(5)";
		selection->expiry_ms = node_expiry_time_ms(call->node);
		if (selection->expiry_ms == 0)
			return "the cluster's time is not known; see "
			       "`murderctl status`";
	}
	return NULL;
}

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	for (unsigned i = 0; i < LANES_MAX; i++)
		if (job->slots[i].lane)
			lane_close(&job->slots[i].lane);
	selection_fini(&job->selection);
}

/* A replica below FEATURE_PULLS would not find the messages by it. */
static struct slice new_pull_id(const struct job *job)
{
	if (job->command.action != LANE_EXPUNGE || job->command.only_counts ||
	    kept_ms(job) == 0 || !node_has(job->call->node, FEATURE_PULLS))
		return SLICE_NONE;
	return slice_str(arena_printf(&job->call->arena, "%016" PRIx64,
				      random_u64(random_secure())));
}

/* admin_folder_resolve has made the directory current, and found the user. */
static void start(struct admin_call *call, enum lane_action action,
		  const char *key)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);
	struct lane_command *command = &job->command;
	const char *fault = take_selection(call, action, &job->selection);

	command->action = action;
	command->only_counts = has(call, "dry") || has(call, "uids");
	command->query = action == LANE_SIZES || action == LANE_EXPIRE
				 ? SLICE_LIT("ALL")
				 : admin_text_or_none(call, "query");
	command->now_s = (int64_t)(node_guarded_time_ms(call->node) / 1000);
	command->confirmed_s = json_integer_value(json_object_get(
				       call->args, "confirmed_ms")) /
			       1000;
	command->keeps_nothing = has(call, "no-keep");
	command->caller = call->caller.name;
	command->caller_domain = admin_within(call);
	command->page_ready = page_ready;
	command->except = admin_text_or_none(call, "except");
	job->call = call;
	job->needs_wipe = command->keeps_nothing && !command->only_counts;
	command->pull = new_pull_id(job);
	job->began_ms = node_time_ms(call->node);
	job->key = command->only_counts ? "mailboxes" : key;
	job->is_background = has(call, "background");
	job->width = job->is_background ? BACKGROUND_LANES : LANES_MAX;
	job->items = admin_keep(call, json_array());
	job->failures = admin_keep(call, json_array());
	list_init(&job->waiting);
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else if (!check_query(call, action, command->query) ||
		 !check_exceptions(call, command->except))
		return;
	else if (job->needs_wipe)
		admin_start(call, steps, ARRAY_LEN(steps), destroyed);
	else
		admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_mail_search(struct admin_call *call)
{
	start(call, LANE_SEARCH, "messages");
}

void admin_mail_fetch(struct admin_call *call)
{
	start(call, LANE_FETCH, "pieces");
}

void admin_mail_move(struct admin_call *call)
{
	start(call, LANE_MOVE, "mailboxes");
}

void admin_mail_expunge(struct admin_call *call)
{
	start(call, LANE_EXPUNGE, "mailboxes");
}

void admin_mail_expire(struct admin_call *call)
{
	start(call, LANE_EXPIRE, "mailboxes");
}

void admin_mailbox_sizes(struct admin_call *call)
{
	start(call, LANE_SIZES, "mailboxes");
}
