/*
 * The answer of `message unexpunge`: its report or preview, and the warnings.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/text/units.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/admin_preview.h"
#include "server/admin/admin_wipe.h"
#include "server/admin/helpdesk/unexpunge.h"

/* Each sentence begins with "; ". */
static void warn_of_expiry(const struct unexpunge *job, struct buf *out)
{
	uint64_t first_ms = UINT64_MAX;
	uint64_t count = 0;

	for (size_t i = 0; i < box_count(job); i++) {
		const struct kept_box *box = kept_boxes_at(&job->boxes, i);

		if (box->messages == 0 || box->expires_in_ms == 0)
			continue;
		count += box->messages;
		if (box->expires_in_ms < first_ms)
			first_ms = box->expires_in_ms;
	}
	if (count > 0) {
		buf_printf(out,
			   "; a rule of expiry applies to %" PRIu64
			   " of the messages, and removes the first again in ",
			   count);
		units_format_duration(first_ms, out);
	} else if (job->by_cause[MAILGROUP_BY_EXPIRY] > 0) {
		buf_add_str(out, "; expired messages expire again if their "
				 "rule is still in force, with their age "
				 "counted from now");
	}
}

static void add_warnings(const struct admin_call *call, struct buf *out)
{
	const struct settings *settings = call->node->settings;
	const struct unexpunge *job = call->state;
	uint64_t pulled = job->by_cause[MAILGROUP_BY_ADMIN];

	if (job->lost_keywords)
		buf_add_str(out, "; some messages are back without their "
				 "keywords, because the mailbox has too many "
				 "others");
	if (job->action == UNEXPUNGE_LIST && job->messages > UNEXPUNGE_LIST_MAX)
		buf_add_str(out, "; not all messages are listed; choose fewer "
				 "with --mailbox or --since");
	if (job->messages == 0 && settings->keep_expunged_ms == 0 &&
	    !job->search.pull && (job->causes & 1u << MAILGROUP_BY_CLIENT))
		buf_printf(out,
			   "; this node does not keep %s; see "
			   "store.keep_expunged in murderd.conf(5)",
			   settings->keep_removed_ms > 0
				   ? "mail that clients expunge"
				   : "expunged mail");
	if (job->action == UNEXPUNGE_PURGE && admin_wipe_warning(call))
		buf_printf(out, "; %s", admin_wipe_warning(call));
	if (job->action != UNEXPUNGE_RESTORE)
		return;
	warn_of_expiry(job, out);
	if (pulled > 0 && job->causes == ALL_CAUSES && job->ids.count == 0 &&
	    !job->search.pull)
		buf_printf(out,
			   "; an administrator had expunged %" PRIu64
			   " of the messages, perhaps as dangerous; --cause "
			   "selects",
			   pulled);
}

static int compare_newest_first(const void *a, const void *b)
{
	uint64_t first_ms = field_number(*(json_t *const *)a, "expunged_ms");
	uint64_t second_ms = field_number(*(json_t *const *)b, "expunged_ms");

	return compare_u64(&second_ms, &first_ms);
}

static json_t *list_pulls(struct admin_call *call)
{
	const struct unexpunge *job = call->state;
	json_t **all =
		arena_zalloc(&call->arena, json_object_size(job->pulls) + 1,
			     sizeof(json_t *));
	json_t *items = json_array();
	size_t count = 0;

	FIELD_EACH_KEY (job->pulls, it)
		all[count++] = json_object_iter_value(it);
	qsort(all, count, sizeof(json_t *), compare_newest_first);
	for (size_t i = 0; i < count; i++) {
		json_object_del(all[i], "last_box");
		admin_query_hide_outsiders(call, all[i]);
		json_array_append(items, all[i]);
	}
	return items;
}

static void report(struct admin_call *call)
{
	static const char *const actions[] = { "restore", "list", "purge",
					       "pulls" };
	const struct unexpunge *job = call->state;
	json_t *mailboxes = json_array();
	struct buf *warnings = admin_buf(call);

	for (size_t i = 0; i < box_count(job); i++) {
		const struct kept_box *box = kept_boxes_at(&job->boxes, i);
		json_t *item;

		if (box->messages == 0)
			continue;
		item = kept_box_json(&job->boxes, box);
		field_set(item, "messages", box->messages);
		field_append(mailboxes, item);
	}
	add_warnings(call, warnings);
	admin_shortfall(call, "incomplete", job->incomplete,
			"not all folders are done");
	if (job->action == UNEXPUNGE_RESTORE)
		admin_shortfall(call, "incomplete", job->boxes.excluded,
				"the folders of administrators are left out");
	admin_ok(call,
		 FIELDS("action", actions[job->action], "count", job->messages,
			"mailboxes", mailboxes, "messages",
			json_incref(job->listed), "incomplete", job->incomplete,
			"failures", json_incref(job->failures), "pulls",
			job->pulls ? list_pulls(call) : NULL, "warning",
			warnings->len > 0 ? buf_cstr(warnings) + 2 : NULL));
}

static void add_preview_objects(struct admin_call *call)
{
	const struct unexpunge *job = call->state;

	for (size_t i = 0; i < json_array_size(job->failures); i++) {
		json_t *item = json_array_get(job->failures, i);

		json_object_update_missing(
			admin_preview_object(
				call, slice_str(field_string(item, "name")),
				field_string(item, "error")),
			item);
	}
	for (size_t i = 0; i < box_count(job); i++) {
		const struct kept_box *box = kept_boxes_at(&job->boxes, i);
		json_t *item;

		if (box->messages == 0)
			continue;
		item = kept_box_json(&job->boxes, box);
		field_set(item, "messages", box->messages);
		field_set(item, "bytes", box->bytes);
		json_object_update_new(
			admin_preview_object(call, box->name, NULL), item);
	}
}

/* Nothing takes back a restore for all users either. */
static void end_preview(struct admin_call *call)
{
	static const char *const verbs[] = { "bring back", "list", "destroy",
					     "list" };
	const struct unexpunge *job = call->state;
	bool is_final = job->action == UNEXPUNGE_PURGE ||
			(job->action == UNEXPUNGE_RESTORE && is_for_all(job));
	struct buf *warnings = admin_buf(call);

	add_preview_objects(call);
	admin_would(call,
		    is_final && job->messages > 0 ? ADMIN_FINAL
						  : ADMIN_REVERSIBLE,
		    "%s %" PRIu64 " expunged message%s", verbs[job->action],
		    job->messages, job->messages == 1 ? "" : "s");
	if (job->incomplete > 0)
		admin_preview_note(call,
				   "%" PRIu64 " of the folders or groups would "
				   "be left out",
				   job->incomplete);
	add_warnings(call, warnings);
	if (warnings->len > 0)
		admin_preview_note(call, "%s", buf_cstr(warnings) + 2);
	if (is_final)
		admin_preview_limit(call, "shown_ms", job->newest_ms);
	admin_preview_end(call);
}

void unexpunge_answer(struct admin_call *call)
{
	const struct unexpunge *job = call->state;
	enum err err = call->flow.err;
	const char *why = err_text(err);

	if (err == ERR_GONE)
		why = "the mailbox has just been deleted";
	if (err == ERR_HELD)
		why = ADMIN_ON_HOLD;
	if (!err && admin_is_preview(call))
		end_preview(call);
	else if (!err)
		report(call);
	else
		admin_fail(call, err,
			   "unexpunge stopped after %" PRIu64
			   " messages: %s; it is safe to run the command again",
			   job->messages, why);
}
