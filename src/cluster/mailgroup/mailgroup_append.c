/*
 * APPEND, APPEND_STAGE and DELIVER: messages that are new to the group.
 *
 * The bodies are on a majority of the replicas already; here they get their
 * rows. Failures are refusals before anything is written: of the whole APPEND,
 * of one recipient of a DELIVER.
 */
#include "base/clock.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_record.h"

/* The group's time goes no faster by one command: a clock may be wrong. */
#define TIME_STEP_MAX_MS (3600ull * 1000)

/* Old deliveries that one new delivery forgets: more than it adds. */
#define FORGET_MAX 8

/* ---- APPEND ---- */

/* The state of a new message; the box fills in the MODSEQ. */
static struct mailgroup_state new_state(uint8_t flags,
					const struct mailgroup_keyword_bits *k)
{
	return (struct mailgroup_state){
		.flags = (uint8_t)(flags & ~(unsigned)MAILGROUP_SEEN),
		.keywords = *k,
	};
}

static enum err append_look(struct mailgroup_apply *a,
			    const struct mailgroup_append *command,
			    struct mailgroup_box *box,
			    struct mailgroup_keyword_bits *keywords)
{
	bool is_copy = command->source != 0 ||
		       a->command->kind == MAILGROUP_APPEND_CLAIMED;
	uint64_t octets = 0;
	enum err err = mailgroup_box_open(box, a, command->target.mailbox,
					  command->target.root);

	for (size_t i = 0; i < command->count; i++)
		octets += command->messages[i].size;
	if (err == ERR_NONE)
		err = mailgroup_box_has_room(box, command->count);
	if (err == ERR_NONE)
		err = mailgroup_box_quota(box, &command->target, octets,
					  command->count);
	for (size_t i = 0; err == ERR_NONE && i < command->count; i++)
		err = (is_copy ? mailgroup_names_carry
			       : mailgroup_names_intern)(
			a, &box->names, box->id, &command->messages[i].keywords,
			&keywords[i]);
	return err;
}

/* mailgroup_box_add or mailgroup_box_stage; gives the UID. */
typedef uint32_t box_put(struct mailgroup_box *box,
			 const struct mailgroup_state *state,
			 const struct mailgroup_fixed *fixed);

static uint32_t append_one(struct mailgroup_box *box,
			   struct mailgroup_bits *seen,
			   const struct mailgroup_message *message,
			   const struct mailgroup_keyword_bits *keywords,
			   box_put *put)
{
	struct mailgroup_state state = new_state(message->flags, keywords);
	struct mailgroup_fixed fixed = {
		.date_s = message->date_s,
		.zone_min = message->zone_min,
		.saved_ms = box->apply->command->proposed_at_ms,
		.size = message->size,
		.hash = message->hash,
		.structure = message->structure,
	};
	uint32_t uid = put(box, &state, &fixed);

	if ((message->flags & MAILGROUP_SEEN) != 0)
		mailgroup_bits_set(seen, uid);
	return uid;
}

void mailgroup_append_write(struct mailgroup_apply *a,
			    const struct mailgroup_append *command,
			    struct mailgroup_box *box,
			    const struct mailgroup_keyword_bits *keywords)
{
	struct mailgroup_append_result result = {
		.first_uid = box->row.uidnext,
		.count = (uint32_t)command->count,
	};
	struct mailgroup_bits seen;
	int64_t count = 0;

	mailgroup_bits_init(
		&seen, a->txn,
		mailgroup_bits_seen(
			box->id, mailgroup_reader(&box->row, command->user)));
	for (size_t i = 0; i < command->count; i++) {
		append_one(box, &seen, &command->messages[i], &keywords[i],
			   mailgroup_box_add);
		count += command->messages[i].flags & MAILGROUP_SEEN ? 1 : 0;
	}
	mailgroup_bits_flush(&seen);
	if (count > 0)
		mailgroup_seen_add(a, box->id, seen.of.user, count);
	mailgroup_box_close(box);
	mailgroup_event_copied(box, command->target.purpose, result.count);
	result.modseq = box->modseq;
	mailgroup_append_result_encode(&result, &a->result->payload);
}

static void print_append(struct codec *codec,
			 const struct mailgroup_append *command)
{
	codec_show_number(codec, "mailbox", command->target.mailbox);
	json_array_begin(codec->json, "messages");
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_message *message = &command->messages[i];

		json_object_begin(codec->json, NULL);
		codec_show_hash(codec, "hash", &message->hash);
		codec_show_number(codec, "size", message->size);
		mailgroup_print_flags(codec->json, message->flags,
				      &message->keywords);
		json_object_end(codec->json);
	}
	json_array_end(codec->json);
}

void mailgroup_append_fields(struct codec *codec,
			     struct mailgroup_append *command)
{
	mailgroup_new_mail_fields(codec, command);
	mailgroup_source_field(codec, &command->source);
	if (codec->json)
		print_append(codec, command);
}

void mailgroup_append_bodies(const struct mailgroup_append *command,
			     struct mailgroup_brought *brought)
{
	for (size_t i = 0; i < command->count; i++)
		mailgroup_bring(brought, &command->holders,
				&command->messages[i].hash);
}

enum err mailgroup_apply_append(struct mailgroup_apply *a,
				struct mailgroup_append *command)
{
	struct mailgroup_box box;
	struct mailgroup_keyword_bits *keywords =
		arena_zalloc(a->arena, command->count, sizeof(*keywords));
	enum err err = append_look(a, command, &box, keywords);

	if (err)
		return err;
	mailgroup_append_write(a, command, &box, keywords);
	mailgroup_note_copied(a->txn, a->scratch, command->source, box.id);
	return ERR_NONE;
}

/* ---- APPEND_STAGE ---- */

static enum err stage_look(struct mailgroup_apply *a,
			   const struct mailgroup_append_stage *command,
			   struct mailgroup_box *box,
			   struct mailgroup_keyword_bits *keywords)
{
	uint64_t octets = 0;
	enum err err = mailgroup_box_open(box, a, command->target.mailbox,
					  command->target.root);

	for (size_t i = 0; i < command->count; i++)
		octets += command->messages[i].size;
	if (err == ERR_NONE)
		err = mailgroup_box_staging(box, &command->copy,
					    &command->target, command->staged,
					    octets, command->count);
	for (size_t i = 0; err == ERR_NONE && i < command->count; i++)
		err = mailgroup_names_carry(a, &box->names, box->id,
					    &command->messages[i].keywords,
					    &keywords[i]);
	return err;
}

static void stage_write(struct mailgroup_apply *a,
			const struct mailgroup_append_stage *command,
			struct mailgroup_box *box,
			const struct mailgroup_keyword_bits *keywords)
{
	struct mailgroup_copy_stage_result result = {
		.first_uid =
			box->row.copying.first_uid + box->row.copying.staged,
	};
	struct mailgroup_bits seen;
	bool any = false;

	mailgroup_bits_init(
		&seen, a->txn,
		mailgroup_bits_seen(
			box->id, mailgroup_reader(&box->row, command->user)));
	for (size_t i = 0; i < command->count; i++) {
		append_one(box, &seen, &command->messages[i], &keywords[i],
			   mailgroup_box_stage);
		any |= (command->messages[i].flags & MAILGROUP_SEEN) != 0;
	}
	mailgroup_bits_flush(&seen);
	if (any) /* counted by REVEAL; who has bits has a counter */
		mailgroup_seen_add(a, box->id, seen.of.user, 0);
	result.staged = box->row.copying.staged;
	mailgroup_box_close(box);
	mailgroup_copy_stage_result_encode(&result, &a->result->payload);
}

void mailgroup_append_stage_fields(struct codec *codec,
				   struct mailgroup_append_stage *command)
{
	codec_op(codec, &command->copy);
	mailgroup_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	codec_var32(codec, &command->staged);
	mailgroup_holders_fields(codec, &command->holders);
	CODEC_ARRAY(codec, struct mailgroup_message, command->messages,
		    command->count, MAILGROUP_ROWS_MAX,
		    mailgroup_message_fields);
	codec_want(codec, command->count > 0);
}

void mailgroup_append_stage_bodies(const struct mailgroup_append_stage *command,
				   struct mailgroup_brought *brought)
{
	for (size_t i = 0; i < command->count; i++)
		mailgroup_bring(brought, &command->holders,
				&command->messages[i].hash);
}

enum err mailgroup_apply_append_stage(struct mailgroup_apply *a,
				      struct mailgroup_append_stage *command)
{
	struct mailgroup_box box;
	struct mailgroup_keyword_bits *keywords =
		arena_zalloc(a->arena, command->count, sizeof(*keywords));
	enum err err = stage_look(a, command, &box, keywords);

	if (!err)
		stage_write(a, command, &box, keywords);
	return err;
}

/* ---- what was delivered before (S14) ---- */

static uint64_t advance_time(struct mailgroup_apply *a)
{
	uint64_t now_ms = mailgroup_time_get(a->txn);
	uint64_t proposed_ms = mailgroup_guarded_ms(a);

	if (proposed_ms <= now_ms)
		return now_ms;
	if (now_ms != 0 && proposed_ms > now_ms + TIME_STEP_MAX_MS)
		proposed_ms = now_ms + TIME_STEP_MAX_MS;
	mailgroup_time_put(a->txn, a->scratch, proposed_ms);
	return proposed_ms;
}

static bool is_known(struct mailgroup_apply *a, const struct sha256 *key,
		     uint64_t now_ms, uint32_t *uid_r)
{
	struct mailgroup_delivered_row row;

	if (!mailgroup_delivered_get(a->txn, key, &row) ||
	    now_ms - row.time_ms >= MAILGROUP_DELIVERED_MS)
		return false;
	*uid_r = row.uid;
	return true;
}

/*
 * The test of DELIVER_WINDOW. It does not use the group's time, which falls
 * behind while no mail comes. A message that the user has deleted, or is about
 * to, is stored again: a duplicate is better than a loss.
 */
static bool is_stored(struct mailgroup_apply *a, const struct sha256 *key,
		      uint64_t window_ms, struct mailgroup_delivered_row *row_r)
{
	uint64_t now_ms = a->command->proposed_at_ms;
	struct mailgroup_delivered_row row;
	struct mailgroup_sealed sealed;
	struct mailgroup_state state;
	struct mailgroup_fixed fixed;
	uint64_t age_ms;

	if (!mailgroup_delivered_get(a->txn, key, &row) ||
	    mailgroup_is_absent(a->txn, row.mailbox) ||
	    mailgroup_sealed_get(a->txn, row.mailbox, &sealed) ||
	    !mailgroup_state_get(a->txn, row.mailbox, row.uid, &state) ||
	    (state.flags & MAILGROUP_DELETED) != 0 ||
	    !mailgroup_fixed_get(a->txn, row.mailbox, row.uid, &fixed))
		return false;
	/* The first proposer's clock may be ahead of this one's. */
	age_ms = now_ms > fixed.saved_ms ? now_ms - fixed.saved_ms
					 : fixed.saved_ms - now_ms;
	if (age_ms >= window_ms && clock_apart_ms(mailgroup_guarded_ms(a),
						  fixed.saved_ms) >= window_ms)
		return false;
	*row_r = row;
	return true;
}

/* Only FILTER writes records, so there are none below feature level 8. */
bool mailgroup_is_retry(struct mailgroup_apply *a, const struct sha256 *key,
			uint64_t mailbox, uint64_t window_ms,
			struct mailgroup_delivered_row *first_r)
{
	*first_r = (struct mailgroup_delivered_row){ 0 };
	return is_stored(a, key, window_ms, first_r) ||
	       (mailgroup_record_exists(a->txn, mailbox, MAILGROUP_RECORD_RETRY,
					key, mailgroup_guarded_ms(a)) &&
		!mailgroup_is_absent(a->txn, mailbox));
}

/*
 * Old enough that nobody asks, or so many that the first clock of the group
 * must have been ahead of its time, which then stands.
 */
static bool is_old(struct mailgroup_apply *a, struct slice key, uint64_t now_ms)
{
	uint64_t time_ms;

	if (!row_want(a->txn, store_key_take_u64(&key, &time_ms)))
		return false;
	return now_ms - time_ms >= MAILGROUP_DELIVERED_MS ||
	       store_count(a->txn, MAILGROUP_TABLE_DELIVERED) >
		       MAILGROUP_DELIVERED_MAX;
}

static void forget_old(struct mailgroup_apply *a, uint64_t now_ms)
{
	struct store_cursor cursor;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_DELIVERED_TIME);
	for (int i = 0; i < FORGET_MAX; i++) {
		if (!store_cursor_seek(&cursor, SLICE_NONE) ||
		    !is_old(a, cursor.key, now_ms))
			break;
		store_del(a->txn, MAILGROUP_TABLE_DELIVERED,
			  slice_from(cursor.key, sizeof(now_ms)));
		store_cursor_del(&cursor);
	}
	store_cursor_fini(&cursor);
}

static void remember(struct mailgroup_apply *a, const struct sha256 *key,
		     uint64_t mailbox, uint32_t uid, uint64_t now_ms)
{
	struct mailgroup_delivered_row old;
	struct mailgroup_delivered_row row = { mailbox, uid, now_ms };
	struct store_key at;

	if (mailgroup_delivered_get(a->txn, key, &old)) {
		at = mailgroup_time_key(old.time_ms, key);
		store_del(a->txn, MAILGROUP_TABLE_DELIVERED_TIME,
			  store_key_slice(&at));
	}
	mailgroup_delivered_put(a->txn, a->scratch, key, &row);
	at = mailgroup_time_key(now_ms, key);
	mailgroup_mark(a->txn, MAILGROUP_TABLE_DELIVERED_TIME, &at);
	forget_old(a, now_ms);
}

void mailgroup_remember_delivery(struct mailgroup_apply *a,
				 const struct sha256 *key, uint64_t mailbox,
				 uint32_t uid)
{
	remember(a, key, mailbox, uid, advance_time(a));
}

/* ---- DELIVER ---- */

static enum err deliver_look(struct mailgroup_apply *a,
			     const struct mailgroup_deliver *command,
			     const struct mailgroup_delivery *delivery,
			     struct mailgroup_box *box,
			     struct mailgroup_keyword_bits *keywords_r)
{
	const struct mailgroup_target *target = &delivery->target;
	enum err err =
		mailgroup_box_open(box, a, target->mailbox, target->root);

	if (err == ERR_NONE)
		err = mailgroup_box_has_room(box, 1);
	if (err == ERR_NONE)
		err = mailgroup_box_quota(box, target, command->size, 1);
	if (err == ERR_NONE)
		err = mailgroup_names_carry(a, &box->names, box->id,
					    &delivery->keywords, keywords_r);
	return err;
}

uint32_t mailgroup_box_deliver(struct mailgroup_box *box, uint64_t user,
			       const struct mailgroup_message *message,
			       const struct mailgroup_keyword_bits *keywords)
{
	struct mailgroup_bits seen;
	uint32_t uid;

	user = mailgroup_reader(&box->row, user);
	mailgroup_bits_init(&seen, box->apply->txn,
			    mailgroup_bits_seen(box->id, user));
	uid = append_one(box, &seen, message, keywords, mailgroup_box_add);
	if ((message->flags & MAILGROUP_SEEN) != 0) {
		mailgroup_bits_flush(&seen);
		mailgroup_seen_add(box->apply, box->id, user, 1);
	}
	mailgroup_box_close(box);
	mailgroup_event_delivered(box, uid, message->size);
	return uid;
}

static struct mailgroup_delivered
deliver_one(struct mailgroup_apply *a, const struct mailgroup_deliver *command,
	    const struct mailgroup_delivery *delivery, uint64_t now_ms)
{
	struct mailgroup_delivered answer = { .err = ERR_NONE };
	const struct mailgroup_message message = {
		.hash = command->hash,
		.size = command->size,
		.date_s = command->date_s,
		.zone_min = command->zone_min,
		.flags = delivery->flags,
		.structure = command->structure,
	};
	struct mailgroup_keyword_bits keywords;
	struct mailgroup_box box;

	answer.err = deliver_look(a, command, delivery, &box, &keywords);
	if (answer.err != ERR_NONE)
		return answer;
	answer.uid = mailgroup_box_deliver(&box, delivery->user, &message,
					   &keywords);
	remember(a, &delivery->key, box.id, answer.uid, now_ms);
	return answer;
}

/* `window_ms` is NULL for a DELIVER. */
static void deliver_all(struct mailgroup_apply *a,
			const struct mailgroup_deliver *command,
			const uint64_t *window_ms)
{
	struct mailgroup_deliver_result result;
	uint64_t now_ms = advance_time(a);

	result.count = command->count;
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_delivery *to = &command->deliveries[i];
		struct mailgroup_delivered first = { .err = ERR_NONE };
		struct mailgroup_delivered_row row = { 0 };

		first.duplicate =
			window_ms ? mailgroup_is_retry(a, &to->key,
						       to->target.mailbox,
						       *window_ms, &row)
				  : is_known(a, &to->key, now_ms, &row.uid);
		first.uid = row.uid;
		result.deliveries[i] =
			first.duplicate ? first
					: deliver_one(a, command, to, now_ms);
	}
	mailgroup_deliver_result_encode(&result, &a->result->payload);
}

static void delivery_fields(struct codec *codec,
			    struct mailgroup_delivery *delivery)
{
	mailgroup_target_fields(codec, &delivery->target);
	codec_var64(codec, &delivery->user);
	codec_hash(codec, &delivery->key);
	codec_bits(codec, &delivery->flags, MAILGROUP_FLAGS_ALL);
	mailgroup_keyword_list_fields(codec, &delivery->keywords);
}

static void print_deliver(struct codec *codec,
			  const struct mailgroup_deliver *command)
{
	json_array_begin(codec->json, "messages");
	json_object_begin(codec->json, NULL);
	codec_show_hash(codec, "hash", &command->hash);
	codec_show_number(codec, "size", command->size);
	json_object_end(codec->json);
	json_array_end(codec->json);
	json_array_begin(codec->json, "deliveries");
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_delivery *to = &command->deliveries[i];

		json_object_begin(codec->json, NULL);
		codec_show_number(codec, "mailbox", to->target.mailbox);
		codec_show_hash(codec, "key", &to->key);
		json_object_end(codec->json);
	}
	json_array_end(codec->json);
}

void mailgroup_deliver_fields(struct codec *codec,
			      struct mailgroup_deliver *command)
{
	mailgroup_holders_fields(codec, &command->holders);
	codec_hash(codec, &command->hash);
	codec_var(codec, &command->size, MAILGROUP_SIZE_MAX);
	mailgroup_date_fields(codec, &command->date_s, &command->zone_min);
	codec_bytes(codec, &command->structure, MAILGROUP_STRUCTURE_MAX);
	CODEC_ARRAY(codec, struct mailgroup_delivery, command->deliveries,
		    command->count, MAILGROUP_TARGETS_MAX, delivery_fields);
	codec_want(codec, command->count > 0);
	if (codec->json)
		print_deliver(codec, command);
}

void mailgroup_deliver_bodies(const struct mailgroup_deliver *command,
			      struct mailgroup_brought *brought)
{
	mailgroup_bring(brought, &command->holders, &command->hash);
}

enum err mailgroup_apply_deliver(struct mailgroup_apply *a,
				 struct mailgroup_deliver *command)
{
	deliver_all(a, command, NULL);
	return ERR_NONE;
}

void mailgroup_deliver_window_fields(struct codec *codec,
				     struct mailgroup_deliver_window *command)
{
	codec_var(codec, &command->window_ms, MAILGROUP_DELIVERED_MS);
	mailgroup_deliver_fields(codec, &command->deliver);
	mailgroup_guarded_field(codec, &command->guarded_ms);
	codec_show_number(codec, "window_ms", command->window_ms);
}

void mailgroup_deliver_window_bodies(
	const struct mailgroup_deliver_window *command,
	struct mailgroup_brought *brought)
{
	mailgroup_deliver_bodies(&command->deliver, brought);
}

enum err
mailgroup_apply_deliver_window(struct mailgroup_apply *a,
			       struct mailgroup_deliver_window *command)
{
	a->guarded_ms = command->guarded_ms;
	deliver_all(a, &command->deliver, &command->window_ms);
	return ERR_NONE;
}
