/*
 * The frame codec.
 *
 * Happy path of the reader: the head tells type and length, both are checked,
 * then the body is passed on where it stands, or gathered if it comes in parts.
 *
 * Failures: a head that is not allowed or a body that does not decode is
 * terminal; `why` names it.
 */
#include "peer/frame.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/codec/codec.h"
#include "base/pack.h"
#include "base/panic.h"

#define FRAME_VERSION 1 /* of all types so far */

#define TYPE_PAD 255 /* no reader will ever know it */

/* Memory that a reader keeps between frames; a large one is given back. */
#define READER_KEEP (64 * 1024) /* octets */

/* ---- bodies ---- */

/* All bytes up to the end of the body. */
static void rest_field(struct codec *codec, struct slice *rest)
{
	if (codec_decodes(codec))
		*rest = unpack_raw(&codec->in, codec->in.rest.len);
	else
		buf_add_slice(codec->out, *rest);
}

static void text_field(struct codec *codec, struct slice *text)
{
	*text = slice_first(*text, PEER_TEXT_MAX);
	rest_field(codec, text);
}

static void hello_fields(struct codec *codec, struct peer_hello *hello)
{
	struct slice appended = SLICE_NONE; /* by a later release */

	codec_u16(codec, &hello->version_min);
	codec_u16(codec, &hello->version_max);
	/* The link judges the kind. */
	hello->kind = codec_enum(codec, hello->kind, 0, UINT8_MAX);
	codec_u32(codec, &hello->node);
	codec_u32(codec, &hello->to);
	codec_u32(codec, &hello->start);
	codec_u32(codec, &hello->feature_level);
	codec_bytes(codec, &hello->cluster, PEER_CLUSTER_MAX);
	codec_bytes(codec, &hello->software, PEER_SOFTWARE_MAX);
	if (codec_has_more(codec,
			   true)) { /* or its release is refused by name */
		codec_u64(codec, &hello->where.location);
		codec_u64(codec, &hello->where.home);
	}
	rest_field(codec, &appended);
	if (codec_decodes(codec))
		codec_want(codec,
			   hello->version_min > 0 &&
				   hello->version_min <= hello->version_max);
}

static void close_fields(struct codec *codec, struct peer_frame *frame)
{
	uint16_t err = (uint16_t)frame->close.err;

	codec_u32(codec, &frame->close.stream);
	codec_u16(codec, &err);
	frame->close.err = (enum err)err;
	text_field(codec, &frame->close.text);
}

static void body_fields(struct codec *codec, struct peer_frame *frame)
{
	switch (frame->type) {
	case PEER_HELLO:
		hello_fields(codec, &frame->hello);
		return;
	case PEER_REFUSE:
	case PEER_REMOVED:
	case PEER_STRANGER:
		text_field(codec, &frame->text);
		return;
	case PEER_BEAT:
	case PEER_PING:
	case PEER_PONG:
		return;
	case PEER_COPY:
		codec_u64(codec, &frame->home);
		return;
	case PEER_GROUP:
		codec_u32(codec, &frame->group.group);
		codec_u64(codec, &frame->group.from);
		codec_u64(codec, &frame->group.to);
		rest_field(codec, &frame->group.payload);
		return;
	case PEER_NODE:
	case PEER_ASK:
	case PEER_ANSWER:
		rest_field(codec, &frame->payload);
		return;
	case PEER_OPEN:
		codec_u32(codec, &frame->open.stream);
		codec_u8(codec, &frame->open.kind);
		rest_field(codec, &frame->open.head);
		return;
	case PEER_DATA:
		codec_u32(codec, &frame->data.stream);
		rest_field(codec, &frame->data.octets);
		codec_want(codec, frame->data.octets.len > 0);
		return;
	case PEER_CREDIT:
		codec_u32(codec, &frame->credit.stream);
		codec_u32(codec, &frame->credit.octets);
		codec_want(codec, frame->credit.octets > 0);
		return;
	case PEER_CLOSE:
		close_fields(codec, frame);
		return;
	}
	PANIC("frame type %d", (int)frame->type);
}

/* Of a body, in octets; 0 is a limit as well. */
static size_t frame_max(enum peer_type type)
{
	switch (type) {
	case PEER_HELLO:
		return PEER_HELLO_MAX;
	case PEER_REFUSE:
	case PEER_REMOVED:
	case PEER_STRANGER:
		return PEER_TEXT_MAX;
	case PEER_BEAT:
	case PEER_PING:
	case PEER_PONG:
		return 0;
	case PEER_GROUP:
		return PEER_GROUP_MAX;
	case PEER_NODE:
		return PEER_NODE_MAX;
	case PEER_OPEN:
		return PEER_OPEN_MAX;
	case PEER_DATA:
		return 4 + PEER_DATA_MAX;
	case PEER_CREDIT:
	case PEER_COPY:
		return 8;
	case PEER_CLOSE:
		return 6 + PEER_TEXT_MAX;
	case PEER_ASK:
		return PEER_ASK_MAX;
	case PEER_ANSWER:
		return PEER_ANSWER_MAX;
	}
	PANIC("frame type %d", (int)type);
}

/* ---- writing ---- */

static void put_head(enum peer_type type, size_t length, struct buf *out)
{
	MUST(length <= frame_max(type));
	pack_u32(out, (uint32_t)length);
	pack_u8(out, (uint8_t)type);
	pack_u8(out, FRAME_VERSION);
	pack_u8(out, 0);
	pack_u8(out, 0);
}

void peer_frame_encode(const struct peer_frame *frame, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct peer_frame fields = *frame;
	size_t start = out->len;
	size_t end;

	(void)buf_reserve(out, PEER_HEAD_SIZE);
	out->len += PEER_HEAD_SIZE;
	body_fields(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
	end = out->len;
	out->len = start; /* the head needs the body's length */
	put_head(frame->type, end - start - PEER_HEAD_SIZE, out);
	out->len = end;
}

void peer_frame_group_head(uint32_t group, uint64_t from, uint64_t to,
			   size_t len, struct buf *out)
{
	put_head(PEER_GROUP, PEER_GROUP_HEAD + len, out);
	pack_u32(out, group);
	pack_u64(out, from);
	pack_u64(out, to);
}

void peer_frame_pad(size_t len, struct buf *out)
{
	pack_u32(out, (uint32_t)len);
	pack_u8(out, TYPE_PAD);
	pack_u8(out, FRAME_VERSION);
	pack_u8(out, PEER_MAY_SKIP);
	pack_u8(out, 0);
	(void)buf_reserve(out, len);
	memset(out->data + out->len, 0, len);
	out->len += len;
}

/* ---- reading ---- */

void peer_reader_init(struct peer_reader *reader, unsigned allow)
{
	*reader = (struct peer_reader){ .allow = allow };
}

void peer_reader_fini(struct peer_reader *reader)
{
	buf_fini(&reader->body);
}

static enum peer_feed reader_bad(struct peer_reader *reader, const char *fmt,
				 ...) printf_like(2, 3);

static enum peer_feed reader_bad(struct peer_reader *reader, const char *fmt,
				 ...)
{
	va_list args;

	reader->state = PEER_READER_BAD;
	va_start(args, fmt);
	(void)vsnprintf(reader->why, sizeof(reader->why), fmt, args);
	va_end(args);
	buf_fini(&reader->body);
	return PEER_FEED_BAD;
}

/* Octets of the head or the body into `body`, up to `size`. */
static bool reader_gather(struct peer_reader *reader, struct slice *in,
			  size_t size)
{
	struct slice part = slice_first(*in, size - reader->body.len);

	buf_add_slice(&reader->body, part);
	*in = slice_from(*in, part.len);
	return reader->body.len == size;
}

static bool reader_knows(unsigned type, unsigned version)
{
	return type >= PEER_HELLO && type <= PEER_COPY &&
	       version == FRAME_VERSION;
}

static enum peer_feed reader_unknown(struct peer_reader *reader, unsigned type,
				     unsigned flags)
{
	if (!(flags & PEER_MAY_SKIP))
		return reader_bad(reader, "unknown frame type %u", type);
	if (reader->length > PEER_GROUP_MAX)
		return reader_bad(reader, "frame of type %u is too long", type);
	reader->state = PEER_READER_SKIP;
	return PEER_FEED_MORE;
}

/* PEER_FEED_MORE: all is well. */
static enum peer_feed reader_head(struct peer_reader *reader)
{
	struct unpack head = unpack_of(buf_slice(&reader->body));
	unsigned type, version, flags;

	reader->length = unpack_u32(&head);
	type = unpack_u8(&head);
	version = unpack_u8(&head);
	flags = unpack_u8(&head);
	reader->left = reader->length;
	buf_clear(&reader->body);
	if (!reader_knows(type, version))
		return reader_unknown(reader, type, flags);
	reader->type = (enum peer_type)type;
	if (!(reader->allow & PEER_BIT(type)))
		return reader_bad(
			reader, "frame of type %u is not allowed on this link",
			type);
	if (reader->length > frame_max(reader->type))
		return reader_bad(reader, "frame of type %u is too long", type);
	reader->state = PEER_READER_BODY;
	return PEER_FEED_MORE;
}

static enum peer_feed reader_frame(struct peer_reader *reader,
				   struct slice body,
				   struct peer_frame *frame_r)
{
	struct codec codec = codec_decoder(body, NULL);

	*frame_r = (struct peer_frame){ .type = reader->type };
	body_fields(&codec, frame_r);
	if (codec_end(&codec))
		return reader_bad(reader, "malformed frame of type %u",
				  (unsigned)reader->type);
	reader->state = PEER_READER_HEAD;
	return PEER_FEED_FRAME;
}

static enum peer_feed reader_body(struct peer_reader *reader, struct slice *in,
				  struct peer_frame *frame_r)
{
	struct slice body;

	if (reader->body.len == 0 && in->len >= reader->length) {
		body = slice_first(*in, reader->length);
		*in = slice_from(*in, reader->length);
		return reader_frame(reader, body, frame_r);
	}
	if (!reader_gather(reader, in, reader->length))
		return PEER_FEED_MORE;
	reader->lent = true;
	return reader_frame(reader, buf_slice(&reader->body), frame_r);
}

static void reader_skip(struct peer_reader *reader, struct slice *in)
{
	struct slice part = slice_first(*in, reader->left);

	*in = slice_from(*in, part.len);
	reader->left -= part.len;
	if (reader->left == 0)
		reader->state = PEER_READER_HEAD;
}

/* The frame that was passed on last is dead now. */
static void reader_forget(struct peer_reader *reader)
{
	if (!reader->lent)
		return;
	reader->lent = false;
	if (reader->body.cap > READER_KEEP)
		buf_fini(&reader->body);
	buf_clear(&reader->body);
}

/* One state's step; MORE: of this state, `in` may have octets for the next. */
static enum peer_feed reader_step(struct peer_reader *reader, struct slice *in,
				  struct peer_frame *frame_r)
{
	switch (reader->state) {
	case PEER_READER_HEAD:
		if (reader_gather(reader, in, PEER_HEAD_SIZE))
			return reader_head(reader);
		return PEER_FEED_MORE;
	case PEER_READER_BODY:
		return reader_body(reader, in, frame_r);
	case PEER_READER_SKIP:
		reader_skip(reader, in);
		return PEER_FEED_MORE;
	case PEER_READER_BAD:
		return PEER_FEED_BAD;
	}
	PANIC("reader state %d", (int)reader->state);
}

enum peer_feed peer_reader_feed(struct peer_reader *reader, struct slice *in,
				struct peer_frame *frame_r)
{
	enum peer_feed feed = PEER_FEED_MORE;

	reader_forget(reader);
	/* A body of no octets needs no input. */
	while (feed == PEER_FEED_MORE &&
	       (in->len > 0 ||
		(reader->state == PEER_READER_BODY && reader->length == 0)))
		feed = reader_step(reader, in, frame_r);
	return feed;
}
