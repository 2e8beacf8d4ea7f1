/*
 * Finds the personal rows of an event, and the event of a row
 * (resource_personal.h).
 */
#include "cluster/mailgroup/resource/resource_personal.h"

#include "cluster/mailgroup/resource/resource_index.h"

#define EVENT_PART (1 + SHA256_SIZE) /* bytes of a name before the user */

struct resource_personal_name resource_personal_rename(struct slice name,
						       uint64_t user)
{
	struct resource_personal_name result;

	memcpy(result.bytes, name.data, EVENT_PART);
	for (size_t at = sizeof(result.bytes); at > EVENT_PART; user >>= 8)
		result.bytes[--at] = (uint8_t)user;
	return result;
}

struct resource_personal_name resource_personal_name(struct slice uid,
						     uint64_t user)
{
	uint8_t event[EVENT_PART] = { RESOURCE_PERSONAL_MARK };
	struct sha256 hash;

	sha256(uid, &hash);
	memcpy(event + 1, hash.octets, SHA256_SIZE);
	return resource_personal_rename(slice_of(event, EVENT_PART), user);
}

/* Its span is empty, so no time range finds it. */
struct resource_record
resource_personal_record(const struct resource_personal_name *name)
{
	struct slice bytes = slice_of(name->bytes, sizeof(name->bytes));

	return (struct resource_record){ .name = bytes,
					 .uid = bytes,
					 .kind = RESOURCE_PERSONAL_KIND,
					 .start_s = INT64_MAX,
					 .end_s = INT64_MIN };
}

uint64_t resource_personal_user(struct slice name)
{
	struct slice rest = slice_from(name, EVENT_PART);
	uint64_t user;

	if (name.len != sizeof(struct resource_personal_name) ||
	    name.data[0] != RESOURCE_PERSONAL_MARK ||
	    !store_key_take_u64(&rest, &user))
		return 0;
	return user;
}

bool resource_personal_find(struct store_txn *txn, uint64_t mailbox,
			    struct slice uid, uint64_t user,
			    struct resource *row_r)
{
	struct resource_personal_name name;

	if (user == 0)
		return false;
	name = resource_personal_name(uid, user);
	return resource_find(txn, mailbox,
			     slice_of(name.bytes, sizeof(name.bytes)), row_r);
}

bool resource_personal_event(struct store_txn *txn, uint64_t mailbox,
			     struct slice name, struct resource *event_r)
{
	struct store_key key =
		resource_key(mailbox, RESOURCE_BY_UID,
			     slice_from(slice_first(name, EVENT_PART), 1));
	uint32_t message = (uint32_t)resource_index_get(txn, &key);

	return message != 0 && resource_get(txn, mailbox, message, event_r);
}

static bool is_written_after(struct store_txn *txn, uint64_t mailbox,
			     uint32_t message, struct resource_position at)
{
	struct mailgroup_state state = { 0 };

	row_want(txn, mailgroup_state_get(txn, mailbox, message, &state));
	return state.modseq != at.modseq ? state.modseq > at.modseq
					 : message > at.message;
}

bool resource_personal_change(struct store_txn *txn, uint64_t mailbox,
			      uint64_t user, struct resource_position at,
			      struct resource *resource)
{
	struct slice name = resource->record.name;
	uint64_t sharee = resource_personal_user(name);
	struct resource row;

	if (sharee == 0)
		return !resource_personal_find(txn, mailbox,
					       resource->record.uid, user,
					       &row) ||
		       !is_written_after(txn, mailbox, row.message, at);
	return sharee == user &&
	       resource_personal_event(txn, mailbox, name, resource) &&
	       !is_written_after(txn, mailbox, resource->message, at);
}

void resource_personal_list(struct store_txn *txn, uint64_t mailbox,
			    uint32_t event, struct uidset *messages)
{
	struct resource_personal_name name;
	struct store_cursor cursor;
	struct resource resource;
	struct store_key key;
	struct slice prefix;

	if (!resource_get(txn, mailbox, event, &resource))
		return;
	name = resource_personal_name(resource.record.uid, 0);
	key = resource_key(mailbox, RESOURCE_BY_NAME,
			   slice_of(name.bytes, EVENT_PART));
	prefix = store_key_slice(&key);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RESOURCE);
	store_cursor_bound(&cursor, prefix);
	for (bool on = store_cursor_seek(&cursor, prefix);
	     on && store_cursor_in(&cursor, prefix);
	     on = store_cursor_next(&cursor)) {
		uint32_t message = (uint32_t)row_number(
			txn, MAILGROUP_TABLE_RESOURCE, cursor.key);

		if (row_want(txn, message != 0))
			uidset_add(messages, message, message);
	}
	store_cursor_fini(&cursor);
}

static void copy_row(struct mailgroup_box *target, uint64_t source,
		     uint32_t message)
{
	struct mailgroup_apply *a = target->apply;
	struct mailgroup_fixed fixed;

	if (!mailgroup_fixed_get(a->txn, source, message, &fixed) ||
	    mailgroup_box_has_room(target, 1) != ERR_NONE)
		return;
	fixed.structure = arena_slice(a->arena, fixed.structure);
	fixed.saved_ms = a->command->proposed_at_ms;
	(void)mailgroup_box_add(target, &(struct mailgroup_state){ 0 }, &fixed);
}

void resource_personal_copy(struct mailgroup_box *target, uint64_t source,
			    uint32_t event)
{
	struct uidset rows = { 0 };

	resource_personal_list(target->apply->txn, source, event, &rows);
	for (size_t i = 0; i < rows.count; i++)
		for (uint64_t message = rows.ranges[i].first;
		     message <= rows.ranges[i].last; message++)
			copy_row(target, source, (uint32_t)message);
	uidset_fini(&rows);
}
