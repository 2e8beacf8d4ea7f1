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

static void add_row(struct inventory *inventory, uint32_t uid,
		    const struct sha256 *hash)
{
	buf_add_slice(&inventory->hashes, sha256_slice(hash));
	uidset_add(&inventory->uids, uid, uid);
	inventory->last_row = uid;
}

static void send_rows(struct admin_call *call, struct inventory *inventory)
{
	struct buf text = { 0 };

	if (inventory->hashes.len == 0)
		return;
	base64_encode(buf_slice(&inventory->hashes), &text);
	admin_progress(call, FIELDS("held", buf_cstr(&text), "held_uids",
				    field_of_uids(&inventory->uids)));
	buf_fini(&text);
	buf_clear(&inventory->hashes);
	uidset_clear(&inventory->uids);
}

static struct flow_next read_page(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	uint64_t last = inventory->has_keywords ? inventory->last_row
						: inventory->last_state;
	json_t *request;

	inventory->mail.query.handler = &backup_query;
	request = FIELDS("what", inventory->has_keywords ? "rows" : "state");
	field_set_number(request, "mailbox", target->mailbox.id);
	field_set_number(request, "first", last + 1);
	field_set_number(request, "last", UINT32_MAX);
	return admin_mail_read(flow, &inventory->mail, target->mailbox.group,
			       request, CHECK);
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
	if (next > 0)
		inventory->last_state = (uint32_t)(next - 1);
	return flow_go(flow, READ);
}

/* Each row begins with its UID and its hash. */
static struct flow_next send_hashes(struct flow *flow)
{
	struct import_target *target = admin_state(flow);
	struct inventory *inventory = &target->inventory;
	const json_t *row;

	if (json_array_size(inventory->mail.answer) == 0)
		return flow_end(flow, ERR_NONE);
	FIELD_EACH (inventory->mail.answer, row) {
		uint32_t uid =
			(uint32_t)json_integer_value(json_array_get(row, 0));
		struct sha256 hash;

		if (uid <= inventory->last_row ||
		    !field_to_hash(json_array_get(row, 1), &hash))
			return flow_end(flow, ERR_SYNTAX);
		add_row(inventory, uid, &hash);
	}
	send_rows(flow->owner, inventory);
	return flow_go(flow, READ);
}

static struct flow_next follow(struct flow *flow)
{
	return flow_read_directory(flow, import_target_locate, READ);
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

void inventory_fini(struct inventory *inventory)
{
	admin_mail_fini(&inventory->mail);
	buf_fini(&inventory->hashes);
	uidset_fini(&inventory->uids);
}
