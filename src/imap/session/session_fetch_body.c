/*
 * Octets of bodies for FETCH: BODY[...] and RFC822.*.
 *
 * An item goes through stages (enum fetch_stage), each resumable; the octets
 * come from session_fetch_read.c.
 *
 * The head of a literal promises its length. Octets are read before their head
 * is written, so an unreadable body gets a tagged NO; only a body whose later
 * pieces fail costs the connection.
 */
#include "base/panic.h"
#include "imap/session/session_fetch.h"
#include "mail/listed_fields.h"

/* For session_spend: a header of short lines, per byte; a name to sort. */
#define FILTER_COST 4
#define FILTER_NAME_COST 32

/* ---- the stages ---- */

void fetch_write_name(struct imap_session *session,
		      const struct imap_fetch_item *item)
{
	imap_fetch_item_write_name(item, &session->out);
	buf_add_octet(&session->out, ' ');
}

bool fetch_write_nil(struct imap_session *session,
		     const struct imap_fetch_item *item)
{
	fetch_write_name(session, item);
	buf_add_str(&session->out,
		    item->kind == IMAP_FETCH_BINARY_SIZE ? "0" : "NIL");
	return true;
}

/*
 * Thunderbird keeps NIL as an empty message, so an item that is only
 * unavailable is left out. The response has begun, and needs another item.
 *
 * mbsync takes a bare NO for an expunge and never asks again, but it stops at a
 * size that it has not asked for. Thunderbird ends a header at a second size.
 */
bool fetch_write_unread(struct imap_session *session,
			const struct imap_fetch_item *item)
{
	const struct session_fetch *fetch = session->fetch;
	const struct imap_row *row = &fetch->rows[fetch->row];
	bool has_size = fetch_has_item(fetch, IMAP_FETCH_RFC822_SIZE);

	if (fetch->err != ERR_UNAVAILABLE)
		return fetch_write_nil(session, item);
	buf_add_str(&session->out, has_size ? "UID " : "RFC822.SIZE ");
	buf_add_u64(&session->out, has_size ? row->uid : row->size);
	return true;
}

/*
 * A literal cannot hold NUL (RFC 9051 section 9, CHAR8). Like Dovecot we send
 * 0x80 for it, which keeps all sizes and offsets; BINARY gives the real bytes.
 */
static void add_without_nul(struct buf *out, struct slice text)
{
	size_t at = out->len;

	buf_add_slice(out, text);
	at += slice_find(text, 0);
	for (; at < out->len; at++)
		if (out->data[at] == 0)
			out->data[at] = 0x80;
}

/* Text that is whole in memory: HEADER.FIELDS. */
static void write_text(struct imap_session *session,
		       const struct imap_fetch_item *item, struct slice text)
{
	if (item->partial) {
		text = slice_from(text, item->offset < text.len
						? (size_t)item->offset
						: text.len);
		text = slice_first(text, item->length < text.len
						 ? (size_t)item->length
						 : text.len);
	}
	fetch_write_name(session, item);
	imap_write_literal_head(&session->out, text.len);
	add_without_nul(&session->out, text);
}

/* The rest of the literal as it is; true at its end. */
static bool stage_raw(struct imap_session *session)
{
	struct slice octets;

	for (;;) {
		switch (fetch_take(session, UINT64_MAX, &octets)) {
		case FETCH_SUPPLY_END:
			return true;
		case FETCH_SUPPLY_WAIT:
			return false;
		case FETCH_SUPPLY_FAILED:
			session_drop(session);
			return false;
		case FETCH_SUPPLY_OCTETS:
			add_without_nul(&session->out, octets);
			break;
		}
		if (session->fetch->offset < session->fetch->end &&
		    session_wait_output(session, fetch_run))
			return false;
	}
}

/* The first octets are read before the head is written. */
static bool begin_raw(struct imap_session *session,
		      const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;

	switch (fetch_look(session)) {
	case FETCH_SUPPLY_WAIT:
		return false;
	case FETCH_SUPPLY_FAILED:
		return fetch_write_unread(session, item);
	case FETCH_SUPPLY_OCTETS:
	case FETCH_SUPPLY_END:
		break;
	}
	fetch_write_name(session, item);
	imap_write_literal_head(&session->out, fetch->end - fetch->offset);
	fetch->stage = FETCH_RAW;
	return stage_raw(session);
}

static bool stage_filter(struct imap_session *session,
			 const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	struct slice octets;

	for (;;) {
		if (session_wait_output(session, fetch_run))
			return false;
		switch (fetch_take(session, UINT64_MAX, &octets)) {
		case FETCH_SUPPLY_OCTETS:
			session_spend(session, FILTER_COST * octets.len);
			mail_header_filter_feed(&fetch->filter, octets,
						&fetch->scratch);
			break;
		case FETCH_SUPPLY_END:
			mail_header_filter_finish(&fetch->filter,
						  &fetch->scratch);
			write_text(session, item, buf_slice(&fetch->scratch));
			return true;
		case FETCH_SUPPLY_WAIT:
			return false;
		case FETCH_SUPPLY_FAILED:
			return fetch_write_unread(session, item);
		}
	}
}

/* False: the header must be read. */
static bool filter_listed(struct imap_session *session,
			  const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	struct buf header = { 0 };
	bool found = fetch_item_is_listed(item, fetch_root(fetch)) &&
		     mail_listed_get(fetch_root(fetch), NULL, 0, &header);

	if (found) {
		session_spend(session,
			      FILTER_COST * (header.len + fetch->root_size));
		mail_header_filter_feed(&fetch->filter, buf_slice(&header),
					&fetch->scratch);
	}
	buf_fini(&header);
	return found;
}

static bool begin_filter(struct imap_session *session,
			 const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;

	/* Fields behind the first MiB are not looked at, as in mail/mime. */
	if (fetch->end - fetch->offset > MIME_HEADER_MAX)
		fetch->end = fetch->offset + MIME_HEADER_MAX;
	buf_clear(&fetch->scratch);
	mail_header_filter_fini(&fetch->filter);
	mail_header_filter_init(
		&fetch->filter, item->section.fields, item->section.field_count,
		item->section.text == IMAP_SECTION_HEADER_FIELDS_NOT);
	session_spend(session, FILTER_NAME_COST * item->section.field_count);
	if (filter_listed(session, item))
		fetch->offset = fetch->end;
	fetch->stage = FETCH_FILTER;
	return stage_filter(session, item);
}

/* ---- an item ---- */

static bool begin(struct imap_session *session,
		  const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	const struct mime_part *part;

	if (fetch_is_withheld(fetch, &fetch->rows[fetch->row], item)) {
		fetch_note_failure(fetch, fetch->seen.err);
		return fetch_write_unread(session, item);
	}
	if (!fetch_find(fetch, item, &part))
		return fetch_write_nil(session, item);
	if (fetch_item_is_filter(item))
		return begin_filter(session, item);
	if (fetch_item_is_binary(item))
		return fetch_binary_begin(session, item, part);
	return begin_raw(session, item);
}

bool fetch_write_body_item(struct imap_session *session,
			   const struct imap_fetch_item *item)
{
	switch (session->fetch->stage) {
	case FETCH_BEGIN:
		return begin(session, item);
	case FETCH_RAW:
		return stage_raw(session);
	case FETCH_FILTER:
		return stage_filter(session, item);
	case FETCH_COUNT:
		return fetch_binary_count(session, item);
	case FETCH_DECODE:
		return fetch_binary_decode(session);
	case FETCH_PARTS:
		break;
	}
	PANIC("fetch stage %d", (int)session->fetch->stage);
}
