/*
 * Lists messages without bodies (absent.h).
 */
#include "server/admin/backup/absent.h"

#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/admin_string.h"
#include "raft/apply/missing.h"
#include "server/mail/query/message_name.h"
#include "server/admin/backup/fields.h"
#include "store/bodies/index_rebuild.h"

#define ABSENT_ROWS 4096 /* looked at for one answer */

struct listing {
	const struct query_run *run;
	bool awaited;
	json_t *messages;
};

static void add_if_absent(void *arg, const struct sha256 *hash,
			  uint64_t mailbox, uint32_t uid)
{
	const struct listing *listing = arg;
	const struct query_run *run = listing->run;
	struct buf text = { 0 };
	uint64_t length;
	json_t *item;

	if (body_length(run->node->bodies, hash, &length) == ERR_NONE ||
	    missing_is_spilled(run->txn, hash) ||
	    (!listing->awaited &&
	     missing_state_of(run->txn, hash) == MISSING_AWAITED))
		return;
	item = FIELDS("hash", field_of_hash(hash));
	message_name(run->node, mailbox, uid, item, &text);
	field_set(item, "text", buf_slice(&text));
	field_append(listing->messages, item);
	buf_fini(&text);
}

enum err absent_list(struct query_run *run, const json_t *request)
{
	const json_t *from = json_object_get(request, "from");
	struct mailgroup_body_position at = {
		field_number(from, "mailbox"),
		(uint32_t)field_number(from, "uid"),
	};
	struct listing listing = { run, field_flag(request, "awaited"),
				   json_array() };
	json_t *answer = FIELDS("messages", listing.messages);

	if (index_is_absent(run->node->bodies)) {
		json_decref(answer);
		return ERR_UNAVAILABLE;
	}
	if (mailgroup_local_bodies(run->txn, &at, ABSENT_ROWS, add_if_absent,
				   &listing))
		field_set(answer, "next",
			  FIELDS("mailbox", at.mailbox, "uid", at.uid));
	field_dump(answer, run->answer);
	json_decref(answer);
	return ERR_NONE;
}
