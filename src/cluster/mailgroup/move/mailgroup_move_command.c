/*
 * MOVE_STEP and MOVE_ROWS as bytes. One function describes both directions of
 * each layout (codec.h).
 */
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "store/objects/object_head.h"

#define ITEM_BYTES_MAX (32 * 1024) /* a row of keywords or of expunged UIDs */

static void want(struct codec *codec, bool holds)
{
	if (!holds)
		codec_fail(codec, ERR_INVALID);
}

/* ---- MOVE_STEP ---- */

/* Each id is stored as its distance from the one before. */
static void mailboxes_fields(struct codec *codec,
			     struct mailgroup_move_step *command)
{
	size_t max = command->action == MAILGROUP_MOVE_RESET
			     ? MAILGROUP_MOVE_RESET_MAX
			     : MAILGROUP_MOVE_MAILBOXES_MAX;
	void *array = NULL;
	size_t count = codec_array(codec, &command->count, max,
				   sizeof(uint64_t), &array);
	uint64_t *ids = array;
	uint64_t last = 0;

	for (size_t i = 0; i < count; i++) {
		uint64_t step = ids ? 0 : command->mailboxes[i] - last;

		codec_var64(codec, &step);
		want(codec, last + step > last);
		last += step;
		if (ids)
			ids[i] = last;
	}
	if (codec_decodes(codec))
		command->mailboxes = ids;
}

static void move_step_fields(struct codec *codec,
			     struct mailgroup_move_step *command)
{
	unsigned action = command->action;

	codec_var64(codec, &command->move);
	codec_var32(codec, &command->attempt);
	codec_choice(codec, &action, MAILGROUP_MOVE_OPEN, MAILGROUP_MOVE_CLEAN);
	command->action = (enum mailgroup_move_action)action;
	codec_var32(codec, &command->expected);
	mailboxes_fields(codec, command);
	codec_added_flag(codec, &command->leaves_user);
}

enum err mailgroup_move_step_encode(const struct mailgroup_move_step *command,
				    struct buf *out)
{
	struct mailgroup_move_step fields = *command;
	struct codec codec = codec_encoder(out, COMMAND_MAX);

	move_step_fields(&codec, &fields);
	return codec_end(&codec);
}

enum err mailgroup_move_step_decode(struct slice body, struct arena *arena,
				    struct mailgroup_move_step *command_r)
{
	struct codec codec = codec_decoder(body, arena);

	*command_r = (struct mailgroup_move_step){ 0 };
	move_step_fields(&codec, command_r);
	return codec_end(&codec);
}

/* ---- items ---- */

static void uid_field(struct codec *codec, uint32_t *uid)
{
	codec_var32(codec, uid);
	want(codec, *uid > 0);
}

/* A claim does not move: none is open when the source is frozen. */
static void state_fields(struct codec *codec, struct mailgroup_state *state)
{
	const uint8_t has_more = MAILGROUP_SEEN; /* which no state has */
	uint8_t bits = state->flags;

	want(codec, !(bits & has_more));
	if (state->keywords.more_count > 0)
		bits |= has_more;
	codec_var(codec, &state->modseq, INT64_MAX);
	want(codec, state->modseq > 0);
	codec_bits(codec, &bits, MAILGROUP_FLAGS_ALL);
	state->flags = bits & (uint8_t)~has_more;
	for (size_t i = 0; i < ARRAY_LEN(state->keywords.words); i++)
		codec_var64(codec, &state->keywords.words[i]);
	if (bits & has_more)
		keyword_set_more_fields(codec, &state->keywords);
}

static void fixed_fields(struct codec *codec, struct mailgroup_fixed *fixed)
{
	int64_t zone_min = fixed->zone_min;

	codec_signed(codec, &fixed->date_s);
	codec_signed(codec, &zone_min);
	want(codec, zone_min >= INT16_MIN && zone_min <= INT16_MAX);
	fixed->zone_min = (int16_t)zone_min;
	mailgroup_saved_fields(codec, fixed);
	codec_var(codec, &fixed->size, MAILGROUP_SIZE_MAX);
	codec_hash(codec, &fixed->hash);
	codec_bytes(codec, &fixed->structure, MAILGROUP_STRUCTURE_MAX);
}

static void message_fields(struct codec *codec, struct mailgroup_item *item)
{
	struct mailgroup_object *object = &item->object;

	uid_field(codec, &item->uid);
	state_fields(codec, &item->state);
	fixed_fields(codec, &item->fixed);
	if (item->kind != MAILGROUP_ITEM_PLACED)
		return;
	object_id_fields(codec, &object->id);
	want(codec, !object_id_is_none(&object->id));
	codec_u64(codec, &object->key);
	codec_var(codec, &object->size, MAILGROUP_OBJECT_SIZE_MAX);
	object_range_fields(codec, &item->place.offset, &item->place.length,
			    object->size);
	codec_bytes(codec, &item->head, OBJECT_HEAD_MAX);
	item->place.hash = item->fixed.hash;
	item->place.object = object->id;
}

static void header_fields(struct codec *codec, struct mailgroup_item *item)
{
	struct mailgroup_mailbox *row = &item->row;

	codec_var64(codec, &row->root);
	codec_var32(codec, &row->uidnext);
	codec_var(codec, &row->highestmodseq, INT64_MAX);
	codec_var32(codec, &row->exists);
	codec_var32(codec, &row->deleted);
	codec_var64(codec, &row->size);
	codec_var64(codec, &row->deleted_size);
	codec_var32(codec, &row->vanished);
	codec_var64(codec, &row->vanished_floor);
	want(codec, row->exists < row->uidnext && row->deleted <= row->exists);
	codec_bool(codec, &item->sealed);
	codec_var64(codec, &item->sealed_ms);
	codec_bool(codec, &item->exact);
}

static void seen_fields(struct codec *codec, struct mailgroup_mailbox *row)
{
	mailgroup_shared_seen_fields(codec, &row->shared_seen);
	codec_var32(codec, &row->untouched);
}

static void item_fields(struct codec *codec, struct mailgroup_item *item)
{
	bool has_seen = item->row.shared_seen.version != 0;
	unsigned kind = item->kind;

	codec_choice(codec, &kind, MAILGROUP_ITEM_MESSAGE,
		     MAILGROUP_ITEM_PLACED);
	item->kind = (enum mailgroup_item_kind)kind;
	codec_var64(codec, &item->mailbox);
	want(codec, item->mailbox > 0);
	if (codec->err)
		return;
	switch (item->kind) {
	case MAILGROUP_ITEM_MESSAGE:
	case MAILGROUP_ITEM_PLACED:
		message_fields(codec, item);
		break;
	case MAILGROUP_ITEM_STATE:
		uid_field(codec, &item->uid);
		state_fields(codec, &item->state);
		break;
	case MAILGROUP_ITEM_EXPUNGED:
		uid_field(codec, &item->uid);
		break;
	case MAILGROUP_ITEM_SEEN:
		codec_var64(codec, &item->user);
		codec_var32(codec, &item->number);
		codec_bytes(codec, &item->bytes, MAILGROUP_CHUNK_OCTETS);
		break;
	case MAILGROUP_ITEM_SEEN_COUNT:
		codec_var64(codec, &item->user);
		codec_var32(codec, &item->number);
		break;
	case MAILGROUP_ITEM_VANISHED:
		codec_var64(codec, &item->modseq);
		codec_bytes(codec, &item->bytes, ITEM_BYTES_MAX);
		break;
	case MAILGROUP_ITEM_KEYWORDS:
		codec_bytes(codec, &item->bytes, ITEM_BYTES_MAX);
		break;
	case MAILGROUP_ITEM_DELIVERED:
		codec_hash(codec, &item->key);
		uid_field(codec, &item->uid);
		break;
	case MAILGROUP_ITEM_RECORD:
		mailgroup_record_fields(codec, &item->record);
		break;
	case MAILGROUP_ITEM_HEADER:
		header_fields(codec, item);
		break;
	case MAILGROUP_ITEM_HEADER_SEEN:
		header_fields(codec, item);
		seen_fields(codec, &item->row);
		break;
	case MAILGROUP_ITEM_HEADER_RECENT:
		header_fields(codec, item);
		codec_var32(codec, &item->row.recent);
		codec_bool(codec, &has_seen);
		if (has_seen)
			seen_fields(codec, &item->row);
		break;
	case MAILGROUP_ITEM_MORE_KEYWORDS:
		codec_var32(codec, &item->number);
		codec_bytes(codec, &item->bytes, ITEM_BYTES_MAX);
		want(codec,
		     more_keywords_page_is_valid(item->number, item->bytes));
		break;
	}
}

enum err mailgroup_item_encode(const struct mailgroup_item *item,
			       struct buf *items)
{
	struct mailgroup_item fields = *item;
	struct codec codec = codec_encoder(items, COMMAND_MAX);

	item_fields(&codec, &fields);
	return codec_end(&codec);
}

bool mailgroup_item_next(struct slice *items, struct mailgroup_item *item_r)
{
	struct codec codec = codec_decoder(*items, NULL);

	*item_r = (struct mailgroup_item){ .uid = 0 };
	if (items->len == 0)
		return false;
	item_fields(&codec, item_r);
	if (codec.err || !unpack_ok(&codec.in))
		return false;
	*items = codec.in.rest;
	return true;
}

/* ---- MOVE_ROWS ---- */

static void move_rows_fields(struct codec *codec,
			     struct mailgroup_move_rows *command)
{
	struct mailgroup_item item;
	struct slice rest;
	unsigned count = 0;

	codec_var64(codec, &command->move);
	codec_var32(codec, &command->attempt);
	mailgroup_holders_fields(codec, &command->holders);
	codec_bytes(codec, &command->items, COMMAND_MAX);
	rest = command->items;
	while (mailgroup_item_next(&rest, &item))
		count++;
	if (rest.len > 0)
		codec_fail(codec, ERR_SYNTAX);
	if (count > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
}

enum err mailgroup_move_rows_encode(const struct mailgroup_move_rows *command,
				    struct buf *out)
{
	struct mailgroup_move_rows fields = *command;
	struct codec codec = codec_encoder(out, COMMAND_MAX);

	move_rows_fields(&codec, &fields);
	return codec_end(&codec);
}

enum err mailgroup_move_rows_decode(struct slice body, struct arena *arena,
				    struct mailgroup_move_rows *command_r)
{
	struct codec codec = codec_decoder(body, arena);

	*command_r = (struct mailgroup_move_rows){ 0 };
	move_rows_fields(&codec, command_r);
	return codec_end(&codec);
}

enum err mailgroup_move_rows_check(struct slice body, struct arena *arena,
				   struct command_holders *holders_r)
{
	struct mailgroup_move_rows command;
	struct mailgroup_item item;
	enum err err = mailgroup_move_rows_decode(body, arena, &command);

	if (err)
		return err;
	while (mailgroup_item_next(&command.items, &item))
		holders_r->needed |= item.kind == MAILGROUP_ITEM_MESSAGE;
	holders_r->count = command.holders.count;
	for (size_t i = 0; i < command.holders.count; i++)
		holders_r->raft_ids[i] = command.holders.raft_ids[i];
	return ERR_NONE;
}

enum err mailgroup_move_rows_bodies(struct slice body, struct arena *arena,
				    void (*each)(void *arg,
						 const struct sha256 *),
				    void *arg)
{
	struct mailgroup_move_rows command;
	struct mailgroup_item item;
	enum err err = mailgroup_move_rows_decode(body, arena, &command);

	while (!err && mailgroup_item_next(&command.items, &item))
		if (item.kind == MAILGROUP_ITEM_MESSAGE)
			each(arg, &item.fixed.hash);
	return err;
}
