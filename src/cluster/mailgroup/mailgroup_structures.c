/*
 * The command and the queries of mailgroup_structures.h.
 */
#include "cluster/mailgroup/mailgroup_structures.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/resource/resource.h"

/* Empty rows in the table TIME. */
#define PARTS_KEY SLICE_LIT("structures")
#define FIELDS_KEY SLICE_LIT("listed fields")

static void item_fields(struct codec *codec, struct mailgroup_structure *item)
{
	codec_var64(codec, &item->mailbox);
	codec_var32(codec, &item->uid);
	codec_hash(codec, &item->hash);
	codec_bytes(codec, &item->structure, MAILGROUP_STRUCTURE_MAX);
}

void mailgroup_structures_fields(struct codec *codec,
				 struct mailgroup_structures *command)
{
	CODEC_ARRAY(codec, struct mailgroup_structure, command->items,
		    command->count, MAILGROUP_STRUCTURES_MAX, item_fields);
	codec_u8(codec, &command->reached);
	if (command->reached > MAILGROUP_STRUCTURES_FIELDS)
		codec_fail(codec, ERR_SYNTAX);
}

enum mailgroup_structures_state
mailgroup_structures_state(struct store_txn *txn)
{
	struct codec codec;

	if (row_find(txn, MAILGROUP_TABLE_TIME, FIELDS_KEY, &codec))
		return MAILGROUP_STRUCTURES_FIELDS;
	return row_find(txn, MAILGROUP_TABLE_TIME, PARTS_KEY, &codec)
		       ? MAILGROUP_STRUCTURES_PARTS
		       : MAILGROUP_STRUCTURES_UNKNOWN;
}

bool mailgroup_structure_next(struct store_txn *txn,
			      struct mailgroup_structure *item)
{
	struct store_key after =
		mailgroup_message_key(item->mailbox, item->uid);
	struct mailgroup_fixed fixed = { 0 };
	struct store_cursor cursor;
	bool found;

	store_key_u8(&after, 0);
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_FIXED);
	found = store_cursor_seek(&cursor, store_key_slice(&after)) &&
		mailgroup_take_message_key(txn, cursor.key, &item->mailbox,
					   &item->uid) &&
		mailgroup_fixed_of_value(txn, &cursor.value, &fixed);
	store_cursor_fini(&cursor);
	item->hash = fixed.hash;
	item->structure = fixed.structure;
	return found;
}

/* An event or a contact has its record in place of a structure. */
static bool is_resource(struct slice structure)
{
	struct resource_record record;

	return resource_record_decode(structure, &record);
}

static void replace(struct mailgroup_apply *a,
		    const struct mailgroup_structure *item)
{
	struct mailgroup_fixed fixed;

	if (!mailgroup_fixed_get(a->txn, item->mailbox, item->uid, &fixed) ||
	    !sha256_eq(&fixed.hash, &item->hash) ||
	    is_resource(fixed.structure) || is_resource(item->structure))
		return;
	fixed.structure = item->structure;
	mailgroup_fixed_put(a->txn, a->scratch, item->mailbox, item->uid,
			    &fixed);
}

enum err mailgroup_apply_structures(struct mailgroup_apply *a,
				    struct mailgroup_structures *command)
{
	for (size_t i = 0; i < command->count; i++)
		replace(a, &command->items[i]);
	if (command->reached != MAILGROUP_STRUCTURES_UNKNOWN) {
		struct codec codec = row_begin(a->scratch);

		row_put(a->txn, MAILGROUP_TABLE_TIME,
			command->reached == MAILGROUP_STRUCTURES_FIELDS
				? FIELDS_KEY
				: PARTS_KEY,
			&codec);
	}
	return ERR_NONE;
}
