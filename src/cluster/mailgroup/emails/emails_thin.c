/*
 * Finds the common index of a thin one (emails_thin.h).
 */
#include "cluster/mailgroup/emails/emails_thin.h"

#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

void emails_sharing_fields(struct codec *codec, struct emails_sharing *sharing)
{
	codec_var64(codec, &sharing->generation);
	codec_var64(codec, &sharing->completed);
	codec_u64(codec, &sharing->common);
	codec_u64(codec, &sharing->epoch);
	codec_var64(codec, &sharing->followed);
	codec_var64(codec, &sharing->known);
}

bool emails_sharing_get(struct store_txn *txn, struct emails_key key,
			struct emails_sharing *sharing_r)
{
	struct store_key row = emails_row_key(key, EMAILS_ROW_SHARING);

	*sharing_r = (struct emails_sharing){ 0 };
	return key.reader != key.root &&
	       ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&row),
		       emails_sharing_fields, sharing_r);
}

struct slice emails_reader_name(struct store_txn *txn, struct emails_key key)
{
	struct store_key row = emails_row_key(key, EMAILS_ROW_NAME);
	struct store_value value;

	return store_get(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&row),
			 &value)
		       ? value.fields
		       : SLICE_NONE;
}

uint64_t emails_common_digest(uint64_t mailbox)
{
	struct store_key id = mailgroup_number_key(mailbox);

	return xxh3(store_key_slice(&id));
}

bool emails_is_readable(struct store_txn *txn, struct emails_key key,
			uint64_t mailbox)
{
	struct emails_folder folder;

	return emails_folder_get(txn, key, mailbox, &folder) &&
	       (folder.traits & EMAILS_READ);
}

bool emails_may_inherit(struct store_txn *txn, struct emails_key reader,
			struct emails_key common)
{
	struct emails_sharing thin;
	struct emails_header header;
	struct emails_walk walk;
	uint64_t mailbox, version = 0;
	bool may = emails_header_get(txn, common, &header);

	(void)emails_sharing_get(txn, reader, &thin);
	if (thin.common != common.reader || thin.epoch != header.epoch)
		thin.known = 0;
	emails_walk_begin(&walk, txn, emails_row_key(common, EMAILS_ROW_FILLED),
			  SLICE_NONE);
	while (may && emails_walk_next(&walk) &&
	       row_want(txn, store_key_take_u64(&walk.rest, &mailbox)))
		may = ROW_READ(txn, &walk.cursor.value, codec_var64,
			       &version) &&
		      (version <= thin.known ||
		       emails_is_readable(txn, reader, mailbox));
	emails_walk_end(&walk);
	return may;
}

uint64_t emails_filled_at(struct store_txn *txn, struct emails_key common,
			  uint64_t mailbox)
{
	struct store_key key =
		emails_number_key(common, EMAILS_ROW_FILLED, mailbox);
	uint64_t version = 0;

	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
		       codec_var64, &version)
		       ? version
		       : 0;
}

static void take_log(struct emails_header *header,
		     const struct emails_header *common, enum emails_type type)
{
	header->states[type] = common->states[type];
	if (header->floors[type] < common->floors[type])
		header->floors[type] = common->floors[type];
}

bool emails_source_get(struct store_txn *txn, struct emails_key reader,
		       struct emails_source *source_r)
{
	struct emails_header *header = &source_r->header, common;
	struct emails_sharing thin, shared;

	source_r->key = reader;
	if (!emails_header_get(txn, reader, header))
		return false;
	if (!emails_sharing_get(txn, reader, &thin) || thin.common == 0)
		return true;
	source_r->key.reader = thin.common;
	if (!emails_header_get(txn, source_r->key, &common) ||
	    !emails_sharing_get(txn, source_r->key, &shared) ||
	    common.epoch != thin.epoch || shared.generation != thin.generation)
		return false;
	header->version += common.version;
	header->deliveries = common.deliveries - header->deliveries;
	take_log(header, &common, EMAILS_OF_THREAD);
	take_log(header, &common, EMAILS_OF_EMAIL);
	return true;
}
