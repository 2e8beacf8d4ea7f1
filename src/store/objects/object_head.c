/*
 * Heads as bytes (object_head.h).
 */
#include "store/objects/object_head.h"

#include "base/pack.h"
#include "base/panic.h"
#include "store/bodies/body.h"

_Static_assert(OBJECT_HEAD_HEADER_MAX <= BODY_CHUNK, "a header is one frame");

void object_head_encode(const struct object_head *head, struct buf *out)
{
	MUST(head->header_len <= OBJECT_HEAD_HEADER_MAX &&
	     head->frame.len <= OBJECT_HEAD_FRAME_MAX &&
	     head->preview.len <= OBJECT_HEAD_PREVIEW_MAX);
	pack_var(out, head->header_len);
	pack_u8(out, head->has_preview);
	if (head->has_preview)
		pack_bytes(out, head->preview);
	buf_add_slice(out, head->frame);
}

bool object_head_decode(struct slice bytes, struct object_head *head_r)
{
	struct unpack in = unpack_of(bytes);
	uint8_t previews;

	*head_r = (struct object_head){ 0 };
	head_r->header_len = (size_t)unpack_var(&in, OBJECT_HEAD_HEADER_MAX);
	previews = unpack_u8(&in);
	head_r->has_preview = previews == 1;
	if (head_r->has_preview)
		head_r->preview = unpack_bytes(&in, OBJECT_HEAD_PREVIEW_MAX);
	head_r->frame = in.rest;
	return unpack_ok(&in) && previews <= 1 &&
	       in.rest.len <= OBJECT_HEAD_FRAME_MAX &&
	       in.rest.len <= head_r->header_len;
}

struct slice object_head_header(const struct object_head *head,
				struct body_codec *codec)
{
	uint8_t *out = body_codec_raw_buffer(codec);

	return head->header_len > 0 && body_frame_decode(codec, head->frame,
							 out, head->header_len)
		       ? slice_of(out, head->header_len)
		       : SLICE_NONE;
}
