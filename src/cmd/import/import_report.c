/*
 * The result of an import: a table for people, or one JSON object.
 */
#include "cmd/import/import_plan.h"

#include <inttypes.h>
#include <stdio.h>

#define NAME_WIDTH_MAX 48 /* columns; a longer name shifts only its own row */

static const struct {
	const char *key;
	const char *text;
} reasons[] = {
#define X(name, key, text, serious) { key, text },
	SKIP_LIST(X)
#undef X
};

static uint64_t count_skipped(const struct plan_folder *folder)
{
	uint64_t count = 0;

	for (size_t i = 0; i < SKIP_COUNT; i++)
		count += folder->skipped[i];
	return count;
}

static json_t *folder_name(const struct plan *plan,
			   const struct plan_folder *folder)
{
	const char *top = plan->options->folder;
	struct buf name = { 0 };
	json_t *text;

	if (!top && folder->path.len == 0)
		top = plan->mailbox ? plan->mailbox : "INBOX";
	if (top)
		buf_printf(&name, "%s%s", top, folder->path.len ? "/" : "");
	buf_add_slice(&name, folder->path);
	text = plan_text(buf_slice(&name));
	buf_fini(&name);
	return text;
}

/* Only for a source that has UIDs. */
static void add_uids(const struct plan_folder *folder, json_t *row)
{
	if (!folder->opened || (!folder->uidvalidity && !folder->uids_lost))
		return;
	field_set(row, "uids_kept", json_boolean(!folder->uids_lost));
	if (folder->uids_lost)
		field_set(row, "uids_lost",
			  plan_text(slice_str(folder->uids_lost)));
	field_set(row, "renumbered", folder->renumbered);
	field_set(row, "uid_conflicts", folder->uid_conflicts);
}

static json_t *folder_json(const struct plan *plan,
			   const struct plan_folder *folder)
{
	json_t *why = json_object();
	json_t *row;

	for (size_t i = 0; i < SKIP_COUNT; i++)
		if (folder->skipped[i])
			field_set(why, reasons[i].key, folder->skipped[i]);
	row = FIELDS("folder", folder_name(plan, folder), "imported",
		     folder->imported, "present", folder->present, "skipped",
		     count_skipped(folder), "why", why, "lost_keywords",
		     folder->lost_keywords);
	add_uids(folder, row);
	return row;
}

static void add_to(json_t *result, const char *key, uint64_t count)
{
	uint64_t sum = ctl_number(result, key) + count;

	field_set(result, key, sum);
}

static json_t *result_json(const struct plan *plan)
{
	json_t *result = json_object();
	json_t *folders = json_array();
	json_t *refused = json_array();

	PLAN_FOREACH (plan, folder) {
		add_to(result, "messages", folder->imported);
		add_to(result, "empty", folder->skipped[SKIP_EMPTY]);
		add_to(result, "mailboxes", folder->opened);
		add_to(result, "present", folder->present);
		add_to(result, "skipped", count_skipped(folder));
		if (folder->opened || count_skipped(folder))
			field_append(folders, folder_json(plan, folder));
		if (folder->refusal && folder->wanted)
			field_append(refused,
				     json_pack("{s:o, s:o}", "folder",
					       plan_text(folder->label), "text",
					       plan_text(slice_str(
						       folder->refusal))));
	}
	field_set(result, "refused", refused);
	field_set(result, "folders", folders);
	json_object_set(result, "problems", plan->problems);
	field_set(result, "dry_run", plan->options->dry_run);
	return result;
}

/* ---- text ---- */

static void add_reasons(const json_t *row, struct buf *out)
{
	const json_t *why = json_object_get(row, "why");

	for (size_t i = 0; i < SKIP_COUNT; i++)
		if (ctl_number(why, reasons[i].key))
			buf_printf(out, "%s%" PRIu64 " %s",
				   out->len > 0 ? ", " : "",
				   ctl_number(why, reasons[i].key),
				   reasons[i].text);
}

static void print_table(const json_t *result, bool dry_run)
{
	const struct ctl_column columns[] = {
		{ "folder", 0, NAME_WIDTH_MAX, .text = "{folder}" },
		{ dry_run ? "new" : "imported", 8, .text = "{#imported}" },
		{ "already there", 13, .text = "{#present}" },
		{ "skipped", 7, .text = "{#skipped}" },
		{ ctl_number(result, "skipped") ? "why" : NULL,
		  .format = add_reasons, .optional = true },
		{ 0 },
	};

	ctl_show_table(result, "folders", columns);
}

static void print_total(const json_t *result)
{
	uint64_t others =
		ctl_number(result, "skipped") - ctl_number(result, "empty");

	ctl_show(result,
		 "{#messages|message|messages} "
		 "{?dry_run|would be }imported"
		 "{if mailboxes>1} into {#mailboxes} mailboxes{end}"
		 "{if present}, {#present} already there{end}"
		 "{if empty}, {#empty|empty one|empty ones} left out{end}");
	if (others)
		printf(", %" PRIu64 " skipped", others);
	printf("\n");
}

static void print_uid_warnings(const json_t *row)
{
	const char *name = ctl_text(row, "folder");

	if (json_object_get(row, "uids_lost") && ctl_number(row, "imported"))
		(void)tell("warning: %s: UIDs not kept, so clients will "
			   "download it again: %s",
			   name, ctl_text(row, "uids_lost"));
	if (ctl_number(row, "renumbered"))
		(void)tell("warning: %s: messages with a new UID, as the "
			   "mailbox is past their own: %" PRIu64,
			   name, ctl_number(row, "renumbered"));
	if (ctl_number(row, "uid_conflicts"))
		(void)tell("warning: %s: UIDs that stand for another message "
			   "than in the source: %" PRIu64
			   "; clients of the old server must clear their cache "
			   "of this folder",
			   name, ctl_number(row, "uid_conflicts"));
}

static void print_warnings(const json_t *result)
{
	const json_t *row;

	FIELD_EACH (json_object_get(result, "refused"), row)
		(void)tell("%s: %s", ctl_text(row, "folder"),
			   ctl_text(row, "text"));
	FIELD_EACH (json_object_get(result, "folders"), row) {
		print_uid_warnings(row);
		if (ctl_number(row, "lost_keywords"))
			(void)tell("warning: %s: keywords left out, being "
				   "unnamed, invalid or too many for a message "
				   "or mailbox: %" PRIu64,
				   ctl_text(row, "folder"),
				   ctl_number(row, "lost_keywords"));
	}
}

void import_report(const struct plan *plan)
{
	json_t *result = result_json(plan);

	if (plan->ctl->json) {
		ctl_print_marked(plan->ctl, result);
	} else {
		print_warnings(result);
		print_table(result, plan->options->dry_run);
		print_total(result);
	}
	json_decref(result);
}
