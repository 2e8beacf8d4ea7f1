/*
 * The contents of a mailbox (inventory.h), read as a backup reads them: first
 * the pages of its "state" for the keywords, then its "rows" for the hashes.
 */
#include "server/admin/import/inventory.h"

#include "base/text/base64.h"
#include "node/core/node_peers.h"
#include "server/admin/import/import_target.h"
#include "server/admin/backup/fields.h"
#include "server/admin/backup/mail_query.h"

enum {
	READ,
	CHECK,
	KEYWORDS,
	HASHES,
	FOLLOW
};

static struct flow_next read_page(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	json_t *request =
		FIELDS("what", inventory->has_keywords ? "rows" : "state",
		       "mailbox", target->mailbox.id, "first",
		       (uint64_t)inventory->last_uid + 1, "last", UINT32_MAX);

	inventory->mail.query.handler = &backup_query;
	return admin_mail_read(flow, &inventory->mail,
			       target->ingest.place.group, request, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	enum err err = flow->err;

	if (err == ERR_UNAVAILABLE && node_peers_are_awaited(flow->node) &&
	    !flow->node->stopping)
		return flow_delay(flow, NODE_LINKS_RETRY_MS, READ);
	if (err == ERR_GONE)
		return flow_end(flow, err);
	if (err)
		return import_target_refuse(flow, ERR_UNAVAILABLE,
					    "its group does not answer");
	flow_forget_move(flow);
	return flow_go(flow, inventory->has_keywords ? HASHES : KEYWORDS);
}

static struct flow_next take_keywords(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	const json_t *page = json_object_get(inventory->mail.answer, "page");
	uint64_t next = field_number(inventory->mail.answer, "next");
	const json_t *pair;

	FIELD_EACH (json_object_get(page, "flags"), pair) {
		const char *name = json_string_value(json_array_get(pair, 0));

		if (name && name[0] != '\\')
			field_set(target->keywords, name, json_true());
	}
	inventory->has_keywords = next == 0;
	inventory->last_uid = next > 0 ? (uint32_t)(next - 1) : 0;
	return flow_go(flow, READ);
}

/* Each row begins with its UID and its hash. */
static struct flow_next send_hashes(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	struct uidset uids = { 0 };
	struct buf hashes = { 0 };
	struct buf text = { 0 };
	enum err err = ERR_NONE;
	const json_t *row;

	if (json_array_size(inventory->mail.answer) == 0)
		return flow_end(flow, ERR_NONE);
	FIELD_EACH (inventory->mail.answer, row) {
		uint32_t uid =
			(uint32_t)json_integer_value(json_array_get(row, 0));
		struct sha256 hash;

		if (uid <= inventory->last_uid ||
		    !field_to_hash(json_array_get(row, 1), &hash)) {
			err = ERR_SYNTAX;
			break;
		}
		buf_add_slice(&hashes, sha256_slice(&hash));
		uidset_add(&uids, uid, uid);
		inventory->last_uid = uid;
	}
	base64_encode(buf_slice(&hashes), &text);
	admin_progress(flow->owner, FIELDS("held", buf_slice(&text),
					   "held_uids", field_of_uids(&uids)));
	uidset_fini(&uids);
	buf_fini(&hashes);
	buf_fini(&text);
	return flow_check(flow, err, READ);
}

static struct flow_next follow(struct flow *flow)
{
	return flow_read_directory(flow, ingest_locate, READ);
}

static const struct flow_step steps[] = {
	[READ] = { "list the mailbox", read_page, THEN(CHECK),
		   IF_MOVED(FOLLOW) },
	[CHECK] = { "check the answer", check, THEN(READ, KEYWORDS, HASHES),
		    TAKES_ERRORS },
	[KEYWORDS] = { "note the keywords", take_keywords, THEN(READ) },
	[HASHES] = { "send the hashes", send_hashes, THEN(READ) },
	[FOLLOW] = { "follow the user", follow, THEN(READ) },
};

const struct flow_table inventory_table = FLOW_TABLE("import", steps);
