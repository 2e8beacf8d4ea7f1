/*
 * SUBMIT, EMAILS_STEP, and what a recovery does to the indexes.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_write.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/meta.h"
#include "raft/apply/row.h"

#define PIECE_MAX (32 * 1024) /* bytes of a value in one piece */

/* ---- submissions ---- */

static bool forget(struct emails_writer *w, uint64_t number)
{
	if (!emails_row_del(
		    w->a,
		    emails_number_key(w->key, EMAILS_ROW_SUBMISSION, number)))
		return false;
	(void)emails_log(w, EMAILS_OF_SUBMISSION,
			 (struct emails_change){ .event = EMAILS_DESTROYED,
						 .number = number });
	return true;
}

static void forget_oldest(struct emails_writer *w)
{
	struct emails_walk walk;
	uint64_t oldest = 0;
	size_t count = 0;

	emails_walk_begin(&walk, w->a->txn,
			  emails_row_key(w->key, EMAILS_ROW_SUBMISSION),
			  SLICE_NONE);
	while (emails_walk_next(&walk))
		if (count++ == 0)
			(void)row_want(w->a->txn,
				       store_key_take_u64(&walk.rest, &oldest));
	emails_walk_end(&walk);
	if (count >= EMAILS_SUBMISSIONS_MAX)
		(void)forget(w, oldest);
}

static void submit(struct emails_writer *w, struct mailgroup_submit *command)
{
	struct mailgroup_apply *a = w->a;
	const struct mailgroup_message message = { .hash = command->hash,
						   .size = command->size };
	struct outbox_entry entry = {
		.mail = { .kind = OUTBOX_SUBMISSION,
			  .sender = command->sender },
		.owner = command->owner,
	};
	struct mailgroup_submit_result result;
	struct store_key key;

	for (size_t i = 0; i < command->count; i++) {
		uint64_t id;

		entry.mail.recipient = command->recipients[i];
		id = outbox_add(a, &entry, &message);
		if (i == 0)
			entry.first_id = id;
	}
	forget_oldest(w);
	result.number = w->header.states[EMAILS_OF_SUBMISSION] + 1;
	(void)emails_log(w, EMAILS_OF_SUBMISSION,
			 (struct emails_change){ .event = EMAILS_CREATED,
						 .number = result.number });
	key = emails_number_key(w->key, EMAILS_ROW_SUBMISSION, result.number);
	store_put(a->txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
		  ROW_VERSION, command->record);
	emails_writer_close(w);
	mailgroup_touched(a, command->owner.inbox);
	result.header = w->header;
	mailgroup_submit_result_encode(&result, &a->result->payload);
}

static enum err open_live(struct emails_writer *w, struct mailgroup_apply *a,
			  struct emails_key key, uint64_t anchor)
{
	if (mailgroup_is_blocked(a->txn, anchor))
		return ERR_MOVED;
	return emails_writer_open(w, a, key) && !w->header.building ? ERR_NONE
								    : ERR_STALE;
}

enum err mailgroup_apply_submit(struct mailgroup_apply *a,
				struct mailgroup_submit *command)
{
	struct emails_writer w;
	enum err err = open_live(&w, a, command->key, command->owner.inbox);

	if (err)
		return err;
	/* The entries share one body, so it counts once here. */
	if (!outbox_has_room(
		    a, command->owner.id, OUTBOX_SUBMISSION,
		    &(struct mailgroup_usage){ command->size, command->count }))
		return ERR_OVERQUOTA;
	submit(&w, command);
	return ERR_NONE;
}

/* ---- moving an index to another group ---- */

struct incoming {
	uint64_t move;
	uint64_t token;
};

static void incoming_fields(struct codec *codec, struct incoming *incoming)
{
	codec_var64(codec, &incoming->move);
	codec_var64(codec, &incoming->token);
}

static struct store_key incoming_key(uint64_t root)
{
	return emails_number_key((struct emails_key){ 0, 0 },
				 EMAILS_ROW_INCOMING, root);
}

static struct incoming incoming_get(struct store_txn *txn, uint64_t root)
{
	struct store_key key = incoming_key(root);
	struct incoming incoming = { 0, 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
		      incoming_fields, &incoming);
	return incoming;
}

uint64_t emails_incoming(struct store_txn *txn, uint64_t root)
{
	return incoming_get(txn, root).move;
}

bool emails_incoming_next(struct store_txn *txn, uint64_t *root)
{
	struct store_key after = { .len = 0 };
	struct emails_walk walk;
	bool found;

	store_key_u64(&after, *root);
	emails_walk_begin(&walk, txn,
			  emails_row_key((struct emails_key){ 0, 0 },
					 EMAILS_ROW_INCOMING),
			  store_key_slice(&after));
	found = emails_walk_next(&walk) &&
		row_want(txn, store_key_take_u64(&walk.rest, root));
	emails_walk_end(&walk);
	return found;
}

static void expect(struct mailgroup_apply *a,
		   const struct mailgroup_emails_step *command)
{
	struct incoming incoming = { command->number, command->token };
	struct codec codec;

	if (level_has(meta_feature_level(a->txn), FEATURE_NEWER_MOVE_STAYS) &&
	    emails_incoming(a->txn, command->key.root) > incoming.move)
		return;
	codec = emails_row_begin(a);
	incoming_fields(&codec, &incoming);
	emails_row_put(a, incoming_key(command->key.root), &codec);
}

bool emails_export_next(struct store_txn *txn, struct emails_key key,
			struct emails_export *export, struct buf *rows)
{
	struct emails_walk walk;
	unsigned count = 0;

	emails_walk_begin(&walk, txn, emails_prefix(key),
			  store_key_slice(&export->after));
	while (count < MAILGROUP_ROWS_MAX &&
	       rows->len < COMMAND_MAX - 2 * PIECE_MAX &&
	       emails_walk_next(&walk)) {
		struct slice rest =
			slice_from(walk.cursor.value.fields, export->offset);
		struct emails_piece piece = { walk.rest, export->offset > 0,
					      slice_first(rest, PIECE_MAX) };
		struct codec codec = codec_encoder(rows, COMMAND_MAX);

		emails_piece_fields(&codec, &piece);
		(void)row_want(txn, codec_end(&codec) == ERR_NONE);
		count++;
		if (rest.len > PIECE_MAX) {
			export->offset += PIECE_MAX;
			break;
		}
		*export = (struct emails_export){ .offset = 0 };
		store_key_raw(&export->after, walk.rest);
	}
	emails_walk_end(&walk);
	return count > 0;
}

static void receive_piece(struct mailgroup_apply *a, struct emails_key index,
			  const struct emails_piece *piece)
{
	struct store_key key = emails_prefix(index);
	struct store_value value;

	store_key_raw(&key, piece->key);
	buf_clear(a->scratch);
	if (piece->continues && store_get(a->txn, MAILGROUP_TABLE_EMAILS,
					  store_key_slice(&key), &value))
		buf_add_slice(a->scratch, value.fields);
	buf_add_slice(a->scratch, piece->value);
	if (a->scratch->len <= STORE_VALUE_MAX)
		store_put(a->txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
			  ROW_VERSION, buf_slice(a->scratch));
}

static enum err receive(struct mailgroup_apply *a,
			const struct mailgroup_emails_step *command,
			bool *more_r)
{
	struct codec in = codec_decoder(command->rows, NULL);
	struct emails_piece piece = { .continues = false };
	struct incoming incoming = incoming_get(a->txn, command->key.root);
	struct emails_header header;

	if (emails_header_get(a->txn, command->key, &header))
		return ERR_EXISTS;
	if (incoming.move == 0 || incoming.move != command->number ||
	    incoming.token != command->token)
		return ERR_STALE;
	if (mailgroup_is_absent(a->txn, command->anchor))
		return ERR_MOVED;
	if (command->rows.len == 0)
		*more_r = emails_drop(a, command->key);
	while (in.in.rest.len > 0) {
		emails_piece_fields(&in, &piece);
		receive_piece(a, command->key, &piece);
	}
	if (emails_header_get(a->txn, command->key, &header)) {
		/* If it has been here before, a late DROP must not match. */
		header.version++;
		emails_header_put(a, command->key, &header);
	}
	return ERR_NONE;
}

/* ---- EMAILS_STEP ---- */

static enum err seal(struct mailgroup_apply *a, uint64_t mailbox,
		     bool *has_mail_r)
{
	enum err err = mailgroup_seal_mailbox(a, mailbox);
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(a->txn, mailbox, &row);
	*has_mail_r = row.exists > row.deleted;
	return err;
}

static enum err step(struct mailgroup_apply *a,
		     const struct mailgroup_emails_step *command, bool *more_r)
{
	struct emails_writer w;
	enum err err = ERR_NONE;

	switch (command->action) {
	case EMAILS_DROP:
		if (emails_writer_open(&w, a, command->key)
			    ? w.header.version != command->number
			    : emails_incoming(a->txn, command->key.root) != 0)
			return ERR_STALE;
		*more_r = emails_drop(a, command->key);
		break;
	case EMAILS_EXPIRE:
		*more_r = emails_expire_uploads(a, command->number);
		break;
	case EMAILS_FORGET:
		err = open_live(&w, a, command->key, command->anchor);
		if (!err && !forget(&w, command->number))
			err = ERR_NOTFOUND;
		if (!err)
			emails_writer_close(&w);
		break;
	case EMAILS_EXPECT:
		expect(a, command);
		break;
	case EMAILS_RECEIVE:
		return receive(a, command, more_r);
	case EMAILS_SEAL:
		return seal(a, command->anchor, more_r);
	case EMAILS_RECEIVED:
		if (emails_incoming(a->txn, command->key.root) ==
		    command->number)
			(void)emails_row_del(a,
					     incoming_key(command->key.root));
		break;
	}
	return err;
}

enum err mailgroup_apply_emails_step(struct mailgroup_apply *a,
				     struct mailgroup_emails_step *command)
{
	struct mailgroup_more_result result = { .more = false };
	enum err err = step(a, command, &result.more);

	if (!err)
		mailgroup_more_result_encode(&result, &a->result->payload);
	return err;
}

/* ---- RECOVER ---- */

void mailgroup_recover_emails(struct mailgroup_apply *a, uint64_t jump)
{
	struct emails_key key = { 0, 0 };
	struct emails_sharing sharing;
	struct emails_header header;

	while (emails_key_next(a->txn, &key)) {
		if (!emails_header_get(a->txn, key, &header))
			continue;
		for (size_t i = 0; i < EMAILS_TYPES; i++)
			header.floors[i] = header.states[i] += jump;
		header.version += jump;
		/* A thin index has these numbers from its common one. */
		if (emails_sharing_get(a->txn, key, &sharing) &&
		    sharing.common != 0)
			header.floors[EMAILS_OF_THREAD] =
				header.floors[EMAILS_OF_EMAIL] = 0;
		else
			header.deliveries += jump;
		emails_header_put(a, key, &header);
	}
}
