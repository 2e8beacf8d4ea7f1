/*
 * Computes the UIDLs as the old server did (import_uidls.h). In dovecot-uidlist
 * a message may have a saved UIDL, the field P, which overrides the format.
 */
#include "cmd/import/import_uidls.h"

#include "base/text/base64.h"
#include "cmd/backup/requests.h"
#include "formats/maildir.h"
#include "io/clock.h"
#include "pop3/uidl.h"
#include "pop3/uidl_format.h"

#define UIDLIST SLICE_LIT("dovecot-uidlist")
#define PART_MAX (48 * 1024) /* what the directory takes */

static bool is_inbox(const struct ctl_import_options *options)
{
	return options->user &&
	       (!options->folder || slice_eq_nocase(slice_str(options->folder),
						    SLICE_LIT("INBOX")));
}

bool import_uidls_check(const struct ctl_import_options *options)
{
	const struct uidl_facts facts = { 1, 1, SLICE_LIT("f"),
					  SLICE_LIT("g") };
	const char *fault = NULL;
	struct buf uidl = { 0 };

	if (!options->uidl_format)
		return true;
	if (!is_inbox(options))
		fault = "is only for an import into the INBOX of --user";
	else if (!uidl_format(slice_str(options->uidl_format), &facts, &uidl) ||
		 !uidl_is_valid(buf_slice(&uidl)))
		fault = "needs a format with %u, %v, %f or %g, such as "
			"%08Xu%08Xv, without spaces";
	if (fault)
		(void)tell("--uidl-format %s", fault);
	buf_fini(&uidl);
	return !fault;
}

/* The line of a UID; both the list and the calls are in the order of UIDs. */
static struct slice line_of(struct slice *list, uint32_t uid)
{
	while (list->len > 0) {
		struct slice rest = *list;
		struct slice line = slice_trim(slice_cut(&rest, '\n'));
		uint64_t number = 0;

		if (slice_to_u64(slice_cut(&line, ' '), UINT32_MAX, &number) &&
		    number > uid)
			break;
		*list = rest;
		if (number == uid)
			return line;
	}
	return SLICE_NONE;
}

/* An empty P stands for the file name. */
static void add_uidl(struct slice format, struct uidl_facts *facts,
		     struct slice fields, struct buf *out)
{
	facts->guid = facts->file;
	while (fields.len > 0 && fields.data[0] != ':') {
		struct slice field = slice_cut(&fields, ' ');

		if (slice_has_prefix(field, SLICE_LIT("G")))
			facts->guid = slice_from(field, 1);
		if (slice_has_prefix(field, SLICE_LIT("P"))) {
			buf_add_slice(out, field.len > 1 ? slice_from(field, 1)
							 : facts->file);
			return;
		}
	}
	if (!uidl_format(format, facts, out))
		buf_clear(out);
}

/* Returns the number of messages whose UIDL is not kept. */
static size_t collect(struct plan *plan, const struct plan_folder *inbox,
		      const char *format, struct uidl_writer *writer)
{
	const struct source_file *file =
		source_child(inbox->filled_by, UIDLIST);
	struct source_view view = { 0 };
	struct slice list = SLICE_NONE;
	struct buf uidl = { 0 };
	size_t left = inbox->count;

	if (file && !source_read(&plan->source, file, SIZE_MAX, &view))
		list = view.bytes;
	(void)slice_cut(&list, '\n');
	for (size_t i = 0; i < inbox->count; i++) {
		struct uidl_facts facts = {
			.uid = inbox->items[i].uid,
			.uidvalidity = inbox->uidvalidity,
			.file = maildir_name_base(inbox->items[i].file->name),
		};

		if (facts.uid == 0)
			continue;
		buf_clear(&uidl);
		add_uidl(slice_str(format), &facts, line_of(&list, facts.uid),
			 &uidl);
		if (uidl_writer_add(writer, facts.uid, buf_slice(&uidl)))
			left--;
	}
	uidl_writer_end(writer);
	buf_fini(&uidl);
	source_view_fini(&view);
	return left;
}

/* NULL, or why it is not stored. */
static const char *send_part(struct plan *plan, size_t number,
			     const struct buf *part)
{
	const char *why = NULL;
	struct buf text = { 0 };
	json_t *answer;

	base64_encode(buf_slice(part), &text);
	if (request_once(plan->ctl, "uidls.put",
			 FIELDS("name", plan->options->user, "number", number,
				"part", buf_slice(&text)),
			 NULL, &answer))
		why = answer ? arena_printf(&plan->source.arena, "%s",
					    ctl_text(answer, "text"))
			     : "the connection to murderd was lost";
	json_decref(answer);
	buf_fini(&text);
	return why;
}

static const char *format_of(const struct plan *plan,
			     const struct source_file *directory)
{
	if (plan->options->uidl_format)
		return plan->options->uidl_format;
	if (source_child(directory, UIDLIST))
		return UIDL_FORMAT_DOVECOT;
	return import_is_cyrus(directory) ? UIDL_FORMAT_CYRUS : NULL;
}

/* Most sites have no POP3, so only --uidl-format makes lost UIDs worth a line.
 */
void import_uidls(struct plan *plan)
{
	const struct plan_folder *inbox = plan_first(plan);
	struct uidl_writer writer = {
		.uidvalidity = inbox->uidvalidity,
		.now_s = (int64_t)(clock_wall_ms(io_clock()) / 1000),
		.part_max = PART_MAX,
	};
	const char *format;
	const char *why = NULL;

	if (!is_inbox(plan->options) || !inbox->filled_by)
		return;
	format = format_of(plan, inbox->filled_by);
	if (!format)
		return;
	if (inbox->uidvalidity == 0 || inbox->uids_lost || inbox->uid_conflicts)
		why = plan->options->uidl_format
			      ? "the UIDs of INBOX were not kept"
			      : NULL;
	else if (collect(plan, inbox, format, &writer) > 0 &&
		 plan->options->uidl_format)
		plan_warn(plan, inbox->filled_by, false,
			  "some messages have no UID, and get a new POP3 UIDL");
	for (size_t i = 0; !why && !plan->options->dry_run && i < writer.count;
	     i++)
		why = send_part(plan, i, &writer.parts[i]);
	if (why)
		plan_warn(plan, inbox->filled_by, true,
			  "its POP3 UIDLs are not kept: %s", why);
	uidl_writer_fini(&writer);
}
