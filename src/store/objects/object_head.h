/*
 * The head of a placed body: its header and its preview, which stay in the mail
 * group's tables. The design is in docs/design/buckets/heads.md.
 *
 *   the header's length (var), whether a preview follows (u8), the preview
 *   (bytes), and the header as one frame (body_codec.h)
 */
#ifndef STORE_OBJECT_HEAD_H
#define STORE_OBJECT_HEAD_H

#include "store/bodies/body_codec.h"

#define OBJECT_HEAD_HEADER_MAX (64 * 1024) /* bytes of a header */
#define OBJECT_HEAD_FRAME_MAX (32 * 1024)  /* the same after compression */
#define OBJECT_HEAD_PREVIEW_MAX 800        /* bytes */
#define OBJECT_HEAD_FRAMING_MAX 8
#define OBJECT_HEAD_MAX                                    \
	(OBJECT_HEAD_FRAME_MAX + OBJECT_HEAD_PREVIEW_MAX + \
	 OBJECT_HEAD_FRAMING_MAX)

struct object_head {
	size_t header_len; /* 0: it has no header */
	struct slice frame;
	bool has_preview;
	struct slice preview;
};

/* Appends it. Its members must be within their limits. */
void object_head_encode(const struct object_head *head, struct buf *out);

/* Borrows from `bytes`, and does not decompress. False: it is malformed. */
must_use bool object_head_decode(struct slice bytes,
				 struct object_head *head_r);

/* Valid until the codec's next use. Empty: it has none, or a bad frame. */
struct slice object_head_header(const struct object_head *head,
				struct body_codec *codec);

#endif
