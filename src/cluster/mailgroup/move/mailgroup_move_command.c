/*
 * MOVE_STEP and MOVE_ROWS as bytes. One function describes both directions of
 * each layout (codec.h).
 */
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "store/objects/object_head.h"

#define ITEM_BYTES_MAX (32 * 1024) /* a row of keywords or of expunged UIDs */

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
		codec_want(codec, last + step > last);
		last += step;
		if (ids)
			ids[i] = last;
	}
	if (codec_decodes(codec))
		command->mailboxes = ids;
}

void mailgroup_move_step_fields(struct codec *codec,
				struct mailgroup_move_step *command)
{
	static const char *const actions[] = {
		[MAILGROUP_MOVE_OPEN] = "open",
		[MAILGROUP_MOVE_RESET] = "reset",
		[MAILGROUP_MOVE_FREEZE] = "freeze",
		[MAILGROUP_MOVE_LEAVE] = "leave",
		[MAILGROUP_MOVE_ARRIVE] = "arrive",
		[MAILGROUP_MOVE_CANCEL] = "cancel",
		[MAILGROUP_MOVE_CLEAN] = "clean",
	};

	codec_show_word(codec, "action", actions, command->action);
	codec_var64(shown_as(codec, "intent"), &command->move);
	codec_var32(shown_as(codec, "attempt"), &command->attempt);
	command->action = codec_enum(codec, command->action,
				     MAILGROUP_MOVE_OPEN, MAILGROUP_MOVE_CLEAN);
	codec_var32(codec, &command->expected);
	mailboxes_fields(codec, command);
	codec_added_flag(codec, &command->leaves_user);
}

/* ---- items ---- */

static void uid_field(struct codec *codec, uint32_t *uid)
{
	codec_var32(codec, uid);
	codec_want(codec, *uid > 0);
}

/* A claim does not move: none is open when the source is frozen. */
static void state_fields(struct codec *codec, struct mailgroup_state *state)
{
	const uint8_t has_more = MAILGROUP_SEEN; /* which no state has */
	uint8_t bits = state->flags;

	codec_want(codec, !(bits & has_more));
	if (state->keywords.more_count > 0)
		bits |= has_more;
	codec_var(codec, &state->modseq, INT64_MAX);
	codec_want(codec, state->modseq > 0);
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
	codec_want(codec, zone_min >= INT16_MIN && zone_min <= INT16_MAX);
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
	codec_want(codec, !object_id_is_none(&object->id));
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
	codec_want(codec,
		   row->exists < row->uidnext && row->deleted <= row->exists);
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

	item->kind = codec_enum(codec, item->kind, MAILGROUP_ITEM_MESSAGE,
				MAILGROUP_ITEM_PLACED);
	codec_var64(codec, &item->mailbox);
	codec_want(codec, item->mailbox > 0);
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
		codec_want(codec, more_keywords_page_is_valid(item->number,
							      item->bytes));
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

void mailgroup_move_rows_fields(struct codec *codec,
				struct mailgroup_move_rows *command)
{
	struct mailgroup_item item;
	struct slice rest;
	unsigned count = 0;

	codec_var64(shown_as(codec, "intent"), &command->move);
	codec_var32(shown_as(codec, "attempt"), &command->attempt);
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

void mailgroup_move_rows_bodies(const struct mailgroup_move_rows *command,
				struct mailgroup_brought *brought)
{
	struct slice items = command->items;
	struct mailgroup_item item;

	while (mailgroup_item_next(&items, &item))
		if (item.kind == MAILGROUP_ITEM_MESSAGE)
			mailgroup_bring(brought, &command->holders,
					&item.fixed.hash);
}
