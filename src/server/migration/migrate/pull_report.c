/*
 * What the last pass has copied, and what it could not keep.
 */
#include "server/migration/migrate/pull_impl.h"

/* The ways in which a message can differ from its original. */
enum defect {
	DEFECT_UNREADABLE,
	DEFECT_TOO_LARGE,
	DEFECT_KEYWORDS,
	DEFECT_EMPTY,
	DEFECT_SIZE,
	DEFECT_DATE,
	DEFECT_COUNT,
};

struct report {
	const struct pull *pull;
	pull_finding *finding;
	void *arg;
	struct pull_totals totals;
	struct buf text;
	const char *cure;   /* of the next finding; may be NULL */
	struct buf example; /* the first folder that clients know differently */
	struct buf example_cure;
	uint64_t renamed;
};

static void emit(struct report *report, enum finding_kind kind,
		 enum pull_severity severity, const struct folder *folder)
{
	const struct finding finding = {
		.kind = kind,
		.severity = severity,
		.folder = folder ? buf_slice(&folder->name) : SLICE_NONE,
		.text = buf_slice(&report->text),
		.cure = report->cure,
	};

	report->totals.losses += severity == PULL_LOSS;
	if (report->finding)
		report->finding(report->arg, &finding);
	buf_clear(&report->text);
	report->cure = NULL;
}

static void add_reason(struct report *report, const struct folder *folder)
{
	if (folder->why.len > 0)
		buf_printf(&report->text, " (%.*s)",
			   SLICE_FMT(buf_slice(&folder->why)));
}

/* ---- messages ---- */

static enum pull_severity
describe(struct report *report, const struct folder *folder, enum defect defect)
{
	struct buf *text = &report->text;

	switch (defect) {
	case DEFECT_UNREADABLE:
		buf_add_str(text, "the old server cannot deliver the message");
		add_reason(report, folder);
		return PULL_LOSS;
	case DEFECT_TOO_LARGE:
		report->cure = "raise message_max";
		buf_printf(
			text, "larger than message_max (%llu bytes)",
			(unsigned long long)report->pull->config.message_max);
		return PULL_LOSS;
	case DEFECT_KEYWORDS:
		buf_printf(text,
			   "keywords such as \"%.*s\" cannot be stored; a "
			   "mailbox can have %d and a message %d, each an IMAP "
			   "atom of up to %d bytes",
			   SLICE_FMT(folder->keywords.refused),
			   MAILBOX_KEYWORDS_MAX, MAILGROUP_KEYWORDS_MAX,
			   MAILGROUP_KEYWORD_NAME_MAX);
		return PULL_LOSS;
	case DEFECT_EMPTY:
		buf_add_str(text, "has no bytes and is left out");
		break;
	case DEFECT_SIZE:
		buf_add_str(text, "the size differs from RFC822.SIZE; copied "
				  "as the server delivered it");
		break;
	case DEFECT_DATE:
		buf_add_str(text, "has no valid date, and gets 1 January 1970");
		break;
	case DEFECT_COUNT:
		break;
	}
	return PULL_NOTE;
}

static void classify(struct report *report,
		     const struct listed_message *message,
		     struct uidset found[DEFECT_COUNT])
{
	const struct pull_config *config = &report->pull->config;
	bool sized = message->size != MESSAGE_SIZE_UNKNOWN;
	bool stored = message->state == MESSAGE_STORED;
	const bool has[DEFECT_COUNT] = {
		[DEFECT_UNREADABLE] = message->state == MESSAGE_UNREADABLE,
		[DEFECT_TOO_LARGE] = message->state == MESSAGE_TOO_LARGE ||
				     (config->dry_run && sized &&
				      message->size > config->message_max),
		[DEFECT_KEYWORDS] = message->lacks_keywords,
		[DEFECT_EMPTY] = message->state == MESSAGE_EMPTY,
		[DEFECT_SIZE] = stored && sized &&
				message->size != message->stored_size,
		[DEFECT_DATE] = message->lacks_date,
	};

	for (int defect = 0; defect < DEFECT_COUNT; defect++) {
		if (has[defect])
			uidset_add(&found[defect], message->uid, message->uid);
	}
	report->totals.messages += stored || config->dry_run;
	if (stored)
		report->totals.bytes += message->stored_size;
	else if (config->dry_run && sized)
		report->totals.bytes += message->size;
}

static void report_messages(struct report *report, const struct folder *folder)
{
	struct uidset found[DEFECT_COUNT] = { 0 };

	for (size_t i = 0; i < folder->messages.count; i++)
		classify(report, &folder->messages.items[i], found);
	for (int defect = 0; defect < DEFECT_COUNT; defect++) {
		if (found[defect].count == 0)
			continue;
		buf_add_str(&report->text, "UID ");
		uidset_format(&found[defect], &report->text);
		buf_add_str(&report->text, ": ");
		emit(report,
		     defect <= DEFECT_TOO_LARGE ? FINDING_MAIL_LEFT
						: FINDING_MESSAGES,
		     describe(report, folder, (enum defect)defect), folder);
		uidset_fini(&found[defect]);
	}
}

/* ---- folders ---- */

static void report_acl(struct report *report, const struct folder *folder)
{
	bool personal = names_is_personal(report->pull->config.top);

	if (!folder->has_acl) {
		buf_printf(&report->text,
			   "the old server does not show its ACL, so %s",
			   personal ? "only the owner gets access"
				    : "it gets an empty one");
		emit(report, FINDING_NARROWER, personal ? PULL_NOTE : PULL_LOSS,
		     folder);
	}
	if (folder->acl.narrower) {
		buf_add_str(&report->text,
			    "its ACL has entries that grant nothing here: they "
			    "are not valid, or too many");
		emit(report, FINDING_NARROWER, PULL_NOTE, folder);
	}
}

static void report_name(struct report *report, const struct folder *folder)
{
	const struct pull_config *config = &report->pull->config;
	struct slice before = buf_slice(&folder->shown);
	struct buf after = { 0 };

	if (folder->altered) {
		buf_printf(&report->text,
			   "renamed, as \"%.*s\" cannot be stored as it is",
			   SLICE_FMT(before));
		emit(report, FINDING_NAMES, PULL_NOTE, folder);
		return;
	}
	/* In a Cyrus murder, clients already see this cluster's names. */
	if (!config->cyrus &&
	    namespace_to_client(&config->view, buf_slice(&folder->name),
				&after) &&
	    !slice_eq(before, buf_slice(&after)) && report->renamed++ == 0) {
		const struct source_folder names = { buf_slice(&folder->raw),
						     before,
						     buf_slice(&folder->name) };

		source_name_cure(&report->pull->view, names, &config->view,
				 &report->example_cure);
		buf_printf(&report->example, "\"%.*s\" becomes \"%.*s\"",
			   SLICE_FMT(before), SLICE_FMT(buf_slice(&after)));
	}
	buf_fini(&after);
}

/* `folder` is NULL for the user's entries of the server. */
static void report_metadata(struct report *report, const struct folder *folder)
{
	const struct metadata_outcome *outcome =
		folder ? &folder->metadata : &report->pull->server_metadata;

	if (outcome->unreadable) {
		buf_add_str(&report->text,
			    "the old server refuses to show its METADATA");
		emit(report, FINDING_METADATA, PULL_NOTE, folder);
	} else if (outcome->lost) {
		buf_add_str(&report->text,
			    "some METADATA entries are too large, too many or "
			    "not valid; remove them on the old server");
		emit(report, FINDING_METADATA, PULL_LOSS, folder);
	}
}

static void report_folder(struct report *report, const struct folder *folder)
{
	if (folder->failures >= PULL_FAILURES_MAX) {
		buf_add_str(&report->text, "the folder cannot be read");
		add_reason(report, folder);
		emit(report, FINDING_MAIL_LEFT, PULL_LOSS, folder);
		return;
	}
	report->totals.folders++;
	if (folder->miscounts >= PULL_FAILURES_MAX) {
		buf_printf(&report->text,
			   "the old server counts %u messages but lists %zu",
			   folder->merged.exists, folder->messages.count);
		emit(report, FINDING_MAIL_LEFT, PULL_LOSS, folder);
	}
	report_name(report, folder);
	report_acl(report, folder);
	report_metadata(report, folder);
	report_messages(report, folder);
}

static void report_collections(const struct report *report)
{
	struct slice names = buf_slice(&report->pull->collections);

	while (report->finding && names.len > 0)
		report->finding(
			report->arg,
			&(struct finding){
				.kind = FINDING_OTHER,
				.folder = slice_cut(&names, 0),
				.text = SLICE_LIT(PULL_COLLECTION_NOTE) });
}

struct pull_totals pull_report(const struct pull *pull, pull_finding *finding,
			       void *arg)
{
	struct report report = { .pull = pull, .finding = finding, .arg = arg };

	for (const struct folder *folder = pull_folder_after(pull, NULL);
	     folder; folder = pull_folder_after(pull, folder)) {
		if (pull_describe_omission(folder, &report.text))
			emit(&report,
			     folder->listed ? FINDING_DOUBLED
					    : FINDING_LEFT_OUT,
			     PULL_NOTE, folder);
		if (folder->listed)
			report_folder(&report, folder);
	}
	report_metadata(&report, NULL);
	report_collections(&report);
	if (report.renamed > 0) {
		buf_printf(&report.text,
			   "clients will see new names for %llu %s (%s) and "
			   "download them again; see the namespace settings",
			   (unsigned long long)report.renamed,
			   report.renamed == 1 ? "folder" : "folders",
			   buf_cstr(&report.example));
		report.cure = buf_cstr(&report.example_cure);
		emit(&report, FINDING_NAMES, PULL_NOTE, NULL);
	}
	buf_fini(&report.text);
	buf_fini(&report.example);
	buf_fini(&report.example_cure);
	return report.totals;
}

bool pull_has_folder(const struct pull *pull, struct slice name)
{
	const struct folder *folder = pull_folder_find(pull, name);

	return folder && folder->listed;
}

const struct message_list *pull_top_messages(const struct pull *pull,
					     uint32_t *uidvalidity_r)
{
	const struct folder *folder = pull_folder_find(pull, pull->config.top);

	if (!folder || !folder->listed)
		return NULL;
	*uidvalidity_r = folder->status.uidvalidity;
	return &folder->messages;
}

void pull_each_acl(const struct pull *pull, pull_acl_visit *visit, void *arg)
{
	for (const struct folder *folder = pull_folder_after(pull, NULL);
	     folder; folder = pull_folder_after(pull, folder)) {
		if (folder->listed)
			visit(arg, buf_slice(&folder->name),
			      buf_slice(&folder->acl.text));
	}
}
