/*
 * Results as text, where a template in the command's row is not enough.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"

/* ---- mailbox deleted ---- */

static void add_deleted_name(const json_t *mailbox, struct buf *out)
{
	uint64_t count = ctl_number(mailbox, "mailboxes");

	(void)ctl_expand(mailbox, "{if has:folder}{folder}{else}{name}{end}",
			 out);
	if (field_flag(mailbox, "is_user"))
		(void)ctl_expand(mailbox, " (the user {user})", out);
	if (count > 1)
		buf_printf(out, " and %" PRIu64 " more", count - 1);
	if (json_object_get(mailbox, "former_user"))
		buf_add_str(out, " (of an earlier user of this name)");
}

static const struct ctl_column deleted_columns[] = {
	{ "id", 6, .text = "{#id}" },
	{ "deleted", -16, .text = "{minute:deleted_ms}" },
	{ "kept until", -16,
	  .text = "{if on_hold}on hold{else}{minute:expires_ms}{end}" },
	{ "messages", 8, .text = "{#messages}", .if_none = "-" },
	{ "size", 11, .text = "{size:octets}", .if_none = "-" },
	{ "mailbox", .format = add_deleted_name },
	{ 0 },
};

const struct ctl_listing ctl_listing_deleted = {
	.key = "mailboxes",
	.if_empty = "no deleted mailboxes",
	.columns = deleted_columns,
};

/* ---- calendar list, addressbook list ---- */

static const struct ctl_column collection_columns[] = {
	{ "name", -24, .text = "{name}" },
	{ "title", -24, .text = "{title}", .if_none = "-" },
	{ "shared with", .text = "{each shares|, }{with} ({access}){else}-{end}"
				 "{?published|; published}" },
	{ 0 },
};

void ctl_print_collections(const json_t *result)
{
	ctl_show_table(result, "collections", collection_columns);
}

/* ---- this node ---- */

void ctl_print_verify(const json_t *result)
{
	uint64_t findings = ctl_number(result, "findings");
	size_t told = field_length(result, "told");

	ctl_show(result,
		 "{#messages|message|messages}, {#bodies|body|bodies}, "
		 "{size:octets} read\n"
		 "{each told}  "
		 "{if has:store}bodies: {elif !has:files}group {#group}: {end}"
		 "{text}\n{end}");
	if (findings > told)
		printf("  and %" PRIu64 " more\n", findings - told);
	ctl_show(result, "{if findings}{#findings|error|errors}"
			 "{else}no errors{end} found\n");
}

/* The lines of a zone file. */
void ctl_print_dns(const json_t *result)
{
	const json_t *record;

	FIELD_EACH (json_object_get(result, "records"), record) {
		printf("%-36s IN %-5s %s", ctl_text(record, "name"),
		       ctl_text(record, "type"), ctl_text(record, "data"));
		ctl_show(record, "{if purpose=dkim_next} ; the next key"
				 "{elif purpose=dkim_old} ; the old key{end}"
				 "{if state} ; {state}{if problem}: "
				 "{problem}{end}{end}\n");
	}
	ctl_show_on(stderr, result, "{if note}note: {note}\n{end}");
}

#define PROBLEMS "{each problems}murderctl: {value}\n{end}"
#define VALUE "{if has:value}{json:value}{else}(none){end}"

void ctl_print_reload(const json_t *result)
{
	ctl_show_on(stderr, result, PROBLEMS);
	ctl_show(result,
		 "{if applied}applied: {list:applied}\n{end}"
		 "{each files}{change}: {path} ({setting})\n{end}"
		 "{if dropped_keys}dropped keys: {list:dropped_keys}\n{end}"
		 "{if needs_restart}needs a restart: {list:needs_restart}\n"
		 "{elif !refused !applied !files !problems}"
		 "the settings are unchanged\n{end}");
	ctl_show_on(stderr, result,
		    "{?refused|murderctl: no setting was changed\n}");
}

void ctl_print_config(const json_t *result)
{
	ctl_show(result,
		 "{each settings}{name} = " VALUE "  # "
		 "{if source=created_level}default of an upgraded cluster"
		 "{else}{source}{end}; "
		 "{if scope=all_or_none}local, but set on all nodes or none"
		 "{elif scope=local}local{else}cluster-wide{end}"
		 "{with pending}; after a {needs}: " VALUE "{end}\n{end}");
	ctl_show_on(stderr, result, PROBLEMS);
}
