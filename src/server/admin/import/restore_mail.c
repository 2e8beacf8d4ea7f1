/*
 * restore.mail: messages with given UIDs into one mailbox, which exists.
 *
 * The request has "name", and either "merge", the mailbox id, or "uidvalidity",
 * "uidnext" and "modseq". A merge with these two raises them first. The input
 * is made of these lines:
 *
 *   a message, as in ingest.h
 *     and with "resource", its record in hexadecimal, in a collection;
 *     a personal row also has "sharee", the id that its user has today
 *   {"seen":USER,"uids":"1:5"}, for readers other than the owner
 *   {"reader":USER}, in a merge: one of them has seen the next message
 *   {"end":true}
 *
 * Clients see a replacement only after the switch; one that fails is aborted.
 * A merge may end after any message, and the next one skips that message, so
 * its readers are stored with it. Its "seen" lines add those that the command
 * could not hold, which are all of them before FEATURE_ADD_READERS.
 */
#include "base/mem.h"
#include "base/pack.h"
#include "base/text/base64.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "server/admin/backup/fields.h"
#include "server/admin/import/ingest.h"

#define VAR_OCTETS_MAX 10 /* of pack_var */

struct mail_restore {
	struct ingest ingest; /* first */
	const json_t *args;
	struct buf resource; /* the current message's record, if it is one */
	struct buf readers;  /* of the next message */
	uint64_t reader;     /* of the current line */
	struct uidset seen;
};

enum {
	OPEN,
	MODSEQ,
	RECEIVE,
	LINE,
	SEEN,
	SWITCH
};

/* ---- opening ---- */

static enum err find_merged(struct flow *flow, struct store_txn *txn)
{
	struct mail_restore *r = admin_state(flow);
	struct ingest *ingest = &r->ingest;
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(txn, ingest->name, &mailbox) ||
	    mailbox.id != field_number(r->args, "merge"))
		return ERR_GONE;
	ingest->way = INGEST_ADD;
	ingest->place = (struct adopt_place){
		.group = mailbox.group,
		.target = { .mailbox = mailbox.id, .root = mailbox.root },
		.user = names_is_personal(ingest->name) ? mailbox.root : 0,
	};
	return ERR_NONE;
}

static struct flow_next open_mailbox(struct flow *flow)
{
	const struct mail_restore *r = admin_state(flow);
	uint32_t uidvalidity = (uint32_t)field_number(r->args, "uidvalidity");
	uint32_t uidnext = (uint32_t)field_number(r->args, "uidnext");
	enum err err;

	if (field_number(r->args, "merge") == 0)
		return ingest_stage(flow, uidvalidity, false, MODSEQ);
	err = flow_read(flow, 0, find_merged);
	if (err || uidnext == 0)
		return flow_check(flow, err, RECEIVE);
	/* The mailbox has been put back to a state before the snapshot. */
	return ingest_mark(flow, uidnext, field_number(r->args, "modseq"),
			   RECEIVE);
}

static struct flow_next raise_modseq(struct flow *flow)
{
	const struct mail_restore *r = admin_state(flow);

	return ingest_mark(flow, 0, field_number(r->args, "modseq"), RECEIVE);
}

/* ---- messages ---- */

/* Collections have only resources, and other mailboxes have none. */
static bool take_resource(struct mail_restore *r)
{
	const json_t *line = r->ingest.line;
	struct resource_record record;
	struct buf bytes = { 0 };
	bool valid;

	buf_clear(&r->resource);
	if (!names_is_collection(r->ingest.name))
		return true;
	valid = !hex_decode(slice_str(field_string(line, "resource")),
			    &bytes) &&
		resource_record_decode(buf_slice(&bytes), &record) &&
		resource_personal_user(record.name) ==
			field_number(line, "sharee") &&
		!resource_record_encode(&record, &r->resource);
	buf_fini(&bytes);
	return valid;
}

static enum err find_reader(struct flow *flow, struct store_txn *txn)
{
	struct mail_restore *r = admin_state(flow);
	const json_t *line = r->ingest.line;
	const char *key = json_object_get(line, "seen") ? "seen" : "reader";
	struct slice name = slice_str(field_string(line, key));
	struct directory_user user;

	r->reader = directory_user_find(txn, name, &user) ? user.id : 0;
	return ERR_NONE;
}

static enum err take_reader(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	enum err err = flow_read(flow, 0, find_reader);
	bool fits = r->readers.len + VAR_OCTETS_MAX <=
		    MAILGROUP_ADOPT_READERS_OCTETS;

	if (err)
		return err;
	if (r->reader != 0 && fits && node_has(flow->node, FEATURE_ADD_READERS))
		pack_var(&r->readers, r->reader);
	return ERR_END;
}

/* It was stored once, so no limit or syntax of today keeps it out. */
static enum err admit(struct flow *flow, uint64_t size,
		      struct adopt_message *message)
{
	struct mail_restore *r = admin_state(flow);

	if (size == 0 && json_object_get(r->ingest.line, "reader"))
		return take_reader(flow);
	if (message->uid == 0 || !take_resource(r))
		return ERR_SYNTAX;
	message->resource = buf_slice(&r->resource);
	message->readers =
		arena_slice(&r->ingest.arena, buf_slice(&r->readers));
	buf_clear(&r->readers);
	if (message->keywords.count > MAILGROUP_KEYWORDS_MAX)
		message->keywords.count = MAILGROUP_KEYWORDS_MAX;
	return ERR_NONE;
}

static struct flow_next receive(struct flow *flow)
{
	return ingest_receive(flow, LINE);
}

static struct flow_next take_line(struct flow *flow)
{
	const struct mail_restore *r = admin_state(flow);

	if (json_object_get(r->ingest.line, "seen"))
		return flow_go(flow, SEEN);
	if (r->ingest.way == INGEST_ADD)
		return flow_end(flow, ERR_NONE);
	return ingest_mark(flow, (uint32_t)field_number(r->args, "uidnext"), 0,
			   SWITCH);
}

static struct flow_next switch_mailbox(struct flow *flow)
{
	return ingest_switch(flow, FLOW_DONE);
}

/* ---- other readers' \Seen ---- */

static void sync_seen(struct ingest *ingest, uint64_t user,
		      const struct uidset *uids)
{
	struct mailgroup_adopt_flags *all =
		mem_zalloc(MAILGROUP_ROWS_MAX, sizeof(*all));
	struct mailgroup_adopt_sync command = { .target = ingest->place.target,
						.user = user,
						.seen_only = true,
						.messages = all };

	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			all[command.count++] = (struct mailgroup_adopt_flags){
				.uid = (uint32_t)uid, .flags = MAILGROUP_SEEN
			};
	adopt_sync(&ingest->op, ingest->place.group, &command, ingest_answered);
	mem_free(all);
}

/* A reader who no longer exists is skipped. */
static struct flow_next set_seen(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	const struct adopt_place *place = &r->ingest.place;
	struct mailgroup_store store = { .mailbox = place->target.mailbox,
					 .mode = MAILGROUP_STORE_ADD,
					 .flags = MAILGROUP_SEEN,
					 .mask = MAILGROUP_SEEN };
	enum err err = flow_read(flow, 0, find_reader);

	if (!field_to_uids(json_object_get(r->ingest.line, "uids"), &r->seen) ||
	    uidset_size(&r->seen) > MAILGROUP_ROWS_MAX)
		err = ERR_SYNTAX;
	if (err || r->reader == 0)
		return flow_check(flow, err, RECEIVE);
	if (r->ingest.way == INGEST_REPLACE) {
		sync_seen(&r->ingest, r->reader, &r->seen);
		return flow_wait(RECEIVE);
	}
	store.user = r->reader;
	store.uids = r->seen;
	err = mailgroup_store_encode(&store, flow_command(flow));
	return flow_propose(flow, place->group, MAILGROUP_STORE, err, RECEIVE);
}

static const struct flow_step steps[] = {
	[OPEN] = { "open the mailbox", open_mailbox, THEN(MODSEQ, RECEIVE) },
	[MODSEQ] = { "raise the MODSEQ", raise_modseq, THEN(RECEIVE) },
	[RECEIVE] = { "store the messages", receive, THEN(LINE) },
	[LINE] = { "take another line", take_line, THEN(SEEN, SWITCH) },
	[SEEN] = { "set a reader's flags", set_seen, THEN(RECEIVE) },
	[SWITCH] = { "show the staged mailbox", switch_mailbox, THEN_END },
};

/* ---- the call ---- */

static void report_failure(struct admin_call *call)
{
	const struct ingest *ingest = call->state;

	admin_fail(call, call->flow.err, "cannot restore %.*s: %s",
		   SLICE_FMT(ingest->name), adopt_err_text(call->flow.err));
}

static void finish(struct admin_call *call)
{
	const struct ingest *ingest = call->state;
	bool renewed = ingest->op.directory.renewed > 0;

	if (call->flow.err)
		ingest_fail(call, report_failure);
	else
		admin_ok(call, FIELDS("renewed", renewed));
}

static void fini(struct admin_call *call)
{
	struct mail_restore *r = call->state;

	ingest_fini(call);
	buf_fini(&r->resource);
	buf_fini(&r->readers);
	uidset_fini(&r->seen);
}

void admin_restore_mail(struct admin_call *call)
{
	static const struct ingest_source snapshot = { .admit = admit };
	struct mail_restore *r = admin_new_state(call, sizeof(*r), fini);

	ingest_init(call, &snapshot);
	r->args = call->args;
	r->ingest.name = slice_str(field_string(call->args, "name"));
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}
