/*
 * The contents of a mailbox (inventory.h), read as a backup reads them: first
 * the pages of its "state" for the keywords, then its "rows" for the hashes.
 */
#include "server/admin/import/inventory.h"

#include "base/base64.h"
#include "node/core/node_peers.h"
#include "server/admin/import/import_target.h"
#include "server/backup/fields.h"
#include "server/backup/mail_query.h"

#define LINKS_WAIT_MS 20 /* between tries, while a new node has no links */

enum {
	BEGIN,
	READ,
	CHECK,
	KEYWORDS,
	HASHES,
	FOLLOW
};

/*
 * An import must work while an upgrade is held below the level of backups. A
 * node that does not know the query refuses it, which does no harm.
 */
static struct flow_next begin(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;

	inventory->handler = backup_query;
	inventory->handler.level = 0;
	inventory->mail.query.handler = &inventory->handler;
	inventory->from = 1;
	return flow_go(flow, READ);
}

static struct flow_next read_page(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	json_t *request = json_pack("{s:s}", "what",
				    inventory->has_keywords ? "rows" : "state");

	field_set_number(request, "mailbox", target->mailbox.id);
	field_set_number(request, "first", inventory->from);
	field_set_number(request, "last", UINT32_MAX);
	return admin_mail_read(flow, &inventory->mail, target->mailbox.group,
			       request, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	const struct import_target *target = admin_state(flow);
	enum err err = flow->err;

	if (err == ERR_UNAVAILABLE && node_peers_are_awaited(flow->node) &&
	    !flow->node->stopping)
		return flow_delay(flow, LINKS_WAIT_MS, READ);
	if (err == ERR_GONE)
		return flow_end(flow, err);
	if (err && node_feature_level(flow->node) < BACKUP_LEVEL)
		return import_target_refuse(
			flow, ERR_UNAVAILABLE,
			"its group does not answer, or runs an older release; "
			"import on a node with a replica");
	if (err)
		return import_target_refuse(flow, ERR_UNAVAILABLE,
					    "its group does not answer");
	flow_forget_move(flow);
	return flow_go(flow,
		       target->inventory.has_keywords ? HASHES : KEYWORDS);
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
			json_object_set_new(target->keywords, name,
					    json_true());
	}
	inventory->has_keywords = next == 0;
	inventory->from = next == 0 ? 1 : next;
	return flow_go(flow, READ);
}

/* Each row begins with its UID and its hash. */
static enum err take_rows(struct inventory *inventory, struct buf *hashes,
			  struct uidset *uids)
{
	const json_t *row;

	FIELD_EACH (inventory->mail.answer, row) {
		uint32_t uid =
			(uint32_t)json_integer_value(json_array_get(row, 0));
		struct sha256 hash;

		if (uid < inventory->from ||
		    !field_to_hash(json_array_get(row, 1), &hash))
			return ERR_SYNTAX;
		buf_add_slice(hashes, sha256_slice(&hash));
		uidset_add(uids, uid, uid);
		inventory->from = (uint64_t)uid + 1;
	}
	return ERR_NONE;
}

static struct flow_next send_hashes(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	size_t count = json_array_size(target->inventory.mail.answer);
	struct uidset uids = { 0 };
	struct buf hashes = { 0 };
	struct buf text = { 0 };
	enum err err = take_rows(&target->inventory, &hashes, &uids);

	if (!err && count > 0) {
		base64_encode(buf_slice(&hashes), &text);
		admin_progress(flow->owner,
			       json_pack("{s:s, s:o}", "held", buf_cstr(&text),
					 "held_uids", field_of_uids(&uids)));
	}
	uidset_fini(&uids);
	buf_fini(&hashes);
	buf_fini(&text);
	return flow_check(flow, err, count > 0 ? READ : FLOW_DONE);
}

static struct flow_next follow(struct flow *flow)
{
	return flow_read_directory(flow, import_target_locate, READ);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "begin the list", begin, THEN(READ) },
	[READ] = { "list the mailbox", read_page, THEN(CHECK),
		   IF_MOVED(FOLLOW) },
	[CHECK] = { "check the answer", check, THEN(READ, KEYWORDS, HASHES),
		    TAKES_ERRORS },
	[KEYWORDS] = { "note the keywords", take_keywords, THEN(READ) },
	[HASHES] = { "send the hashes", send_hashes, THEN(READ) },
	[FOLLOW] = { "follow the user", follow, THEN(READ) },
};

const struct flow_table inventory_table = FLOW_TABLE("import", steps);
