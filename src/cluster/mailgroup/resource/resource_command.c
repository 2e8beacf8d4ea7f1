/*
 * Records, commands and results of resources as bytes (resource.h).
 */
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/resource/resource_index.h"

/* A MIME structure begins with its version, a small number. */
#define RECORD_MARK 0xd1

/* In the byte of the kind: the fields of scheduling follow. */
#define KIND_EXTENDED 0x80

static void text_field(struct codec *codec, struct slice *text, size_t max)
{
	codec_bytes(codec, text, max);
	if (text->len == 0)
		codec_fail(codec, ERR_INVALID);
}

/* ---- records ---- */

void resource_kind_fields(struct codec *codec, struct resource_record *record)
{
	uint8_t kind = record->kind;

	if (record->schedule_tag != 0 || record->busy != 0)
		kind |= KIND_EXTENDED;
	codec_bits(codec, &kind, RESOURCE_KIND_MAX | KIND_EXTENDED);
	record->kind = kind & RESOURCE_KIND_MAX;
	if (!(kind & KIND_EXTENDED))
		return;
	codec_var64(codec, &record->schedule_tag);
	codec_u8(codec, &record->busy);
}

void resource_record_fields(struct codec *codec, struct resource_record *record)
{
	uint8_t mark = RECORD_MARK;

	codec_u8(codec, &mark);
	text_field(codec, &record->name, RESOURCE_NAME_MAX);
	text_field(codec, &record->uid, RESOURCE_UID_MAX);
	resource_kind_fields(codec, record);
	codec_bool(codec, &record->exact);
	codec_signed(codec, &record->start_s);
	codec_signed(codec, &record->end_s);
	if (mark != RECORD_MARK)
		codec_fail(codec, ERR_INVALID);
}

enum err resource_record_encode(const struct resource_record *record,
				struct buf *out)
{
	struct resource_record fields = *record;
	struct codec codec = codec_encoder(out, RESOURCE_RECORD_MAX);

	resource_record_fields(&codec, &fields);
	return codec_end(&codec);
}

bool resource_record_decode(struct slice bytes,
			    struct resource_record *record_r)
{
	struct codec codec = codec_decoder(bytes, NULL);

	*record_r = (struct resource_record){ 0 };
	if (bytes.len == 0 || bytes.data[0] != RECORD_MARK)
		return false;
	resource_record_fields(&codec, record_r);
	return codec_end(&codec) == ERR_NONE;
}

/* ---- conditions ---- */

static void tags_fields(struct codec *codec, struct resource_tags *tags)
{
	codec_bool(codec, &tags->given);
	if (!tags->given)
		return;
	codec_bool(codec, &tags->any);
	codec_bytes(codec, &tags->tags,
		    (size_t)RESOURCE_TAGS_MAX * RESOURCE_TAG_SIZE);
	if (tags->tags.len % RESOURCE_TAG_SIZE != 0)
		codec_fail(codec, ERR_INVALID);
}

static void condition_fields(struct codec *codec,
			     struct resource_condition *condition)
{
	tags_fields(codec, &condition->match);
	tags_fields(codec, &condition->none_match);
}

static bool tags_match(const struct resource_tags *tags,
		       const struct sha256 *hash)
{
	if (!hash)
		return false;
	for (size_t at = 0; at < tags->tags.len; at += RESOURCE_TAG_SIZE)
		if (memcmp(tags->tags.data + at, hash->octets,
			   RESOURCE_TAG_SIZE) == 0)
			return true;
	return tags->any;
}

bool resource_condition_holds(const struct resource_condition *condition,
			      const struct sha256 *hash)
{
	if (condition->match.given && !tags_match(&condition->match, hash))
		return false;
	return !condition->none_match.given ||
	       !tags_match(&condition->none_match, hash);
}

/* ---- commands ---- */

static void target_fields(struct codec *codec, struct resource_target *target)
{
	mailgroup_target_fields(codec, &target->mailbox);
	condition_fields(codec, &target->condition);
	codec_bool(codec, &target->may_add);
	codec_bool(codec, &target->may_replace);
	codec_u8(codec, &target->kinds);
}

void mailgroup_resource_put_fields(struct codec *codec,
				   struct mailgroup_resource_put *command)
{
	target_fields(codec, &command->target);
	mailgroup_holders_fields(codec, &command->holders);
	resource_record_fields(codec, &command->record);
	codec_hash(codec, &command->hash);
	codec_var(codec, &command->size, MAILGROUP_SIZE_MAX);
	mailgroup_source_field(codec, &command->source);
	codec_show_number(codec, "mailbox", command->target.mailbox.mailbox);
	codec_show_text(codec, "name", command->record.name);
	codec_show_number(codec, "size", command->size);
}

static void source_fields(struct codec *codec,
			  struct mailgroup_resource_delete *command)
{
	mailgroup_mailbox_field(codec, &command->mailbox);
	text_field(codec, &command->name, RESOURCE_NAME_MAX);
	condition_fields(codec, &command->condition);
}

/* Without `keeps` it has the bytes that older releases know. */
void mailgroup_resource_delete_fields(struct codec *codec,
				      struct mailgroup_resource_delete *command)
{
	source_fields(codec, command);
	if (codec_has_more(codec, command->keeps)) {
		codec_bool(codec, &command->keeps);
		if (!command->keeps)
			codec_fail(codec, ERR_INVALID);
	}
	codec_show_number(codec, "mailbox", command->mailbox);
	codec_show_text(codec, "name", command->name);
}

void mailgroup_resource_copy_fields(struct codec *codec,
				    struct mailgroup_resource_copy *command)
{
	source_fields(codec, &command->source);
	target_fields(codec, &command->target);
	text_field(codec, &command->name, RESOURCE_NAME_MAX);
	codec_bool(codec, &command->move);
	codec_show_number(codec, "source", command->source.mailbox);
	codec_show_text(codec, "from", command->source.name);
	codec_show_number(codec, "mailbox", command->target.mailbox.mailbox);
	codec_show_text(codec, "name", command->name);
	codec_show_flag(codec, "move", command->move);
}

static void resource_result_fields(struct codec *codec,
				   struct mailgroup_resource_result *result)
{
	result->outcome = codec_enum(codec, result->outcome, RESOURCE_CREATED,
				     RESOURCE_WRONG_KIND);
	codec_bytes(codec, &result->conflict, RESOURCE_NAME_MAX);
}

COMMAND_RESULT_DEFINE(mailgroup_resource, resource_result_fields)

void mailgroup_resource_put_bodies(const struct mailgroup_resource_put *command,
				   struct mailgroup_brought *brought)
{
	mailgroup_bring(brought, &command->holders, &command->hash);
}
