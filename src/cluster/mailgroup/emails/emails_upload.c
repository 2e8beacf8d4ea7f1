/*
 * Uploads (emails_command.h). Their bodies are messages of OUTBOX_MAILBOX, so
 * the sweep, the scrub and the repair of bodies need no special case.
 */
#include <stdlib.h>

#include "cluster/mailgroup/emails/emails_write.h"
#include "raft/apply/row.h"

#define EXPIRED_MAX 200 /* uploads of one command */

static struct store_key upload_key(uint64_t user, struct slice id)
{
	return emails_id_key((struct emails_key){ 0, user }, EMAILS_ROW_UPLOAD,
			     id);
}

static struct store_key expiries(void)
{
	return emails_row_key((struct emails_key){ 0, 0 }, EMAILS_ROW_EXPIRY);
}

static struct store_key expiry_key(uint64_t user,
				   const struct emails_upload *upload)
{
	struct store_key key = expiries();

	store_key_u64(&key, upload->expires_ms);
	store_key_u64(&key, user);
	store_key_raw(&key, emails_id_of(&upload->hash));
	return key;
}

static void upload_fields(struct codec *codec, struct emails_upload *upload)
{
	codec_hash(codec, &upload->hash);
	codec_var64(codec, &upload->size);
	codec_var32(codec, &upload->uid);
	codec_var64(codec, &upload->expires_ms);
}

bool emails_upload_get(struct store_txn *txn, uint64_t user, struct slice id,
		       struct emails_upload *upload_r)
{
	struct store_key key = upload_key(user, id);

	*upload_r = (struct emails_upload){ .size = 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
		       upload_fields, upload_r);
}

uint64_t emails_uploaded_bytes(struct store_txn *txn, uint64_t user)
{
	struct emails_upload upload;
	struct emails_walk walk;
	uint64_t bytes = 0;

	emails_walk_begin(&walk, txn, upload_key(user, SLICE_NONE), SLICE_NONE);
	while (emails_walk_next(&walk) &&
	       emails_upload_get(txn, user, walk.rest, &upload))
		bytes += upload.size;
	emails_walk_end(&walk);
	return bytes;
}

static bool first_to_expire(struct store_txn *txn, uint64_t *user_r,
			    struct emails_upload *upload_r)
{
	struct emails_walk walk;
	uint64_t expires_ms;
	bool found;

	emails_walk_begin(&walk, txn, expiries(), SLICE_NONE);
	found = emails_walk_next(&walk) &&
		row_want(txn, store_key_take_u64(&walk.rest, &expires_ms) &&
				      store_key_take_u64(&walk.rest, user_r) &&
				      emails_upload_get(txn, *user_r, walk.rest,
							upload_r));
	emails_walk_end(&walk);
	return found;
}

uint64_t emails_next_expiry_ms(struct store_txn *txn)
{
	struct emails_upload upload;
	uint64_t user;

	return first_to_expire(txn, &user, &upload) ? upload.expires_ms
						    : UINT64_MAX;
}

static void remove_upload(struct mailgroup_apply *a, uint64_t user,
			  const struct emails_upload *upload)
{
	(void)emails_row_del(a, upload_key(user, emails_id_of(&upload->hash)));
	(void)emails_row_del(a, expiry_key(user, upload));
	outbox_body_remove(a, upload->uid);
}

bool emails_expire_uploads(struct mailgroup_apply *a, uint64_t now_ms)
{
	struct emails_upload upload;
	uint64_t user;

	for (unsigned i = 0; i < EXPIRED_MAX; i++) {
		if (!first_to_expire(a->txn, &user, &upload) ||
		    upload.expires_ms > now_ms)
			return false;
		remove_upload(a, user, &upload);
	}
	return true;
}

static bool first_upload(struct store_txn *txn, uint64_t user,
			 struct emails_upload *upload_r)
{
	struct emails_walk walk;
	bool found;

	emails_walk_begin(&walk, txn, upload_key(user, SLICE_NONE), SLICE_NONE);
	found = emails_walk_next(&walk) &&
		emails_upload_get(txn, user, walk.rest, upload_r);
	emails_walk_end(&walk);
	return found;
}

bool emails_erase_uploads(struct mailgroup_apply *a, uint64_t user)
{
	struct emails_upload upload;
	unsigned count = 0;

	while (count < EXPIRED_MAX && first_upload(a->txn, user, &upload)) {
		remove_upload(a, user, &upload);
		count++;
	}
	return count > 0;
}

static int by_age(const void *a, const void *b)
{
	const struct emails_upload *left = a, *right = b;

	return (left->uid > right->uid) - (left->uid < right->uid);
}

/* RFC 8620 section 6: the oldest go first. */
static void make_room(struct mailgroup_apply *a,
		      const struct mailgroup_upload *command)
{
	struct emails_upload *all =
		arena_zalloc(a->arena, EMAILS_UPLOADS_MAX, sizeof(*all));
	uint64_t bytes = command->size;
	struct emails_walk walk;
	size_t count = 0;

	emails_walk_begin(&walk, a->txn, upload_key(command->user, SLICE_NONE),
			  SLICE_NONE);
	while (count < EMAILS_UPLOADS_MAX && emails_walk_next(&walk) &&
	       emails_upload_get(a->txn, command->user, walk.rest, &all[count]))
		bytes += all[count++].size;
	emails_walk_end(&walk);
	qsort(all, count, sizeof(*all), by_age);
	for (size_t i = 0; i < count && (bytes > command->quota ||
					 count - i >= EMAILS_UPLOADS_MAX);
	     i++) {
		bytes -= all[i].size;
		remove_upload(a, command->user, &all[i]);
	}
}

static void add_upload(struct mailgroup_apply *a,
		       const struct mailgroup_upload *command)
{
	const struct mailgroup_message message = { .hash = command->hash,
						   .size = command->size };
	struct slice id = emails_id_of(&command->hash);
	struct emails_upload upload;
	struct store_key expiry;
	struct codec codec;

	if (emails_upload_get(a->txn, command->user, id, &upload))
		remove_upload(a, command->user, &upload);
	make_room(a, command);
	upload = (struct emails_upload){ command->hash, command->size,
					 outbox_body_add(a, &message),
					 a->command->proposed_at_ms +
						 EMAILS_UPLOAD_KEPT_MS };
	codec = emails_row_begin(a);
	upload_fields(&codec, &upload);
	emails_row_put(a, upload_key(command->user, id), &codec);
	expiry = expiry_key(command->user, &upload);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_EMAILS, &expiry);
}

enum err mailgroup_apply_upload(struct mailgroup_apply *a,
				struct mailgroup_upload *command)
{
	struct mailgroup_box box;
	enum err err;

	mailgroup_box_open_sealed(&box, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	err = mailgroup_box_has_room(&box, 1);
	if (err)
		return err;
	if (command->size > command->quota)
		return ERR_OVERQUOTA;
	add_upload(a, command);
	return ERR_NONE;
}
