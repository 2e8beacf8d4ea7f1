/*
 * The keys, layouts and walks of emails.h.
 */
#include "cluster/mailgroup/emails/emails.h"

#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

#define SIGN_BIT (1ull << 63) /* flipped, so that dates sort as numbers */

/* ---- keys ---- */

struct store_key emails_prefix(struct emails_key key)
{
	struct store_key prefix = mailgroup_number_key(key.root);

	store_key_u64(&prefix, key.reader);
	return prefix;
}

struct store_key emails_row_key(struct emails_key key, enum emails_row row)
{
	struct store_key made = emails_prefix(key);

	store_key_u8(&made, (uint8_t)row);
	return made;
}

struct store_key emails_number_key(struct emails_key key, enum emails_row row,
				   uint64_t number)
{
	struct store_key made = emails_row_key(key, row);

	store_key_u64(&made, number);
	return made;
}

struct store_key emails_id_key(struct emails_key key, enum emails_row row,
			       struct slice id)
{
	struct store_key made = emails_row_key(key, row);

	store_key_raw(&made, id);
	return made;
}

struct store_key emails_copy_key(struct emails_key key, uint64_t mailbox,
				 uint32_t uid)
{
	struct store_key made =
		emails_number_key(key, EMAILS_ROW_COPY, mailbox);

	store_key_u32(&made, uid);
	return made;
}

struct store_key emails_change_key(struct emails_key key, enum emails_type type,
				   uint64_t number)
{
	struct store_key made = emails_row_key(key, EMAILS_ROW_CHANGE);

	store_key_u8(&made, (uint8_t)type);
	store_key_u64(&made, number);
	return made;
}

struct store_key emails_presence_key(struct emails_key key, uint64_t thread,
				     uint64_t mailbox)
{
	struct store_key made =
		emails_number_key(key, EMAILS_ROW_PRESENCE, thread);

	store_key_u64(&made, mailbox);
	return made;
}

struct store_key emails_dated_key(struct emails_key key, enum emails_row row,
				  uint64_t number, int64_t date_s,
				  struct slice id)
{
	struct store_key made = emails_number_key(key, row, number);

	store_key_u64(&made, (uint64_t)date_s ^ SIGN_BIT);
	store_key_raw(&made, id);
	return made;
}

bool emails_take_dated(struct slice rest, int64_t *date_s_r, struct slice *id_r)
{
	uint64_t date = 0;
	bool has_date = store_key_take_u64(&rest, &date);

	*date_s_r = (int64_t)(date ^ SIGN_BIT);
	*id_r = rest;
	return has_date && rest.len == EMAIL_ID_SIZE;
}

/* ---- layouts ---- */

void emails_key_fields(struct codec *codec, struct emails_key *key)
{
	codec_var64(shown_as(codec, "root"), &key->root);
	codec_var64(shown_as(codec, "reader"), &key->reader);
	if (key->root == 0 || key->reader == 0)
		codec_fail(codec, ERR_INVALID);
}

void emails_id_field(struct codec *codec, struct slice *id)
{
	codec_bytes(codec, id, EMAIL_ID_SIZE);
	if (id->len != EMAIL_ID_SIZE)
		codec_fail(codec, ERR_INVALID);
}

void emails_links_field(struct codec *codec, struct slice *links)
{
	codec_bytes(codec, links, EMAIL_LINKS_MAX * sizeof(uint64_t));
	if (links->len % sizeof(uint64_t) != 0)
		codec_fail(codec, ERR_INVALID);
}

void emails_header_fields(struct codec *codec, struct emails_header *header)
{
	codec_u64(codec, &header->epoch);
	codec_var64(codec, &header->version);
	codec_u64(codec, &header->folders);
	for (size_t i = 0; i < EMAILS_TYPES; i++) {
		codec_var64(codec, &header->states[i]);
		codec_var64(codec, &header->floors[i]);
	}
	codec_var64(codec, &header->deliveries);
	codec_var64(codec, &header->used_ms);
	codec_bool(codec, &header->building);
}

void emails_progress_fields(struct codec *codec, struct emails_progress *at)
{
	codec_var64(codec, &at->modseq);
	codec_var32(codec, &at->uid);
	codec_var64(codec, &at->adoption);
	codec_var64(codec, &at->settled);
}

void emails_folder_fields(struct codec *codec, struct emails_folder *folder)
{
	codec_u64(codec, &folder->digest);
	codec_u8(codec, &folder->traits);
	emails_progress_fields(codec, &folder->progress);
	codec_var32(codec, &folder->copies);
	codec_var32(codec, &folder->counts.emails);
	codec_var32(codec, &folder->counts.unread_emails);
	codec_var32(codec, &folder->counts.threads);
	codec_var32(codec, &folder->counts.unread_threads);
}

void emails_copy_fields(struct codec *codec, struct emails_copy *copy)
{
	emails_id_field(codec, &copy->id);
	codec_bool(codec, &copy->deleted);
	emails_keywords_field(codec, &copy->keywords);
	if (!codec_has_more(codec, copy->modseq != 0))
		return;
	codec_var64(codec, &copy->modseq);
	codec_u64(codec, &copy->sole_thread);
}

void emails_email_fields(struct codec *codec, struct emails_email *email)
{
	codec_hash(codec, &email->hash);
	codec_var64(codec, &email->size);
	codec_signed(codec, &email->date_s);
	codec_u64(codec, &email->thread);
	emails_links_field(codec, &email->links);
	codec_var32(codec, &email->copies);
	codec_var32(codec, &email->live);
	codec_bytes(codec, &email->mailboxes, STORE_VALUE_MAX);
	codec_bytes(codec, &email->keywords, STORE_VALUE_MAX);
}

void emails_pair_fields(struct codec *codec, struct emails_pair *pair)
{
	codec_var64(codec, &pair->emails);
	codec_var64(codec, &pair->other);
}

void emails_change_fields(struct codec *codec, struct emails_change *change)
{
	change->event = codec_enum(codec, change->event, EMAILS_CREATED,
				   EMAILS_RECOUNTED);
	codec_bytes(codec, &change->email, EMAIL_ID_SIZE);
	codec_var64(codec, &change->number);
}

bool emails_tally_next(struct slice *tally, struct slice *name_r,
		       uint32_t *count_r)
{
	struct unpack in = unpack_of(*tally);

	*name_r = unpack_bytes(&in, MAILGROUP_KEYWORD_NAME_MAX);
	*count_r = (uint32_t)unpack_var(&in, UINT32_MAX);
	*tally = in.rest;
	return unpack_ok(&in);
}

bool emails_mailbox_next(struct slice *tally, uint64_t *mailbox_r)
{
	struct slice name;
	uint32_t count;

	return emails_tally_next(tally, &name, &count) &&
	       store_key_take_u64(&name, mailbox_r);
}

uint32_t emails_tally_of(struct slice tally, struct slice name)
{
	struct slice other;
	uint32_t count;

	while (emails_tally_next(&tally, &other, &count))
		if (slice_eq(other, name))
			return count;
	return 0;
}

/* ---- single rows ---- */

bool emails_header_get(struct store_txn *txn, struct emails_key key,
		       struct emails_header *header_r)
{
	struct store_key at = emails_row_key(key, EMAILS_ROW_HEADER);

	*header_r = (struct emails_header){ 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&at),
		       emails_header_fields, header_r);
}

bool emails_folder_get(struct store_txn *txn, struct emails_key key,
		       uint64_t mailbox, struct emails_folder *folder_r)
{
	struct store_key at =
		emails_number_key(key, EMAILS_ROW_FOLDER, mailbox);

	*folder_r = (struct emails_folder){ .mailbox = mailbox };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&at),
		       emails_folder_fields, folder_r);
}

bool emails_copy_get(struct store_txn *txn, struct emails_key key,
		     uint64_t mailbox, uint32_t uid, struct emails_copy *copy_r)
{
	struct store_key at = emails_copy_key(key, mailbox, uid);

	*copy_r = (struct emails_copy){ .mailbox = mailbox, .uid = uid };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&at),
		       emails_copy_fields, copy_r);
}

bool emails_email_get(struct store_txn *txn, struct emails_key key,
		      struct slice id, struct emails_email *email_r)
{
	struct store_key at = emails_id_key(key, EMAILS_ROW_EMAIL, id);

	*email_r = (struct emails_email){ .size = 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&at),
		       emails_email_fields, email_r);
}

bool emails_change_get(struct store_txn *txn, struct emails_key key,
		       enum emails_type type, uint64_t number,
		       struct emails_change *change_r)
{
	struct store_key at = emails_change_key(key, type, number);

	*change_r = (struct emails_change){ .number = 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&at),
		       emails_change_fields, change_r);
}

struct emails_pair emails_pair_get(struct store_txn *txn,
				   const struct store_key *key)
{
	struct emails_pair pair = { 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(key),
		      emails_pair_fields, &pair);
	return pair;
}

bool emails_has_copies(struct store_txn *txn, struct emails_key key)
{
	struct emails_walk walk;
	bool found;

	emails_walk_begin(&walk, txn, emails_row_key(key, EMAILS_ROW_COPY),
			  SLICE_NONE);
	found = emails_walk_next(&walk);
	emails_walk_end(&walk);
	return found;
}

/* ---- walks ---- */

void emails_walk_begin(struct emails_walk *walk, struct store_txn *txn,
		       struct store_key prefix, struct slice after)
{
	walk->prefix = walk->from = prefix;
	walk->backwards = walk->started = false;
	store_key_raw(&walk->from, after);
	if (after.len > 0)
		store_key_u8(&walk->from, 0);
	store_cursor_init(&walk->cursor, txn, MAILGROUP_TABLE_EMAILS);
	store_cursor_bound(&walk->cursor, store_key_slice(&walk->prefix));
}

void emails_walk_begin_backwards(struct emails_walk *walk,
				 struct store_txn *txn, struct store_key prefix,
				 struct slice after)
{
	walk->prefix = walk->from = prefix;
	walk->backwards = true;
	walk->started = false;
	store_key_raw(&walk->from, after);
	while (after.len == 0 && walk->from.len < STORE_KEY_MAX)
		store_key_u8(&walk->from, UINT8_MAX);
	store_cursor_init(&walk->cursor, txn, MAILGROUP_TABLE_EMAILS);
}

bool emails_walk_next(struct emails_walk *walk)
{
	struct store_cursor *cursor = &walk->cursor;
	struct slice from = store_key_slice(&walk->from);
	bool found;

	if (walk->started)
		found = cursor->valid &&
			(walk->backwards ? store_cursor_prev(cursor)
					 : store_cursor_next(cursor));
	else
		found = walk->backwards ? store_cursor_seek_before(cursor, from)
					: store_cursor_seek(cursor, from);
	walk->started = true;
	if (!found || !store_cursor_in(cursor, store_key_slice(&walk->prefix)))
		return false;
	walk->rest = slice_from(cursor->key, walk->prefix.len);
	return true;
}

void emails_walk_end(struct emails_walk *walk)
{
	store_cursor_fini(&walk->cursor);
}

void emails_folder_walk(struct emails_walk *walk, struct store_txn *txn,
			struct emails_key key)
{
	struct store_key all = mailgroup_number_key(EMAILS_ALL);

	emails_walk_begin(walk, txn, emails_row_key(key, EMAILS_ROW_FOLDER),
			  store_key_slice(&all));
}

bool emails_folder_next(struct emails_walk *walk,
			struct emails_folder *folder_r)
{
	struct store_txn *txn = walk->cursor.txn;

	*folder_r = (struct emails_folder){ .mailbox = 0 };
	return emails_walk_next(walk) &&
	       row_want(txn,
			store_key_take_u64(&walk->rest, &folder_r->mailbox)) &&
	       ROW_READ(txn, &walk->cursor.value, emails_folder_fields,
			folder_r);
}

void emails_copy_walk(struct emails_walk *walk, struct store_txn *txn,
		      struct emails_key key, struct slice id)
{
	emails_walk_begin(walk, txn, emails_id_key(key, EMAILS_ROW_PLACE, id),
			  SLICE_NONE);
}

bool emails_copy_next(struct emails_walk *walk, struct emails_key key,
		      struct emails_copy *copy_r)
{
	struct store_txn *txn = walk->cursor.txn;
	uint64_t mailbox;
	uint32_t uid;

	return emails_walk_next(walk) &&
	       mailgroup_take_message_key(txn, walk->rest, &mailbox, &uid) &&
	       row_want(txn, emails_copy_get(txn, key, mailbox, uid, copy_r));
}

/* The first row after `after` whose key goes on with a root and a reader. */
static bool seek_key(struct store_txn *txn, struct store_key prefix,
		     struct store_key after, struct emails_key *key_r)
{
	struct emails_walk walk;
	bool found;

	emails_walk_begin(&walk, txn, prefix, store_key_slice(&after));
	found = emails_walk_next(&walk) &&
		row_want(txn, store_key_take_u64(&walk.rest, &key_r->root) &&
				      store_key_take_u64(&walk.rest,
							 &key_r->reader));
	emails_walk_end(&walk);
	return found;
}

bool emails_key_next(struct store_txn *txn, struct emails_key *key)
{
	do {
		struct store_key after;

		if (key->root == 0)
			key->reader = UINT64_MAX;
		after = emails_prefix(*key);
		store_key_u8(&after, UINT8_MAX);
		if (!seek_key(txn, (struct store_key){ .len = 0 }, after, key))
			return false;
	} while (key->reader == 0);
	return true;
}

bool emails_building_next(struct store_txn *txn, struct emails_key *key)
{
	return seek_key(txn,
			emails_row_key((struct emails_key){ 0, 0 },
				       EMAILS_ROW_BUILDING),
			emails_prefix(*key), key);
}

bool emails_mended_up_to(struct store_txn *txn, struct emails_key key,
			 struct slice *after_r)
{
	struct store_key row = emails_row_key(key, EMAILS_ROW_MENDED);
	struct store_value value;
	bool exists = store_get(txn, MAILGROUP_TABLE_EMAILS,
				store_key_slice(&row), &value);

	*after_r = exists ? value.fields : SLICE_NONE;
	return exists && value.fields.len == 0;
}
