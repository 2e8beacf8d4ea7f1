/*
 * A mail group's tables: keys, layouts, single rows.
 *
 * Each layout is one function for both directions (codec.h). Keys begin with
 * the mailbox id, so the rows of a mailbox stand together and those of new
 * messages at its end. Failures: damage sticks to the transaction and reads as
 * absent.
 */
#include "cluster/mailgroup/mailgroup_row.h"

#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/resource/resource.h"
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "raft/apply/row.h"

const char *const mailgroup_table_names[MAILGROUP_TABLES] = {
	"mailbox",    "sealed",    "message_fixed",  "message",  "by_modseq",
	"vanished",   "uids",      "seen",           "unseen",   "keyword",
	"quota",      "delivered", "delivered_time", "time",     "claim",
	"annotation", "record",    "outbox",         "resource", "by_body",
	"body_sum",   "event",     "emails",         "object",   "object_dead",
	"place",      "packed",    "head",
};

/* ---- keys ---- */

struct store_key mailgroup_number_key(uint64_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u64(&key, number);
	return key;
}

struct store_key mailgroup_message_key(uint64_t mailbox, uint32_t uid)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u32(&key, uid);
	return key;
}

struct store_key mailgroup_modseq_key(uint64_t mailbox, uint64_t modseq,
				      uint32_t uid)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u64(&key, modseq);
	store_key_u32(&key, uid);
	return key;
}

struct store_key mailgroup_vanished_key(uint64_t mailbox, uint64_t modseq)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u64(&key, modseq);
	return key;
}

struct store_key mailgroup_seen_count_key(uint64_t mailbox, uint64_t user)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u64(&key, user);
	return key;
}

struct store_key mailgroup_claim_key(uint32_t group, uint32_t slot)
{
	return mailgroup_number_key(mailgroup_claim_number(group, slot));
}

struct store_key mailgroup_hash_key(const struct sha256 *hash)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, slice_of(hash->octets, SHA256_SIZE));
	return key;
}

struct store_key mailgroup_time_key(uint64_t time_ms, const struct sha256 *hash)
{
	struct store_key key = mailgroup_number_key(time_ms);

	store_key_raw(&key, slice_of(hash->octets, SHA256_SIZE));
	return key;
}

bool mailgroup_take_message_key(struct store_txn *txn, struct slice key,
				uint64_t *mailbox_r, uint32_t *uid_r)
{
	return row_want(txn, store_key_take_u64(&key, mailbox_r) &&
				     store_key_take_u32(&key, uid_r) &&
				     key.len == 0);
}

bool mailgroup_take_claim_key(struct store_txn *txn, struct slice key,
			      uint32_t *group_r, uint32_t *slot_r)
{
	return row_want(txn, store_key_take_u32(&key, group_r) &&
				     store_key_take_u32(&key, slot_r) &&
				     key.len == 0 && *group_r > 0 &&
				     *slot_r < COMMAND_SLOTS);
}

static struct slice time_key(void)
{
	return SLICE_LIT("\1");
}

static struct slice first_key(void)
{
	return SLICE_LIT("\2");
}

/* ---- mailboxes ---- */

static void copying_fields(struct codec *codec,
			   struct mailgroup_copying *copying)
{
	codec_var64(codec, &copying->id.turn);
	if (copying->id.turn == 0)
		return;
	codec_u64(codec, &copying->id.proposer);
	codec_var32(codec, &copying->id.slot);
	codec_var64(codec, &copying->since_ms);
	codec_var32(codec, &copying->first_uid);
	codec_var32(codec, &copying->staged);
	codec_var64(codec, &copying->modseq);
	codec_var64(codec, &copying->size);
	codec_var32(codec, &copying->deleted);
	codec_var64(codec, &copying->deleted_size);
	codec_bool(codec, &copying->dropping);
}

void mailgroup_shared_seen_fields(struct codec *codec,
				  struct mailgroup_shared_seen *state)
{
	codec_var64(codec, &state->version);
	codec_bool(codec, &state->on);
	codec_var64(codec, &state->reader);
	if (state->version == 0)
		codec_fail(codec, ERR_SYNTAX);
}

/* Without a shared \Seen, a 0 stands in place of its version. */
static void seen_and_recent_fields(struct codec *codec,
				   struct mailgroup_mailbox *row)
{
	uint8_t none = 0;

	if (codec_decodes(codec) ? codec->in.rest.data[0] != 0
				 : row->shared_seen.version != 0) {
		mailgroup_shared_seen_fields(codec, &row->shared_seen);
		codec_var32(codec, &row->untouched);
		if (!codec_has_more(codec, row->recent != 0))
			return;
	} else {
		codec_u8(codec, &none);
	}
	codec_var32(codec, &row->recent);
	if (row->recent == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void adoption_state_field(struct codec *codec,
				 struct mailgroup_adoption *adoption)
{
	enum {
		WHOLE,
		IN_USE,
		PARTIAL
	};
	unsigned state = adoption->partial ? PARTIAL : WHOLE;

	if (adoption->in_use)
		state = IN_USE;
	state = codec_enum(codec, state, WHOLE, PARTIAL);
	adoption->in_use = state == IN_USE;
	adoption->partial = state == PARTIAL;
}

/* The optional end of a row: fields that are zero are left out from the end. */
static void mailbox_tail_fields(struct codec *codec,
				struct mailgroup_mailbox *row)
{
	struct mailgroup_adoption *adoption = &row->adoption;
	bool has_more = row->shared_seen.version != 0 || row->recent != 0;
	bool has_adoption = has_more || adoption->token != 0;

	if (!codec_has_more(codec, row->claimed != 0 || has_adoption))
		return;
	codec_var32(codec, &row->claimed);
	if (!codec_has_more(codec, has_adoption)) {
		if (row->claimed == 0)
			codec_fail(codec, ERR_SYNTAX);
		return;
	}
	codec_var64(codec, &adoption->token);
	codec_var64(codec, &adoption->index);
	adoption_state_field(codec, adoption);
	if (!codec_has_more(codec, has_more)) {
		if (adoption->token == 0)
			codec_fail(codec, ERR_SYNTAX);
		return;
	}
	seen_and_recent_fields(codec, row);
}

static void mailbox_fields(struct codec *codec, struct mailgroup_mailbox *row)
{
	codec_var64(codec, &row->root);
	codec_var32(codec, &row->uidnext);
	codec_var64(codec, &row->highestmodseq);
	codec_var32(codec, &row->exists);
	codec_var32(codec, &row->deleted);
	codec_var64(codec, &row->size);
	codec_var64(codec, &row->deleted_size);
	codec_var32(codec, &row->vanished);
	codec_var64(codec, &row->vanished_floor);
	copying_fields(codec, &row->copying);
	mailbox_tail_fields(codec, row);
}

static void first_fields(struct codec *codec, struct mailgroup_first *first)
{
	codec_var32(codec, &first->uidnext);
	codec_var64(codec, &first->highestmodseq);
}

struct mailgroup_first mailgroup_first_get(struct store_txn *txn)
{
	static const struct mailgroup_first one = { 1, 1 };
	struct mailgroup_first first = one;

	return ROW_GET(txn, MAILGROUP_TABLE_TIME, first_key(), first_fields,
		       &first)
		       ? first
		       : one;
}

void mailgroup_first_put(struct store_txn *txn, struct buf *scratch,
			 const struct mailgroup_first *first)
{
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_TIME, first_key(), first_fields,
		*first);
}

static void mailbox_empty(struct store_txn *txn,
			  struct mailgroup_mailbox *row_r)
{
	struct mailgroup_first first = mailgroup_first_get(txn);

	*row_r = (struct mailgroup_mailbox){
		.uidnext = first.uidnext,
		.highestmodseq = first.highestmodseq,
		.vanished_floor =
			first.highestmodseq > 1 ? first.highestmodseq : 0,
	};
}

bool mailgroup_mailbox_get(struct store_txn *txn, uint64_t mailbox,
			   struct mailgroup_mailbox *row_r)
{
	struct store_key key = mailgroup_number_key(mailbox);

	*row_r = (struct mailgroup_mailbox){ 0 };
	if (ROW_GET(txn, MAILGROUP_TABLE_MAILBOX, store_key_slice(&key),
		    mailbox_fields, row_r))
		return true;
	mailbox_empty(txn, row_r);
	return false;
}

void mailgroup_mailbox_put(struct store_txn *txn, struct buf *scratch,
			   uint64_t mailbox,
			   const struct mailgroup_mailbox *row)
{
	struct store_key key = mailgroup_number_key(mailbox);

	row_want(txn, row->uidnext > 0 && row->exists < row->uidnext &&
			      row->deleted <= row->exists &&
			      row->claimed <= row->exists);
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_MAILBOX, store_key_slice(&key),
		mailbox_fields, *row);
}

/* ---- messages: what changes ---- */

#define KEYWORD_OCTETS (MAILGROUP_KEYWORDS_MAX / 8)

/* Octets of the bits without zeroes at the end: most messages have none. */
static void keyword_bits_fields(struct codec *codec,
				struct mailgroup_keyword_bits *bits)
{
	uint8_t octets[KEYWORD_OCTETS] = { 0 };
	struct slice trimmed = slice_of(octets, 0);

	for (unsigned i = 0; !codec_decodes(codec) && i < KEYWORD_OCTETS; i++) {
		octets[i] = (uint8_t)(bits->words[i / 8] >> (i % 8 * 8));
		if (octets[i] != 0)
			trimmed.len = i + 1;
	}
	codec_bytes(codec, &trimmed, KEYWORD_OCTETS);
	memset(bits->words, 0, sizeof(bits->words));
	for (unsigned i = 0; i < trimmed.len; i++)
		bits->words[i / 8] |= (uint64_t)trimmed.data[i] << (i % 8 * 8);
	if (codec_has_more(codec, bits->more_count > 0))
		keyword_set_more_fields(codec, bits);
}

static void state_fields(struct codec *codec, struct mailgroup_state *state)
{
	codec_var64(codec, &state->modseq);
	codec_bits(codec, &state->flags,
		   MAILGROUP_FLAGS_ALL & ~(unsigned)MAILGROUP_SEEN);
	codec_var64(codec, &state->claim);
	keyword_bits_fields(codec, &state->keywords);
}

bool mailgroup_state_of_value(struct store_txn *txn,
			      const struct store_value *value,
			      struct mailgroup_state *state_r)
{
	memset(state_r, 0,
	       offsetof(struct mailgroup_state, keywords) + KEYWORD_SET_HEAD);
	return ROW_READ(txn, value, state_fields, state_r);
}

bool mailgroup_state_get(struct store_txn *txn, uint64_t mailbox, uint32_t uid,
			 struct mailgroup_state *state_r)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);
	struct store_value value;

	*state_r = (struct mailgroup_state){ 0 };
	return store_get(txn, MAILGROUP_TABLE_STATE, store_key_slice(&key),
			 &value) &&
	       mailgroup_state_of_value(txn, &value, state_r);
}

void mailgroup_state_put(struct store_txn *txn, struct buf *scratch,
			 uint64_t mailbox, uint32_t uid,
			 const struct mailgroup_state *state)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);

	row_want(txn, uid > 0 && state->modseq > 0);
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_STATE, store_key_slice(&key),
		state_fields, *state);
}

/* ---- messages: what is written once ---- */

/* In place of the time: a removal follows, and then the time. */
#define HAS_REMOVAL UINT64_MAX

/* Likewise: a deleter follows, and then the time or HAS_REMOVAL. */
#define HAS_DELETER (UINT64_MAX - 1)

void mailgroup_saved_fields(struct codec *codec, struct mailgroup_fixed *fixed)
{
	uint64_t plain = fixed->removal.cause == MAILGROUP_BY_CLIENT
				 ? fixed->saved_ms
				 : HAS_REMOVAL;
	uint64_t first = fixed->removal.deleter.len > 0 ? HAS_DELETER : plain;
	struct slice deleter = SLICE_NONE;

	codec_var64(codec, &first);
	if (first == HAS_DELETER) {
		deleter = fixed->removal.deleter;
		codec_bytes(codec, &deleter, MAILGROUP_DELETER_MAX);
		first = plain;
		codec_var64(codec, &first);
		if (deleter.len == 0 || first == HAS_DELETER)
			codec_fail(codec, ERR_SYNTAX);
	}
	fixed->removal.deleter = deleter;
	if (first != HAS_REMOVAL) {
		fixed->saved_ms = first;
		fixed->removal =
			(struct mailgroup_removal){ .deleter = deleter };
		return;
	}
	fixed->removal.cause =
		codec_enum(codec, fixed->removal.cause, MAILGROUP_BY_EXPIRY,
			   MAILGROUP_BY_ADMIN);
	codec_var64(codec, &fixed->removal.keep_ms);
	codec_var64(codec, &fixed->saved_ms);
}

static void fixed_fields(struct codec *codec, struct mailgroup_fixed *fixed)
{
	int64_t zone_min = fixed->zone_min;

	codec_signed(codec, &fixed->date_s);
	codec_signed(codec, &zone_min);
	mailgroup_saved_fields(codec, fixed);
	codec_var64(codec, &fixed->size);
	codec_hash(codec, &fixed->hash);
	codec_bytes(codec, &fixed->structure, MAILGROUP_STRUCTURE_MAX);
	fixed->zone_min = (int16_t)zone_min;
}

bool mailgroup_fixed_of_value(struct store_txn *txn,
			      const struct store_value *value,
			      struct mailgroup_fixed *fixed_r)
{
	*fixed_r = (struct mailgroup_fixed){ 0 };
	return ROW_READ(txn, value, fixed_fields, fixed_r);
}

bool mailgroup_fixed_get(struct store_txn *txn, uint64_t mailbox, uint32_t uid,
			 struct mailgroup_fixed *fixed_r)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);
	struct store_value value;

	*fixed_r = (struct mailgroup_fixed){ 0 };
	return store_get(txn, MAILGROUP_TABLE_FIXED, store_key_slice(&key),
			 &value) &&
	       mailgroup_fixed_of_value(txn, &value, fixed_r);
}

void mailgroup_fixed_put(struct store_txn *txn, struct buf *scratch,
			 uint64_t mailbox, uint32_t uid,
			 const struct mailgroup_fixed *fixed)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);

	ROW_PUT(txn, scratch, MAILGROUP_TABLE_FIXED, store_key_slice(&key),
		fixed_fields, *fixed);
}

/* ---- counters ---- */

static void seen_row_fields(struct codec *codec, struct mailgroup_seen_row *row)
{
	codec_var32(codec, &row->count);
	if (!codec_has_more(codec, row->changed != 0))
		return;
	codec_var64(codec, &row->changed);
	codec_var64(codec, &row->changed_before);
}

struct mailgroup_seen_row
mailgroup_seen_row_get(struct store_txn *txn, uint64_t mailbox, uint64_t user)
{
	struct store_key key = mailgroup_seen_count_key(mailbox, user);
	struct mailgroup_seen_row row = { 0 };

	return ROW_GET(txn, MAILGROUP_TABLE_SEEN_COUNT, store_key_slice(&key),
		       seen_row_fields, &row)
		       ? row
		       : (struct mailgroup_seen_row){ 0 };
}

uint32_t mailgroup_seen_count_get(struct store_txn *txn, uint64_t mailbox,
				  uint64_t user)
{
	return mailgroup_seen_row_get(txn, mailbox, user).count;
}

void mailgroup_seen_row_put(struct store_txn *txn, struct buf *scratch,
			    uint64_t mailbox, uint64_t user,
			    struct mailgroup_seen_row row)
{
	struct store_key key = mailgroup_seen_count_key(mailbox, user);

	ROW_PUT(txn, scratch, MAILGROUP_TABLE_SEEN_COUNT, store_key_slice(&key),
		seen_row_fields, row);
}

uint64_t mailgroup_private_span(struct store_txn *txn,
				const struct store_value *value)
{
	uint64_t span = 0;

	return value->fields.len > 0 && ROW_READ(txn, value, codec_var64, &span)
		       ? span
		       : 0;
}

static void keywords_fields(struct codec *codec,
			    struct mailgroup_keywords *keywords)
{
	keywords->count = (unsigned)codec_count(codec, keywords->count,
						MAILGROUP_KEYWORDS_MAX);
	for (unsigned i = 0; i < keywords->count; i++) {
		codec_bytes(codec, &keywords->names[i],
			    MAILGROUP_KEYWORD_NAME_MAX);
		codec_var32(codec, &keywords->messages[i]);
	}
}

void mailgroup_keywords_get(struct store_txn *txn, uint64_t mailbox,
			    struct mailgroup_keywords *keywords_r)
{
	struct store_key key = mailgroup_number_key(mailbox);
	struct codec codec;

	*keywords_r =
		(struct mailgroup_keywords){ .txn = txn, .mailbox = mailbox };
	if (!row_find(txn, MAILGROUP_TABLE_KEYWORD, store_key_slice(&key),
		      &codec))
		return;
	keywords_fields(&codec, keywords_r);
	if (!row_end(txn, &codec))
		*keywords_r = (struct mailgroup_keywords){ .txn = txn,
							   .mailbox = mailbox };
}

struct slice mailgroup_keyword_name(const struct mailgroup_keywords *keywords,
				    unsigned n)
{
	struct more_keyword more;

	if (n < MAILGROUP_KEYWORDS_MAX)
		return keywords->names[n];
	return more_keyword_get(keywords->txn, keywords->mailbox, n, &more)
		       ? more.name
		       : SLICE_NONE;
}

void mailgroup_keywords_put(struct store_txn *txn, struct buf *scratch,
			    uint64_t mailbox,
			    const struct mailgroup_keywords *keywords)
{
	struct store_key key = mailgroup_number_key(mailbox);

	ROW_PUT(txn, scratch, MAILGROUP_TABLE_KEYWORD, store_key_slice(&key),
		keywords_fields, *keywords);
}

void mailgroup_usage_fields(struct codec *codec, struct mailgroup_usage *usage)
{
	codec_var64(codec, &usage->octets);
	codec_var64(codec, &usage->messages);
}

void mailgroup_usage_get(struct store_txn *txn, uint64_t root,
			 struct mailgroup_usage *usage_r)
{
	struct store_key key = mailgroup_number_key(root);

	*usage_r = (struct mailgroup_usage){ 0 };
	(void)ROW_GET(txn, MAILGROUP_TABLE_QUOTA, store_key_slice(&key),
		      mailgroup_usage_fields, usage_r);
}

void mailgroup_usage_put(struct store_txn *txn, struct buf *scratch,
			 uint64_t root, const struct mailgroup_usage *usage)
{
	struct store_key key = mailgroup_number_key(root);

	if (usage->messages == 0) {
		store_del(txn, MAILGROUP_TABLE_QUOTA, store_key_slice(&key));
		return;
	}
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_QUOTA, store_key_slice(&key),
		mailgroup_usage_fields, *usage);
}

/* ---- sealed mailboxes ---- */

static void sealed_fields(struct codec *codec, struct mailgroup_sealed *sealed)
{
	codec_var64(codec, &sealed->since_ms);
	codec_bool(codec, &sealed->purging);
}

bool mailgroup_sealed_get(struct store_txn *txn, uint64_t mailbox,
			  struct mailgroup_sealed *sealed_r)
{
	struct store_key key = mailgroup_number_key(mailbox);

	*sealed_r = (struct mailgroup_sealed){ 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_SEALED, store_key_slice(&key),
		       sealed_fields, sealed_r);
}

void mailgroup_sealed_put(struct store_txn *txn, struct buf *scratch,
			  uint64_t mailbox,
			  const struct mailgroup_sealed *sealed)
{
	struct store_key key = mailgroup_number_key(mailbox);

	ROW_PUT(txn, scratch, MAILGROUP_TABLE_SEALED, store_key_slice(&key),
		sealed_fields, *sealed);
}

/* ---- claims ---- */

static void claim_fields(struct codec *codec, struct mailgroup_claim_row *row)
{
	codec_var64(codec, &row->turn);
	codec_bool(codec, &row->open);
	if (!row->open)
		return;
	codec_op(codec, &row->op);
	codec_var64(codec, &row->since_ms);
	codec_var64(codec, &row->source);
	mailgroup_target_fields(codec, &row->target);
	codec_var64(codec, &row->user);
	codec_bits(codec, &row->left_out.flags, MAILGROUP_FLAGS_ALL);
	codec_bool(codec, &row->left_out.keywords);
	codec_var64(codec, &row->left_out.user);
	codec_uids(codec, &row->uids, MAILGROUP_ROWS_MAX);
}

bool mailgroup_claim_of_value(struct store_txn *txn,
			      const struct store_value *value,
			      struct mailgroup_claim_row *row_r)
{
	*row_r = (struct mailgroup_claim_row){ 0 };
	return ROW_READ(txn, value, claim_fields, row_r);
}

bool mailgroup_claim_get(struct store_txn *txn, uint32_t group, uint32_t slot,
			 struct mailgroup_claim_row *row_r)
{
	struct store_key key = mailgroup_claim_key(group, slot);
	struct store_value value;

	*row_r = (struct mailgroup_claim_row){ 0 };
	return store_get(txn, MAILGROUP_TABLE_CLAIM, store_key_slice(&key),
			 &value) &&
	       mailgroup_claim_of_value(txn, &value, row_r);
}

void mailgroup_claim_put(struct store_txn *txn, struct buf *scratch,
			 uint32_t group, uint32_t slot,
			 const struct mailgroup_claim_row *row)
{
	struct store_key key = mailgroup_claim_key(group, slot);

	row_want(txn, row->turn > 0 && slot < COMMAND_SLOTS);
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_CLAIM, store_key_slice(&key),
		claim_fields, *row);
}

/* ---- deliveries ---- */

static void delivered_fields(struct codec *codec,
			     struct mailgroup_delivered_row *row)
{
	codec_var64(codec, &row->mailbox);
	codec_var32(codec, &row->uid);
	codec_var64(codec, &row->time_ms);
}

bool mailgroup_delivered_get(struct store_txn *txn, const struct sha256 *key,
			     struct mailgroup_delivered_row *row_r)
{
	struct store_key at = mailgroup_hash_key(key);

	*row_r = (struct mailgroup_delivered_row){ 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_DELIVERED, store_key_slice(&at),
		       delivered_fields, row_r);
}

void mailgroup_delivered_put(struct store_txn *txn, struct buf *scratch,
			     const struct sha256 *key,
			     const struct mailgroup_delivered_row *row)
{
	struct store_key at = mailgroup_hash_key(key);

	ROW_PUT(txn, scratch, MAILGROUP_TABLE_DELIVERED, store_key_slice(&at),
		delivered_fields, *row);
}

uint64_t mailgroup_time_get(struct store_txn *txn)
{
	return row_number(txn, MAILGROUP_TABLE_TIME, time_key());
}

void mailgroup_time_put(struct store_txn *txn, struct buf *scratch,
			uint64_t time_ms)
{
	row_put_number(txn, scratch, MAILGROUP_TABLE_TIME, time_key(), time_ms);
}

/* ---- vanished ---- */

void mailgroup_vanished_named_put(struct store_txn *txn, struct buf *scratch,
				  uint64_t mailbox, uint64_t modseq,
				  const struct uidset *uids, struct slice name)
{
	struct store_key key = mailgroup_vanished_key(mailbox, modseq);
	struct uidset fields = *uids;
	struct codec codec = row_begin(scratch);

	codec_uids(&codec, &fields, MAILGROUP_ROWS_MAX);
	if (name.len > 0)
		codec_bytes(&codec, &name, RESOURCE_NAME_MAX);
	row_put(txn, MAILGROUP_TABLE_VANISHED, store_key_slice(&key), &codec);
}

bool mailgroup_vanished_named_of_value(struct store_txn *txn,
				       const struct store_value *value,
				       struct uidset *uids_r,
				       struct slice *name_r)
{
	struct codec codec;

	*uids_r = (struct uidset){ 0 };
	*name_r = SLICE_NONE;
	if (!row_of_value(txn, value, &codec))
		return false;
	codec_uids(&codec, uids_r, MAILGROUP_ROWS_MAX);
	if (codec.in.rest.len > 0)
		codec_bytes(&codec, name_r, RESOURCE_NAME_MAX);
	return row_end(txn, &codec);
}

bool mailgroup_vanished_of_value(struct store_txn *txn,
				 const struct store_value *value,
				 struct uidset *uids_r)
{
	struct slice name;

	return mailgroup_vanished_named_of_value(txn, value, uids_r, &name);
}

void mailgroup_mark(struct store_txn *txn, unsigned table,
		    const struct store_key *key)
{
	store_put(txn, table, store_key_slice(key), ROW_VERSION, SLICE_NONE);
}
