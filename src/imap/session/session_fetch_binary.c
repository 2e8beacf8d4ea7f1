/*
 * BINARY and BINARY.SIZE (RFC 9051 section 6.4.5): parts without their transfer
 * encoding.
 *
 * COUNT -> the literal, from what was kept
 *   '-> too large to keep: its head -> DECODE, the same bytes again
 *
 * Only the window that the client wants is decoded, from the nearest point that
 * the session remembers (binary_index.h). BINARY.SIZE is a window past the end.
 */
#include <string.h>

#include "base/compare.h"
#include "base/panic.h"
#include "imap/session/session_fetch.h"

/* Encoded bytes between two points that the next window can start from. */
#define BINARY_STEP 4096

/* Puts the decoder at or before the start of the window. */
static void seek(struct session_fetch *fetch)
{
	struct fetch_binary *binary = &fetch->binary;
	struct binary_mark *at = &binary->at;

	mail_decoder_init(&at->decoder, binary->encoding);
	at->decoded = 0;
	if (binary->encoding == MAIL_ENCODING_IDENTITY)
		at->decoded = min_u64(binary->begin, binary->range.len);
	at->offset = binary->range.offset + at->decoded;
	if (binary->index)
		binary_index_seek(binary->index, binary->begin, at);
	fetch->offset = at->offset;
}

/* Counts, and keeps or sends, what of binary->step is in the window. */
static void take_step(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	struct fetch_binary *binary = &fetch->binary;
	struct slice text = buf_slice(&binary->step);
	uint64_t from = binary->at.decoded;

	binary->at.decoded += text.len;
	text.len = (size_t)min_u64(text.len, binary->end - from);
	if (from < binary->begin)
		text = slice_from(
			text, (size_t)min_u64(text.len, binary->begin - from));
	if (fetch->stage == FETCH_DECODE) {
		buf_add_slice(&session->out, text);
	} else if (text.len > 0) {
		binary->size += text.len;
		binary->has_nul |= memchr(text.data, 0, text.len) != NULL;
		if (binary->size <= FETCH_KEEP_MAX)
			buf_add_slice(&fetch->scratch, text);
	}
	buf_clear(&binary->step);
}

static void decode_piece(struct imap_session *session, struct slice piece)
{
	struct fetch_binary *binary = &session->fetch->binary;

	while (piece.len > 0 && binary->at.decoded < binary->end) {
		struct slice step = slice_first(piece, BINARY_STEP);

		if (binary->index)
			binary_index_note(binary->index, &binary->at);
		mail_decoder_feed(&binary->at.decoder, step, &binary->step);
		binary->at.offset += step.len;
		take_step(session);
		session_spend(session, step.len);
		piece = slice_from(piece, step.len);
	}
}

/* A small window needs a small read: base64 takes 1.4 bytes for one. */
static uint64_t read_max(const struct fetch_binary *binary)
{
	uint64_t left = binary->end - binary->at.decoded;

	return 2 * min_u64(left, IMAP_READ_WIDE_MAX) + BINARY_STEP;
}

/* Decodes to the end of the window or of the part: FETCH_SUPPLY_END. */
static enum fetch_supply decode_window(struct imap_session *session)
{
	struct fetch_binary *binary = &session->fetch->binary;

	while (binary->at.decoded < binary->end) {
		enum fetch_supply supply;
		struct slice piece;

		if (session_wait_output(session, fetch_run))
			return FETCH_SUPPLY_WAIT;
		supply = fetch_take(session, read_max(binary), &piece);
		if (supply == FETCH_SUPPLY_END) {
			mail_decoder_finish(&binary->at.decoder, &binary->step);
			take_step(session);
		}
		if (supply != FETCH_SUPPLY_OCTETS)
			return supply;
		decode_piece(session, piece);
	}
	return FETCH_SUPPLY_END;
}

bool fetch_binary_decode(struct imap_session *session)
{
	const struct fetch_binary *binary = &session->fetch->binary;
	enum fetch_supply supply = decode_window(session);

	if (supply == FETCH_SUPPLY_FAILED)
		session_drop(session);
	if (supply != FETCH_SUPPLY_END)
		return false;
	MUST(binary->at.decoded >= binary->end);
	return true;
}

bool fetch_binary_count(struct imap_session *session,
			const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	struct fetch_binary *binary = &fetch->binary;
	enum fetch_supply supply = decode_window(session);

	if (supply == FETCH_SUPPLY_WAIT)
		return false;
	if (supply == FETCH_SUPPLY_FAILED)
		return fetch_write_unread(session, item);
	fetch_write_name(session, item);
	if (item->kind == IMAP_FETCH_BINARY_SIZE) {
		buf_add_u64(&session->out, binary->at.decoded);
		return true;
	}
	if (binary->has_nul)
		imap_write_literal8_head(&session->out, binary->size);
	else
		imap_write_literal_head(&session->out, binary->size);
	if (binary->size <= FETCH_KEEP_MAX) {
		buf_add_slice(&session->out, buf_slice(&fetch->scratch));
		return true;
	}
	binary->end = binary->begin + binary->size;
	seek(fetch);
	fetch->stage = FETCH_DECODE;
	return fetch_binary_decode(session);
}

/*
 * Only leaves are encoded (RFC 2045 section 6.4), and message/global (RFC 6532
 * section 3.7).
 */
static enum mail_encoding encoding_of(const struct imap_fetch_item *item,
				      const struct mime_part *part)
{
	if (part && item->section.depth &&
	    (part->kind == MIME_LEAF || mime_part_is_global(part)))
		return mail_encoding_of(part->encoding);
	return MAIL_ENCODING_IDENTITY;
}

static void set_window(struct fetch_binary *binary,
		       const struct imap_fetch_item *item)
{
	binary->begin = item->kind == IMAP_FETCH_BINARY_SIZE ? UINT64_MAX : 0;
	binary->end = UINT64_MAX;
	if (!item->partial)
		return;
	binary->begin = item->offset;
	binary->end =
		item->offset + min_u64(item->length, UINT64_MAX - item->offset);
}

bool fetch_binary_begin(struct imap_session *session,
			const struct imap_fetch_item *item,
			const struct mime_part *part)
{
	struct session_fetch *fetch = session->fetch;
	struct fetch_binary *binary = &fetch->binary;

	binary->encoding = encoding_of(item, part);
	if (binary->encoding == MAIL_ENCODING_UNKNOWN) {
		fetch->err = ERR_UNKNOWN_CTE;
		return fetch_write_nil(session, item);
	}
	binary->range = (struct mail_range){ fetch->offset,
					     fetch->end - fetch->offset };
	binary->index = NULL;
	if (binary->encoding != MAIL_ENCODING_IDENTITY &&
	    binary->range.len > BINARY_MARK_SPACING)
		binary->index = binary_index_get(
			&fetch_memory(session)->indexes,
			&fetch->rows[fetch->row].body, binary->range);
	binary->size = 0;
	binary->has_nul = false;
	buf_clear(&fetch->scratch);
	set_window(binary, item);
	seek(fetch);
	fetch->stage = FETCH_COUNT;
	return fetch_binary_count(session, item);
}
