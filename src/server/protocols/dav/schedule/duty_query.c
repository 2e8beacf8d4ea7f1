/*
 * Decides which messages of a lane may be delivered now (duty_query.h).
 */
#include "server/protocols/dav/schedule/duty_query.h"

#include "base/fault.h"

#define ANSWER_MAX (PARCEL_MAX + (size_t)COMMAND_MAX)

static void work_fields(struct codec *codec, struct duty_work *work)
{
	duty_fields(codec, &work->duty);
	codec_bytes(codec, &work->ready, DUTY_MESSAGES_MAX);
	codec_bytes(codec, &work->parcel, PARCEL_MAX);
	if (work->ready.len != work->duty.states.len)
		codec_fail(codec, ERR_INVALID);
}

enum err duty_work_decode(struct slice answer, struct duty_work *work_r)
{
	struct codec codec = codec_decoder(answer, NULL);

	*work_r = (struct duty_work){ 0 };
	work_fields(&codec, work_r);
	return codec_end(&codec);
}

/* Adds to a sorted array of ids. False: it has this one already. */
static bool add_user(struct buf *set, uint64_t user)
{
	size_t count = set->len / sizeof(user);
	size_t low = 0;
	uint64_t *users;

	(void)buf_reserve(set, sizeof(user));
	users = (void *)set->data;
	for (size_t high = count; low < high;) {
		size_t middle = (low + high) / 2;

		if (users[middle] == user)
			return false;
		if (users[middle] < user)
			low = middle + 1;
		else
			high = middle;
	}
	memmove(users + low + 1, users + low, (count - low) * sizeof(user));
	users[low] = user;
	set->len += sizeof(user);
	return true;
}

/*
 * `waiting` has the recipients of earlier pending messages. All mail counts as
 * one recipient, but the mail of one duty is ready together.
 */
static bool mark_ready(const struct duty *duty, struct buf *waiting,
		       uint8_t *ready_r)
{
	struct unpack users = unpack_of(duty->users);
	bool mail_is_ready = false;
	bool any = false;

	for (size_t i = 0; i < duty->states.len; i++) {
		uint64_t user = unpack_var(&users, UINT64_MAX);
		bool ready = duty->states.data[i] == DUTY_PENDING &&
			     (add_user(waiting, user) ||
			      MUTANT("invitation_overtakes") ||
			      (user == 0 && mail_is_ready));

		mail_is_ready |= ready && user == 0;
		any |= ready;
		ready_r[i] = ready;
	}
	return any || duty_is_settled(duty->states);
}

/* Half of a user's share of the outgoing queue is left for Sieve. */
static bool has_room_for_mail(struct store_txn *txn, uint64_t user)
{
	struct mailgroup_usage used = outbox_usage(txn, user);

	return used.messages <
		       TUNED(duty_mail_max, OUTBOX_USER_MESSAGES_MAX / 2) &&
	       used.octets < OUTBOX_USER_BYTES_MAX / 2;
}

static enum err answer(struct query_run *run, struct duty_work *work)
{
	struct codec codec = codec_encoder(run->answer, ANSWER_MAX);
	struct buf parcel = { 0 };
	enum err err = ERR_NONE;

	if (work->duty.size > 0)
		err = query_read_body(run, &work->duty.hash, 0,
				      (size_t)work->duty.size, &parcel);
	work->parcel = buf_slice(&parcel);
	work_fields(&codec, work);
	buf_fini(&parcel);
	return err && err != ERR_MISSING_BODY ? ERR_UNAVAILABLE
					      : codec_end(&codec);
}

static enum err find_work(struct query_run *run)
{
	struct codec codec = codec_decoder(run->request, NULL);
	uint8_t ready[DUTY_MESSAGES_MAX];
	struct duty_work work = { 0 };
	struct duty *duty = &work.duty;
	struct buf waiting = { 0 };
	struct duty_id from = { 0 };
	enum err err = ERR_NOTFOUND;

	duty_id_fields(&codec, &from);
	if (codec_end(&codec))
		return ERR_SYNTAX;
	if (!has_room_for_mail(run->txn, from.user))
		(void)add_user(&waiting, 0);
	for (bool on = duty_seek(run->txn,
				 (struct duty_id){ from.user, from.event, 0 },
				 duty);
	     on && duty->id.user == from.user && duty->id.event == from.event;
	     on = duty_next(run->txn, duty)) {
		if (mark_ready(duty, &waiting, ready) &&
		    duty->id.parcel >= from.parcel) {
			work.ready = slice_of(ready, duty->states.len);
			err = answer(run, &work);
			break;
		}
	}
	buf_fini(&waiting);
	return err;
}

const struct query_handler duty_query = {
	.kind = QUERY_DUTY,
	.answer_max = ANSWER_MAX,
	.run = find_work,
};
