/*
 * import.folder: messages from files into one mailbox.
 *
 *   request  import_target.h has its arguments
 *   answer   what the mailbox holds, and {"progress":{"ready":true,...}}
 *   input    messages as in ingest.h, and {"end":true}
 *   answer   {"ok":true,"result":{"messages":m,"empty":e}}
 *
 * This argument asks to keep the UIDs and the UIDVALIDITY of the source:
 *
 *   uids   {"validity":v,"next":n,"reuse":false,"salvaged":false}
 *
 * A mailbox that was never used is replaced when the last message has come. One
 * that has the UIDVALIDITY already takes the messages at or above its UIDNEXT.
 * In both cases "ready" has "uid_min", the lowest UID that can be kept, and
 * each message needs a "uid", in rising order. Otherwise "ready" has
 * "uids_lost", the reason, and the messages are appended.
 */
#include "base/uid_floor.h"
#include "imap/scan.h"
#include "node/core/cluster_clock.h"
#include "server/admin/import/import_target.h"

#define USED "the mailbox has been used"

struct folder_import {
	struct import_target target; /* first */
	const json_t *uids;          /* the argument */
	uint32_t uidvalidity;        /* of the source; 0: it has none */
	uint64_t uid_floor;          /* for salvaged mail; else 0 */
	uint32_t uid_min;
	const char *uids_lost;
	bool is_ready;  /* the client was told to send messages */
	uint64_t empty; /* messages that were left out */
};

enum {
	OPEN,
	LOOK,
	DECIDE,
	REPLACE,
	STAGED,
	MODSEQ,
	READY,
	UIDNEXT,
	SWITCH,
	REPORT
};

static struct flow_next open_mailbox(struct flow *flow)
{
	return flow_call(flow, &import_target_table,
			 admin_is(flow->owner, "dry", "check") ? FLOW_DONE
							       : LOOK);
}

/* ---- whether UIDs are kept ---- */

static uint32_t uid_field(const json_t *object, const char *key)
{
	uint64_t number = field_number(object, key);

	return number <= UINT32_MAX ? (uint32_t)number : 0;
}

static struct flow_next look(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct folder_import *import = call->state;

	import->uids = json_object_get(call->args, "uids");
	import->uidvalidity = uid_field(import->uids, "validity");
	if (import->uidvalidity == 0)
		return flow_go(flow, READY);
	/* It is an earlier state, so its UIDs go on as after a restore. */
	if (field_flag(import->uids, "salvaged"))
		import->uid_floor = uid_floor(node_time_ms(call->node), 1);
	if (import->uid_floor > INT32_MAX)
		import->uid_floor = INT32_MAX;
	import->target.ingest.way = INGEST_ADD;
	if (import->target.mailbox.id == 0) /* a dry run has not made it */
		return flow_go(flow, REPLACE);
	return ingest_mark(flow, 0, 0, DECIDE);
}

static struct flow_next lose_uids(struct flow *flow, const char *why)
{
	struct folder_import *import = admin_state(flow);

	import->uids_lost = why;
	if (import->target.ingest.way == INGEST_REPLACE)
		return ingest_unstage(flow, READY);
	import->target.ingest.way = INGEST_APPEND;
	return flow_go(flow, READY);
}

static struct flow_next decide(struct flow *flow)
{
	struct folder_import *import = admin_state(flow);
	const struct mailgroup_adopt_result *now =
		&import->target.ingest.op.mail;
	bool is_dry = import_target_is_dry(flow->owner);

	if (is_dry && flow->unknown) { /* its only command has just read */
		flow->unknown = ERR_NONE;
		return flow_end(flow, ERR_UNAVAILABLE);
	}
	if (flow->err)
		return flow_end(flow, flow->err);
	import->uid_min = now->uidnext;
	if (import->target.mailbox.uidvalidity != import->uidvalidity)
		return now->used ? lose_uids(flow, USED)
				 : flow_go(flow, REPLACE);
	return flow_go(flow, is_dry || now->used ? READY : MODSEQ);
}

static enum err find_obstacle(struct flow *flow, struct store_txn *txn)
{
	struct folder_import *import = admin_state(flow);
	struct slice name = import->target.ingest.name;
	struct directory_migration migration;

	if (directory_migration_find(txn, names_root(name), &migration) &&
	    migration.kind == DIRECTORY_MIGRATION_TREE)
		import->uids_lost = "its owner is being migrated";
	else if (!field_flag(import->uids, "reuse") &&
		 directory_uidvalidity_was_used(txn, name, import->uidvalidity,
						0))
		import->uids_lost = "an earlier mailbox had this name and "
				    "UIDVALIDITY; see --reuse-uidvalidity";
	return ERR_NONE;
}

static struct flow_next replace(struct flow *flow)
{
	struct folder_import *import = admin_state(flow);
	enum err err = flow_read(flow, 0, find_obstacle);

	if (!err && import->uids_lost)
		return lose_uids(flow, import->uids_lost);
	import->uid_min = 1;
	if (err || import_target_is_dry(flow->owner))
		return flow_check(flow, err, READY);
	return ingest_stage(flow, import->uidvalidity,
			    field_flag(import->uids, "reuse"), STAGED);
}

static struct flow_next check_unused(struct flow *flow)
{
	const struct ingest *ingest = admin_state(flow);

	return ingest->op.mail.used ? lose_uids(flow, USED)
				    : flow_go(flow, MODSEQ);
}

/*
 * The source's MODSEQs are not known, and clients remember them. Servers count
 * changes, so the seconds since 1970 are above them all.
 */
static struct flow_next raise_modseq(struct flow *flow)
{
	return ingest_mark(flow, 0, node_time_ms(flow->node) / 1000, READY);
}

/* ---- messages ---- */

static struct flow_next receive(struct flow *flow)
{
	struct folder_import *import = admin_state(flow);
	struct import_target *target = &import->target;
	bool keeps_uids = target->ingest.way != INGEST_APPEND;
	/* An import leaves room for the keywords that clients set. */
	json_t *line =
		FIELDS("ready", json_true(), "name", target->ingest.name,
		       "message_max", flow->node->settings->message_max,
		       "hidden", target->hidden, "keywords",
		       json_incref(target->keywords), "keywords_max",
		       (uint64_t)MAILBOX_KEYWORDS_MAX - MAILGROUP_KEYWORDS_MAX,
		       "uids_lost", import->uids_lost);

	if (keeps_uids)
		field_set(line, "uid_min", import->uid_min);
	else
		import_target_place(target); /* it may have been staged */
	admin_progress(flow->owner, line);
	import->is_ready = true;
	if (import_target_is_dry(flow->owner))
		return flow_end(flow, ERR_NONE);
	return ingest_receive(flow, UIDNEXT);
}

static bool is_keyword(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!imap_octet_is(name.data[i], IMAP_OCTET_ATOM))
			return false;
	return name.len > 0 && name.len <= MAILGROUP_KEYWORD_NAME_MAX;
}

static enum err admit(struct flow *flow, uint64_t size,
		      struct adopt_message *message)
{
	struct folder_import *import = admin_state(flow);
	struct ingest *ingest = &import->target.ingest;

	if (size > flow->node->settings->message_max)
		return ERR_TOO_BIG;
	if (size == 0) {
		import->empty++;
		return ERR_END;
	}
	if (!json_is_integer(json_object_get(ingest->line, "date")))
		message->date_s = (int64_t)(node_time_ms(flow->node) / 1000);
	for (size_t i = 0; i < message->keywords.count; i++)
		if (!is_keyword(message->keywords.names[i])) {
			ingest->what = "flag";
			return ERR_INVALID;
		}
	return ERR_NONE;
}

static struct flow_next raise_uidnext(struct flow *flow)
{
	const struct folder_import *import = admin_state(flow);
	const struct ingest *ingest = &import->target.ingest;
	uint32_t uidnext = uid_field(import->uids, "next");

	if (!field_flag(ingest->line, "end"))
		return flow_end(flow, ERR_SYNTAX);
	if (ingest->way == INGEST_APPEND)
		return flow_end(flow, ERR_NONE);
	if (ingest->way == INGEST_ADD)
		return ingest_mark(flow, uidnext, 0, REPORT);
	if (uidnext < import->uid_floor)
		uidnext = (uint32_t)import->uid_floor;
	return ingest_mark(flow, uidnext, uid_floor_modseq(import->uid_floor),
			   SWITCH);
}

static struct flow_next switch_mailbox(struct flow *flow)
{
	return ingest_switch(flow, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	const struct ingest *ingest = admin_state(flow);

	admin_progress(flow->owner, FIELDS("messages", ingest->stored));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[OPEN] = { "open the mailbox", open_mailbox, THEN(LOOK) },
	[LOOK] = { "look at its UIDs", look, THEN(DECIDE, REPLACE, READY) },
	[DECIDE] = { "compare the UIDVALIDITY", decide,
		     THEN(REPLACE, MODSEQ, READY), TAKES_ERRORS },
	[REPLACE] = { "stage a replacement", replace, THEN(STAGED, READY) },
	[STAGED] = { "check that it is unused", check_unused,
		     THEN(MODSEQ, READY) },
	[MODSEQ] = { "raise the MODSEQ", raise_modseq, THEN(READY) },
	[READY] = { "ask for the messages", receive, THEN(UIDNEXT) },
	[UIDNEXT] = { "set UIDNEXT", raise_uidnext, THEN(SWITCH, REPORT) },
	[SWITCH] = { "show the staged mailbox", switch_mailbox, THEN(REPORT) },
	[REPORT] = { "report the count", report, THEN_END },
};

/* ---- the call ---- */

static void report_failure(struct admin_call *call)
{
	const struct folder_import *import = call->state;
	const struct ingest *ingest = &import->target.ingest;
	bool keeps_uids = ingest->way != INGEST_APPEND;
	enum err err = call->flow.err;
	const char *why = keeps_uids ? adopt_err_text(err) : err_text(err);
	const char *doubt = "";

	if (err_outcome(err) == OUTCOME_UNKNOWN) {
		admin_outcome_unknown(call);
		doubt = "; whether the last step was done is unknown";
	}
	if (keeps_uids && err == ERR_EXISTS)
		why = "new mail has taken one of its UIDs";
	if (keeps_uids || !import->is_ready)
		admin_fail(call, err, "cannot import into %.*s: %s%s",
			   SLICE_FMT(ingest->name), why, doubt);
	else
		admin_fail(
			call, err, "%s: %s; %llu %s already imported%s",
			ingest->what, why, (unsigned long long)ingest->stored,
			ingest->stored == 1 ? "message was" : "messages were",
			doubt);
}

static void finish(struct admin_call *call)
{
	const struct folder_import *import = call->state;

	if (call->flow.err)
		ingest_fail(call, report_failure);
	else if (import_target_is_dry(call))
		admin_ok(call, FIELDS("owner_id", import->target.user_id));
	else
		admin_ok(call, FIELDS("messages", import->target.ingest.stored,
				      "empty", import->empty));
}

void admin_import_folder(struct admin_call *call)
{
	static const struct ingest_source files = {
		.admit = admit,
		.fixes_line_ends = true,
		.reports_progress = true,
	};

	admin_new_state(call, sizeof(struct folder_import), import_target_fini);
	ingest_init(call, &files);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}
