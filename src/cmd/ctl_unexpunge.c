/*
 * The results of `unexpunge`, and of its kin for events and cards, as text.
 * The help desk names folders in the same way.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"

#define FOLDER \
	"{if has:user}{user} {end}{if has:folder}{folder}{else}{name}{end}"

void ctl_print_failed_folders(const json_t *result)
{
	uint64_t more = ctl_number(result, "incomplete") -
			field_length(result, "failures");

	ctl_show_on(stderr, result,
		    "{each failures}murderctl: incomplete: " CTL_MAILBOX
		    ": {error}\n{end}");
	if (more > 0)
		(void)tell("incomplete: %" PRIu64 " more folders", more);
}

static const struct ctl_column message_columns[] = {
	{ "id", 8, .text = "{#id}" },
	{ "expunged", -19, .text = "{time:expunged_ms}" },
	{ "size", 10, .text = "{size:bytes}" },
	{ "from", -28, .text = "{from}" },
	{ "subject", .text = "{subject}{if cause=expiry}  (expired)"
			     "{elif cause=admin}  (by an administrator){end}" },
	{ 0 },
};

static const struct ctl_column pull_columns[] = {
	{ "pull", -16, .text = "{pull}" },
	{ "expunged", -19, .text = "{time:expunged_ms}" },
	{ "by", -16, .text = "{deleted_via}:{deleted_by}" },
	{ "messages", 8, .text = "{#messages}" },
	{ "folders", 7, .text = "{#folders}" },
	{ "from", -28, .text = "{from}" },
	{ "subject", .text = "{subject}" },
	{ 0 },
};

/* A table for each mailbox. */
static void print_list(const json_t *messages)
{
	const char *mailbox = NULL;
	struct table table = { 0 };
	const json_t *message;

	FIELD_EACH (messages, message) {
		if (!mailbox || !field_is(message, "name", mailbox)) {
			mailbox = ctl_text(message, "name");
			ctl_show(message, FOLDER ":\n");
			table = (struct table){ 0 };
			ctl_table_begin(&table, message_columns);
		}
		ctl_table_add(&table, message_columns, message);
		ctl_table_print(&table);
	}
}

void ctl_print_unexpunged(const json_t *result)
{
	ctl_print_failed_folders(result);
	if (field_length(result, "pulls") > 0) {
		ctl_show_table(result, "pulls", pull_columns);
		return;
	}
	if (field_is(result, "action", "list"))
		print_list(json_object_get(result, "messages"));
	ctl_show(result,
		 "{if !count}"
		 "{if !incomplete}no such expunged messages are kept\n{end}"
		 "{elif action=list}"
		 "{#count|message|messages} can be brought back\n"
		 "{elif action=purge}{each mailboxes}" FOLDER
		 ": {#messages|message|messages} destroyed\n{end}"
		 "{else}{each mailboxes}" FOLDER
		 ": {#messages|message|messages} brought back\n{end}{end}");
}

/* ---- deleted events and cards ---- */

static const struct ctl_column entry_columns[] = {
	{ .text = "{time:deleted_ms}" },
	{ .width = -40, .text = "{entry}" },
	{ .text = "{title}" },
	{ 0 },
};

void ctl_print_deleted_entries(const json_t *result)
{
	uint64_t count = ctl_number(result, "count");

	ctl_show_table(result, "entries", entry_columns);
	printf("%" PRIu64 " can be brought back\n", count);
	if (count > field_length(result, "entries"))
		puts("not all are listed; choose fewer with --since");
}
