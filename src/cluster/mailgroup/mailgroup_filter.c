/*
 * FILTER (mailgroup_filter.h): its layout, and its apply.
 */
#include "cluster/mailgroup/mailgroup_filter.h"

#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "raft/apply/slots.h"

#define RECORD_SLACK_MS (24ull * 3600 * 1000)

/* ---- the layout ---- */

static void assumed_fields(struct codec *codec,
			   struct mailgroup_assumed *assumed)
{
	codec_hash(codec, &assumed->key);
	codec_bool(codec, &assumed->seen);
}

static void tracked_fields(struct codec *codec,
			   struct mailgroup_tracked *tracked)
{
	codec_hash(codec, &tracked->key);
	codec_var32(codec, &tracked->seconds);
}

static void filed_fields(struct codec *codec, struct mailgroup_filed *copy)
{
	mailgroup_target_fields(codec, &copy->target);
	codec_bits(codec, &copy->flags, MAILGROUP_FLAGS_ALL);
	mailgroup_keyword_list_fields(codec, &copy->keywords);
	if (copy->target.mailbox == OUTBOX_MAILBOX)
		codec_fail(codec, ERR_INVALID);
}

static void send_fields(struct codec *codec, struct mailgroup_send *send)
{
	outbox_mail_fields(codec, &send->mail);
	codec_var32(codec, &send->seconds);
	if (send->seconds > 0)
		codec_hash(codec, &send->key);
}

static void outcome_fields(struct codec *codec, struct mailgroup_outcome *o)
{
	codec_hash(codec, &o->key);
	mailgroup_mailbox_field(codec, &o->mailbox);
	outbox_owner_fields(codec, &o->owner);
	codec_bool(codec, &o->check_only);
	codec_bool(codec, &o->has_copy);
	CODEC_ARRAY(codec, struct mailgroup_assumed, o->assumed,
		    o->assumed_count, MAILGROUP_OUTCOME_IDS_MAX,
		    assumed_fields);
	CODEC_ARRAY(codec, struct mailgroup_tracked, o->tracked,
		    o->tracked_count, MAILGROUP_OUTCOME_IDS_MAX,
		    tracked_fields);
	CODEC_ARRAY(codec, struct mailgroup_filed, o->copies, o->copy_count,
		    MAILGROUP_OUTCOME_COPIES_MAX, filed_fields);
	CODEC_ARRAY(codec, struct mailgroup_send, o->sends, o->send_count,
		    MAILGROUP_OUTCOME_SENDS_MAX, send_fields);
	for (size_t i = 0; !codec->err && i < o->copy_count; i++)
		for (size_t j = 0; j < i; j++)
			if (o->copies[i].target.mailbox ==
			    o->copies[j].target.mailbox)
				codec_fail(codec, ERR_INVALID);
}

static void print_filter(struct codec *codec,
			 const struct mailgroup_filter *command)
{
	codec_show_number(codec, "size", command->message.size);
	json_array_begin(codec->json, "outcomes");
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_outcome *o = &command->outcomes[i];

		json_object_begin(codec->json, NULL);
		codec_show_number(codec, "user", o->owner.id);
		codec_show_flag(codec, "check_only", o->check_only);
		json_array_begin(codec->json, "mailboxes");
		for (size_t j = 0; j < o->copy_count; j++)
			codec_show_number(codec, NULL,
					  o->copies[j].target.mailbox);
		json_array_end(codec->json);
		codec_show_number(codec, "outgoing", o->send_count);
		json_object_end(codec->json);
	}
	json_array_end(codec->json);
}

void mailgroup_filter_fields(struct codec *codec,
			     struct mailgroup_filter *command)
{
	codec_var(codec, &command->window_ms, MAILGROUP_DELIVERED_MS);
	mailgroup_holders_fields(codec, &command->holders);
	mailgroup_message_fields(codec, &command->message);
	CODEC_ARRAY(codec, struct mailgroup_outcome, command->outcomes,
		    command->count, MAILGROUP_OUTCOMES_MAX, outcome_fields);
	mailgroup_guarded_field(codec, &command->guarded_ms);
	if (codec->json)
		print_filter(codec, command);
}

static void outcome_result_fields(struct codec *codec,
				  struct mailgroup_outcome_result *result)
{
	uint64_t uids = 0;

	result->verdict = codec_enum(codec, result->verdict, 0,
				     MAILGROUP_OUTCOME_SEND_FAILED);
	result->err = codec_enum(codec, result->err, 0, UINT8_MAX);
	codec_var32(codec, &result->failed);
	codec_var64(codec, &result->seen);
	codec_var64(codec, &result->queued);
	codec_var64(codec, &result->first_mailbox);
	while (uids < ARRAY_LEN(result->uids) && result->uids[uids] != 0)
		uids++;
	codec_var(codec, &uids, ARRAY_LEN(result->uids));
	for (size_t i = 0; !codec->err && i < uids; i++)
		codec_var32(codec, &result->uids[i]);
}

static void filter_result_fields(struct codec *codec,
				 struct mailgroup_filter_result *result)
{
	result->count =
		codec_count(codec, result->count, MAILGROUP_OUTCOMES_MAX);
	for (size_t i = 0; i < result->count; i++)
		outcome_result_fields(codec, &result->outcomes[i]);
}

COMMAND_RESULT_DEFINE(mailgroup_filter, filter_result_fields)

void mailgroup_filter_bodies(const struct mailgroup_filter *command,
			     struct mailgroup_brought *brought)
{
	mailgroup_bring(brought, &command->holders, &command->message.hash);
}

/* ---- checks; each returns false after it has set a verdict ---- */

struct filtering {
	struct mailgroup_apply *apply;
	const struct mailgroup_filter *command;
	const struct mailgroup_outcome *outcome;
	struct mailgroup_outcome_result *result;
	uint64_t now_ms;
	struct mailgroup_box *boxes;             /* of each copy */
	struct mailgroup_keyword_bits *keywords; /* likewise */
	uint64_t due;                            /* bit n: sends[n] */
};

static bool stop(struct filtering *f, enum mailgroup_verdict verdict,
		 enum err err, size_t failed)
{
	f->result->verdict = verdict;
	f->result->err = err;
	f->result->failed = (uint32_t)failed;
	return false;
}

static bool check_retry(struct filtering *f)
{
	struct mailgroup_delivered_row first;

	if (MUTANT("M63") ||
	    !mailgroup_is_retry(f->apply, &f->outcome->key, f->outcome->mailbox,
				f->command->window_ms, &first))
		return true;
	f->result->first_mailbox = first.mailbox;
	f->result->uids[0] = first.uid;
	return stop(f, MAILGROUP_OUTCOME_RETRY, ERR_NONE, 0);
}

/* Records are written to both mailboxes, even if they get no copy. */
static bool check_mailboxes(struct filtering *f)
{
	const struct mailgroup_outcome *outcome = f->outcome;
	struct mailgroup_box box;
	enum err err = mailgroup_box_open(&box, f->apply, outcome->mailbox, 0);

	if (!err && outcome->owner.inbox != outcome->mailbox)
		err = mailgroup_box_open(&box, f->apply, outcome->owner.inbox,
					 0);
	return !err || stop(f, MAILGROUP_OUTCOME_REFUSED, err, 0);
}

static bool check_assumptions(struct filtering *f)
{
	const struct mailgroup_outcome *outcome = f->outcome;
	bool hold = true;

	for (size_t i = 0; i < outcome->assumed_count; i++) {
		bool seen = mailgroup_record_exists(
			f->apply->txn, outcome->owner.inbox,
			MAILGROUP_RECORD_DUPLICATE, &outcome->assumed[i].key,
			f->now_ms);

		f->result->seen |= (uint64_t)seen << i;
		hold = hold && seen == outcome->assumed[i].seen;
	}
	return hold || stop(f, MAILGROUP_OUTCOME_RERUN, ERR_NONE, 0);
}

static bool check_copies(struct filtering *f)
{
	struct mailgroup_apply *a = f->apply;
	size_t count = f->outcome->copy_count;

	if (count == 0)
		return true;
	f->boxes = arena_zalloc(a->arena, count, sizeof(*f->boxes));
	f->keywords = arena_zalloc(a->arena, count, sizeof(*f->keywords));
	for (size_t i = 0; i < count; i++) {
		const struct mailgroup_filed *copy = &f->outcome->copies[i];
		struct mailgroup_box *box = &f->boxes[i];
		enum err err = mailgroup_box_open(box, a, copy->target.mailbox,
						  copy->target.root);

		if (!err)
			err = mailgroup_box_has_room(box, 1);
		if (!err)
			err = mailgroup_box_quota(
				box, &copy->target,
				f->command->message.size * (i + 1), i + 1);
		if (!err)
			err = mailgroup_names_carry(a, &box->names, box->id,
						    &copy->keywords,
						    &f->keywords[i]);
		if (err)
			return stop(f, MAILGROUP_OUTCOME_COPY_FAILED, err, i);
	}
	return true;
}

static bool has_replied(const struct filtering *f,
			const struct mailgroup_send *send)
{
	struct store_txn *txn = f->apply->txn;
	uint64_t inbox = f->outcome->owner.inbox;
	uint64_t beyond_ms =
		f->now_ms + send->seconds * 1000ull + RECORD_SLACK_MS;

	if (!mailgroup_record_exists(txn, inbox, MAILGROUP_RECORD_VACATION,
				     &send->key, f->now_ms))
		return false;
	return !level_has(slots_feature_level(txn), FEATURE_FUTURE_RECORDS) ||
	       !mailgroup_record_exists(txn, inbox, MAILGROUP_RECORD_VACATION,
					&send->key, beyond_ms);
}

static bool check_sends(struct filtering *f)
{
	const struct mailgroup_outcome *outcome = f->outcome;
	struct mailgroup_usage more = { 0 };

	for (size_t i = 0; i < outcome->send_count; i++) {
		const struct mailgroup_send *send = &outcome->sends[i];

		if (send->seconds > 0 && has_replied(f, send))
			continue;
		f->due |= 1ull << i;
		more.messages++;
		more.octets += send->mail.text.len;
		if (send->mail.kind == OUTBOX_REDIRECT ||
		    send->mail.kind == OUTBOX_LIST)
			more.octets += f->command->message.size;
		if (!outbox_has_room(f->apply,
				     outbox_account_of(&outcome->owner),
				     send->mail.kind, &more))
			return stop(f, MAILGROUP_OUTCOME_SEND_FAILED, ERR_LIMIT,
				    i);
	}
	return true;
}

/* ---- writing ---- */

static void put_record(struct filtering *f, uint64_t mailbox,
		       enum mailgroup_record_kind kind,
		       const struct sha256 *key, uint64_t keep_ms)
{
	const struct mailgroup_record record = { kind, *key,
						 f->now_ms + keep_ms };

	mailgroup_record_put(f->apply, mailbox, &record);
}

/* A retry is recognised by the first copy without \Deleted, or by a record. */
static void write_copies(struct filtering *f)
{
	const struct mailgroup_outcome *outcome = f->outcome;
	struct mailgroup_message message = f->command->message;
	bool remembered = false;

	for (size_t i = 0; i < outcome->copy_count; i++) {
		message.flags = outcome->copies[i].flags;
		f->result->uids[i] =
			mailgroup_box_deliver(&f->boxes[i], outcome->owner.id,
					      &message, &f->keywords[i]);
		if (remembered || (message.flags & MAILGROUP_DELETED) != 0)
			continue;
		mailgroup_remember_delivery(f->apply, &outcome->key,
					    f->boxes[i].id, f->result->uids[i]);
		remembered = true;
	}
	if (!remembered)
		put_record(f, outcome->mailbox, MAILGROUP_RECORD_RETRY,
			   &outcome->key, f->command->window_ms);
}

static void write_outcome(struct filtering *f)
{
	const struct mailgroup_outcome *outcome = f->outcome;
	struct outbox_entry entry = {
		.owner = outcome->owner,
		.has_copy = outcome->has_copy || outcome->copy_count > 0,
	};

	write_copies(f);
	for (size_t i = 0; i < outcome->tracked_count; i++)
		put_record(f, outcome->owner.inbox, MAILGROUP_RECORD_DUPLICATE,
			   &outcome->tracked[i].key,
			   outcome->tracked[i].seconds * 1000ull);
	for (size_t i = 0; i < outcome->send_count; i++) {
		const struct mailgroup_send *send = &outcome->sends[i];

		if ((f->due >> i & 1) == 0)
			continue;
		entry.mail = send->mail;
		(void)outbox_add(f->apply, &entry, &f->command->message);
		if (send->seconds > 0)
			put_record(f, outcome->owner.inbox,
				   MAILGROUP_RECORD_VACATION, &send->key,
				   send->seconds * 1000ull);
	}
	f->result->queued = f->due;
}

enum err mailgroup_apply_filter(struct mailgroup_apply *a,
				struct mailgroup_filter *command)
{
	struct mailgroup_filter_result result = { .count = 0 };

	a->guarded_ms = command->guarded_ms;
	for (; result.count < command->count; result.count++) {
		struct filtering f = {
			.apply = a,
			.command = command,
			.outcome = &command->outcomes[result.count],
			.result = &result.outcomes[result.count],
			.now_ms = a->command->proposed_at_ms,
		};

		if (check_retry(&f) && check_mailboxes(&f) &&
		    check_assumptions(&f) && !f.outcome->check_only &&
		    check_copies(&f) && check_sends(&f))
			write_outcome(&f);
	}
	mailgroup_filter_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}
