/*
 * Compresses header fields that are stored beside a message's envelope. What
 * the envelope has already costs about one byte for each field.
 *
 * Both directions need the same root, or one that was decoded from its
 * structure. The format is stored: never change it.
 */
#ifndef MAIL_FIELD_CODEC_H
#define MAIL_FIELD_CODEC_H

#include "base/attr.h"
#include "base/buf.h"
#include "mail/mime.h"

#define FIELD_CODEC_TEXT_MAX ((size_t)32 * 1024)

/* Appends the compressed form of any bytes, up to FIELD_CODEC_TEXT_MAX. */
void field_codec_pack(const struct mime_part *root, struct slice text,
		      struct buf *out);

/* Replaces the content of `out`. False: `packed` is malformed. */
must_use bool field_codec_unpack(const struct mime_part *root,
				 struct slice packed, struct buf *out);

#endif
