/*
 * The rows of duties (duty.h). They share the table OUTBOX:
 *
 *   'Q', user, event, parcel   a duty
 *   'S', user                  a duty_load
 */
#include "cluster/mailgroup/schedule/duty.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_apply.h"
#include "raft/apply/findings.h"

#define DAY_MS (24ULL * 3600 * 1000)
#define VAR_BYTES_MAX 10

/* ---- layouts ---- */

void duty_id_fields(struct codec *codec, struct duty_id *id)
{
	codec_var64(codec, &id->user);
	codec_u64(codec, &id->event);
	codec_var32(codec, &id->parcel);
}

void duty_states_field(struct codec *codec, struct slice *states)
{
	codec_bytes(codec, states, DUTY_MESSAGES_MAX);
	for (size_t i = 0; i < states->len; i++)
		if (states->data[i] > DUTY_NO_USER)
			codec_fail(codec, ERR_INVALID);
}

void duty_fields(struct codec *codec, struct duty *duty)
{
	struct unpack users;

	duty_id_fields(codec, &duty->id);
	outbox_owner_fields(codec, &duty->sender);
	codec_u64(codec, &duty->nonce);
	codec_var64(codec, &duty->queued_ms);
	codec_hash(codec, &duty->hash);
	codec_var(codec, &duty->size, DUTY_USER_BYTES_MAX);
	codec_bytes(codec, &duty->users,
		    (size_t)DUTY_MESSAGES_MAX * VAR_BYTES_MAX);
	duty_states_field(codec, &duty->states);
	codec_var32(codec, &duty->cancelled);
	users = unpack_of(duty->users);
	for (size_t i = 0; i < duty->states.len; i++)
		(void)unpack_var(&users, UINT64_MAX);
	if (!unpack_end(&users) || duty->id.user == 0)
		codec_fail(codec, ERR_INVALID);
}

static void load_fields(struct codec *codec, struct duty_load *load)
{
	codec_var64(codec, &load->count);
	codec_var64(codec, &load->bytes);
	codec_var64(codec, &load->day);
	codec_var64(codec, &load->sent);
}

static struct store_key duty_key(struct duty_id id)
{
	struct store_key key = outbox_key('Q', id.user);

	store_key_u64(&key, id.event);
	store_key_u32(&key, id.parcel);
	return key;
}

/* ---- reading ---- */

bool duty_seek(struct store_txn *txn, struct duty_id from, struct duty *duty_r)
{
	struct store_key key = duty_key(from);
	struct store_value value;

	*duty_r = (struct duty){ 0 };
	return row_seek(txn, MAILGROUP_TABLE_OUTBOX, SLICE_LIT("Q"),
			store_key_slice(&key), &value) &&
	       ROW_READ(txn, &value, duty_fields, duty_r);
}

bool duty_next(struct store_txn *txn, struct duty *duty)
{
	struct duty_id from = duty->id;

	from.parcel++;
	return duty_seek(txn, from, duty);
}

bool duty_find(struct store_txn *txn, struct duty_id id, struct duty *duty_r)
{
	return duty_seek(txn, id, duty_r) && duty_r->id.user == id.user &&
	       duty_r->id.event == id.event && duty_r->id.parcel == id.parcel;
}

struct duty_load duty_load_get(struct store_txn *txn, uint64_t user)
{
	struct store_key key = outbox_key('S', user);
	struct duty_load load = { 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key),
		      load_fields, &load);
	return load;
}

bool duty_holds_calendar(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_mailbox row;
	struct duty duty;

	return mailgroup_mailbox_get(txn, mailbox, &row) &&
	       duty_find(txn, (struct duty_id){ row.root, mailbox, 0 }, &duty);
}

/* ---- writing ---- */

static struct duty_load load_today(struct mailgroup_apply *a, uint64_t user)
{
	struct duty_load load = duty_load_get(a->txn, user);
	uint64_t day = a->command->proposed_at_ms / DAY_MS;

	/* Around midnight, the proposers' clocks disagree about the day. */
	if (day != load.day && day + 1 != load.day) {
		load.day = day;
		load.sent = 0;
	}
	return load;
}

static void count_duty(struct mailgroup_apply *a, const struct duty *duty,
		       int64_t sign, size_t sent)
{
	const uint64_t users[] = { duty->id.user, 0 };

	for (size_t i = 0; i < ARRAY_LEN(users); i++) {
		struct store_key key = outbox_key('S', users[i]);
		struct duty_load load = load_today(a, users[i]);

		load.count += (uint64_t)sign;
		load.bytes += (uint64_t)sign * duty->size;
		load.sent += sent;
		ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_OUTBOX,
			store_key_slice(&key), load_fields, load);
	}
}

enum err duty_may_add(struct mailgroup_apply *a, const struct duty *duty,
		      uint32_t per_day)
{
	struct duty_load load = load_today(a, duty->id.user);
	struct mailgroup_box box;

	if (per_day > 0 && load.sent + duty->states.len > per_day)
		return ERR_LIMIT;
	mailgroup_box_open_sealed(&box, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	if (mailgroup_box_has_room(&box, 1) || load.count >= DUTY_USER_MAX ||
	    load.bytes + duty->size > DUTY_USER_BYTES_MAX)
		return ERR_BUSY;
	return ERR_NONE;
}

void duty_put(struct mailgroup_apply *a, struct duty *duty)
{
	struct store_key key = duty_key(duty->id);

	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_OUTBOX,
		store_key_slice(&key), duty_fields, *duty);
}

uint32_t duty_add(struct mailgroup_apply *a, struct duty duty, uint32_t per_day)
{
	const struct mailgroup_message parcel = { .hash = duty.hash,
						  .size = duty.size };
	struct duty earlier;

	duty.queued_ms = a->command->proposed_at_ms;
	duty.id.parcel = duty.size > 0 ? outbox_body_add(a, &parcel) : 0;
	if (!duty_find(a->txn, duty.id, &earlier))
		count_duty(a, &duty, 1, per_day > 0 ? duty.states.len : 0);
	duty_put(a, &duty);
	return duty.id.parcel;
}

void duty_remove(struct mailgroup_apply *a, const struct duty *duty)
{
	struct store_key key = duty_key(duty->id);

	store_del(a->txn, MAILGROUP_TABLE_OUTBOX, store_key_slice(&key));
	count_duty(a, duty, -1, 0);
	outbox_body_remove(a, duty->id.parcel);
}

void duty_drop_mail(struct mailgroup_apply *a, uint64_t user)
{
	struct buf states = { 0 };
	struct duty duty;

	for (bool on = duty_seek(a->txn, (struct duty_id){ user, 0, 0 }, &duty);
	     on && duty.id.user == user; on = duty_next(a->txn, &duty)) {
		struct unpack users = unpack_of(duty.users);

		buf_set(&states, duty.states);
		for (size_t i = 0; i < states.len; i++)
			if (unpack_var(&users, UINT64_MAX) == 0 &&
			    states.data[i] == DUTY_PENDING)
				states.data[i] = DUTY_FAILED;
		if (slice_eq(buf_slice(&states), duty.states))
			continue;
		duty.states = buf_slice(&states);
		duty_put(a, &duty);
	}
	buf_fini(&states);
}

/* ---- verify ---- */

void duty_verify(struct findings *findings)
{
	struct store_txn *txn = findings->txn;
	struct duty_load load = duty_load_get(txn, 0);
	struct duty_load counted = { 0 };
	struct mailgroup_fixed fixed;
	struct duty duty = { 0 };

	while (duty_next(txn, &duty)) {
		counted.count++;
		counted.bytes += duty.size;
		(void)FINDINGS_WANT(
			findings,
			duty.id.parcel == 0 ||
				mailgroup_fixed_get(txn, OUTBOX_MAILBOX,
						    duty.id.parcel, &fixed),
			"queued invitation %" PRIu32 " has no body",
			duty.id.parcel);
	}
	(void)FINDINGS_WANT(findings,
			    counted.count == load.count &&
				    counted.bytes == load.bytes,
			    "%" PRIu64 " queued invitations, counted %" PRIu64,
			    load.count, counted.count);
}
