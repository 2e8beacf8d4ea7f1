/*
 * user erase, user erasures.
 *
 * The command begins an erasure and watches it. The work is done by
 * server/erasure/erasures.c, and goes on if the caller hangs up.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "cluster/directory/undo/erasure_begin.h"
#include "node/control/reports.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "node/settings/backup_marks.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/erasure/erasure_report.h"
#include "server/erasure/erasures.h"
#include "server/objects/wiped.h"

#define LOOK_MS 100
#define STALLED_MS 10000   /* while a mail group or a node does not answer */
#define PATIENCE_MS 600000 /* for one step */

struct erasing {
	struct slice default_domain;
	struct erasure erasure;
	bool has_begun;
	struct buf *why; /* of a refusal */

	enum erasure_step step; /* as last seen */
	uint64_t step_ms;       /* since then */
	uint64_t moving_ms;     /* when nothing was last in its way */
};

/* ---- who it is ---- */

static enum err choose(struct admin_call *call, struct slice subjects,
		       struct erasure_subject *chosen_r)
{
	static const char *const kinds[] = { "the present user", "removed",
					     "erased" };
	const struct erasing *e = call->state;
	const struct erasure_subject *all = (const void *)subjects.data;
	const size_t count = subjects.len / sizeof(*all);
	const uint64_t id =
		admin_number(call, "id", field_number(call->args, "user_id"));

	for (size_t i = 0; i < count; i++) {
		*chosen_r = all[i];
		if (all[i].id == id || (id == 0 && count == 1))
			return ERR_NONE;
	}
	if (count == 0) {
		buf_add_str(e->why, "no user has or has had this name");
		return ERR_NOTFOUND;
	}
	buf_add_str(e->why,
		    id != 0 ? "none of its users has that id; give one of"
			    : "several users have had this name; "
			      "give the id of one:");
	for (size_t i = 0; i < count; i++)
		buf_printf(e->why, "%s %" PRIu64 " (%s)", i > 0 ? "," : "",
			   all[i].id, kinds[all[i].kind]);
	return ERR_INVALID;
}

/* The refusals of BEGIN, which apply checks again. */
static const char *explain(enum err err)
{
	if (err == ERR_HELD)
		return "the user's mail is on hold, which outranks an "
		       "erasure; see `murderctl user hold --end`";
	if (err == ERR_INUSE)
		return "the user's mail is being migrated or imported; wait "
		       "for that, or cancel it";
	if (err == ERR_CANNOT)
		return "the user's mail is on another server; delete it there, "
		       "and run `murderctl user set --local` first";
	if (err == ERR_LIMIT)
		return "the cluster has as many erasures as a snapshot can "
		       "record";
	return NULL;
}

static enum err check(struct store_txn *txn,
		      const struct erasure_subject *subject)
{
	struct erasure erasure = { .id = 0 };
	unsigned count = 0;

	while (erasure_next(txn, erasure.id, false, &erasure))
		if (++count == ERASURES_MAX)
			return ERR_LIMIT;
	return subject->kind == ERASURE_OF_USER
		       ? erasure_check_user(txn, subject->id, subject->name)
		       : ERR_NONE;
}

static void count_mail(struct admin_call *call, struct store_txn *txn,
		       const struct erasure *erasure)
{
	struct directory_mailbox mailbox;
	struct directory_intent intent;
	struct directory_walk walk;
	struct buf inbox = { 0 };
	uint64_t id;

	names_add_inbox(erasure->name, &inbox);
	directory_mailbox_walk(&walk, txn, buf_slice(&inbox), SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		if (mailbox.root == erasure->id)
			admin_preview_mailbox(call, NULL, mailbox.group,
					      mailbox.id);
	directory_walk_end(&walk);
	directory_intent_walk(&walk, txn, 0);
	while (directory_intent_next(&walk, &intent))
		while (erasure_owns(txn, erasure, &intent) &&
		       directory_intent_next_id(&intent, &id))
			admin_preview_mailbox(call, NULL, intent.group, id);
	directory_walk_end(&walk);
	buf_fini(&inbox);
}

static void describe(struct admin_call *call, struct store_txn *txn)
{
	const struct erasing *e = call->state;

	admin_preview_limit(call, "user_id", e->erasure.id);
	if (e->has_begun) {
		admin_would(call, ADMIN_REVERSIBLE,
			    "report on the erasure of %.*s, which has begun",
			    SLICE_FMT(e->erasure.name));
		return;
	}
	admin_would(call, ADMIN_FINAL, "erase user %.*s",
		    SLICE_FMT(e->erasure.name));
	admin_preview_note(call,
			   "no restore will bring the user back; every node "
			   "rewrites its files%s",
			   wiped_has_written(txn)
				   ? ", and the bucket's objects that have any "
				     "deleted mail"
				   : "");
	count_mail(call, txn, &e->erasure);
}

static enum err prepare(struct admin_call *call, struct store_txn *txn)
{
	struct erasing *e = call->state;
	struct erasure_site site = {
		.cluster = slice_str(call->node->identity.cluster),
		.default_domain = e->default_domain,
	};
	struct erasure_subject subject;
	struct buf subjects = { 0 };
	enum err err;

	erasure_find_subjects(txn, admin_name(call), e->default_domain,
			      &subjects);
	err = choose(call, buf_slice(&subjects), &subject);
	buf_fini(&subjects);
	if (err)
		return err;
	e->has_begun = subject.kind == ERASURE_OF_ERASED;
	err = e->has_begun ? ERR_NONE : check(txn, &subject);
	if (err)
		return err;
	if (!directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_ORIGIN),
				    &site.origin))
		site.origin = SLICE_NONE;
	e->erasure = erasure_prepare(txn, &subject, &site, &call->arena);
	if (admin_is_preview(call))
		describe(call, txn);
	return ERR_NONE;
}

/* ---- watching ---- */

static bool groups_answer(const struct node *node, struct store_txn *txn)
{
	struct directory_group group;
	struct directory_walk walk;
	bool all = true;

	directory_group_walk(&walk, txn);
	while (all && directory_group_next(&walk, &group))
		all = reports_leader(node->reports, group.group) != 0;
	directory_walk_end(&walk);
	return all;
}

/* Does a node that is up owe a wipe, or does none owe one? */
static bool nodes_are_wiping(const struct node *node, struct store_txn *txn,
			     uint64_t index)
{
	struct directory_member member;
	struct directory_walk walk;
	bool is_owed = false;
	bool is_working = false;
	struct slice reason;

	directory_member_walk(&walk, txn);
	while (wipe_next_unserved(&walk, index, &member, &reason)) {
		is_owed = true;
		is_working |= reason.len == 0 &&
			      (member.node == node->identity.node ||
			       reports_age_ms(node->reports, member.node) <
				       REPORTS_BELIEVED_MS);
	}
	directory_walk_end(&walk);
	return is_working || !is_owed;
}

/* The bucket takes days, so it is not waited for. */
static bool is_worth_waiting(struct admin_call *call,
			     const struct erasure *erasure)
{
	struct erasing *e = call->state;
	const uint64_t now_ms = admin_now_ms(call);

	if (erasure->step != e->step) {
		e->step = erasure->step;
		e->step_ms = e->moving_ms = now_ms;
	}
	if (admin_is(call, "wait", "no") || admin_is_gone(call) ||
	    call->node->stopping || erasure->is_recorded)
		return false;
	/* A backup that follows must be of a later second. */
	if (erasure->step > ERASURE_WIPING)
		return node_time_ms(call->node) / 1000 ==
		       erasure->time_ms / 1000;
	if (erasure->step == ERASURE_WIPING
		    ? nodes_are_wiping(call->node, call->txn,
				       erasure->wipe_index)
		    : groups_answer(call->node, call->txn))
		e->moving_ms = now_ms;
	return now_ms - e->moving_ms < TUNED(erase_stalled_ms, STALLED_MS) &&
	       now_ms - e->step_ms < PATIENCE_MS;
}

static void report(struct admin_call *call, const struct erasure *erasure)
{
	struct buf *obstacle = admin_buf(call);
	json_t *result;

	if (erasure->step != ERASURE_DONE)
		wiped_describe_obstacle(call->node, call->txn, obstacle);
	result = erasure_report(call->txn, call->node->settings, erasure,
				buf_slice(obstacle));
	if (!admin_is(call, "wait", "no"))
		admin_shortfall(call, "incomplete",
				field_length(result, "left"),
				"the erasure has not ended; the cluster goes "
				"on with it, and this command reports again");
	admin_ok(call, result);
}

static void look(struct admin_call *call);

static void watch(struct admin_call *call)
{
	const struct erasing *e = call->state;
	struct erasure erasure;

	if (!erasure_find(call->txn, e->erasure.id, &erasure)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "the erasure has begun, but this node cannot read "
			   "it; see `murderctl user erasures`");
	} else if (!is_worth_waiting(call, &erasure)) {
		report(call, &erasure);
	} else if (admin_read_end(call)) {
		admin_progress_step(call,
				    erasure.step < ERASURE_WIPING
					    ? SLICE_LIT("deleting the mail")
					    : SLICE_LIT("wiping the nodes"),
				    erasure.step - 1, ERASURE_WIPING);
		admin_after(call, LOOK_MS, look);
	}
}

static void look(struct admin_call *call)
{
	admin_read(call, watch);
}

/* ---- user erase ---- */

static void refuse(struct admin_call *call, enum err err)
{
	const struct erasing *e = call->state;

	if (e->why->len == 0)
		buf_add_str(e->why,
			    explain(err) ? explain(err) : err_text(err));
	admin_fail(call, err, "cannot erase \"%.*s\": %s",
		   SLICE_FMT(admin_name(call)), buf_cstr(e->why));
}

/* ERR_EXISTS: another call has begun it. */
static void begun(struct admin_call *call)
{
	if (call->flow.err && call->flow.err != ERR_EXISTS)
		refuse(call, call->flow.err);
	else
		admin_read_index(call, look);
}

static void prepared(struct admin_call *call)
{
	const struct erasing *e = call->state;
	const struct directory_user_erase command = { .action = ERASURE_BEGIN,
						      .erasure = e->erasure };

	if (call->flow.err)
		refuse(call, call->flow.err);
	else if (admin_is_preview(call))
		admin_preview_end(call);
	else if (e->has_begun)
		look(call);
	else
		admin_try_propose(
			call, 0, DIRECTORY_USER_ERASE,
			directory_user_erase_encode(&command, admin_body(call)),
			begun);
}

void admin_user_erase(struct admin_call *call)
{
	struct erasing *e = admin_new_state(call, sizeof(*e), NULL);

	e->why = admin_buf(call);
	e->default_domain = user_names_default_domain(call->node->settings);
	if (node_has(call->node, FEATURE_ERASURE))
		admin_read_on_pool(call, prepare, prepared);
	else
		admin_fail(call, ERR_VERSION,
			   "cannot erase a user before all nodes are upgraded; "
			   "see `murderctl upgrade finish`");
}

/* ---- user erasures ---- */

/* The open ones come first: they are part 0. */
static void list(struct admin_call *call, struct store_txn *txn,
		 struct admin_page *page)
{
	struct erasure erasure = { .id = 0 };

	if (page->after.len == sizeof(erasure.id))
		memcpy(&erasure.id, page->after.data, sizeof(erasure.id));
	while (!page->is_full && page->part < 2) {
		if (!erasure_next(txn, erasure.id, page->part == 0, &erasure)) {
			page->part++;
			erasure.id = 0;
			continue;
		}
		admin_page_visit(page,
				 slice_of(&erasure.id, sizeof(erasure.id)), 0);
		if ((page->part == 0 || erasure.step == ERASURE_DONE) &&
		    admin_list_matches(call, erasure.name))
			field_append(page->items,
				     erasure_report(txn, call->node->settings,
						    &erasure, SLICE_NONE));
	}
}

void admin_user_erasures(struct admin_call *call)
{
	admin_list(call, "erasures", list);
}
