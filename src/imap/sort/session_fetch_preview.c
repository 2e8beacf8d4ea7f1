/*
 * PREVIEW (RFC 8970): reads the start of the message's first text.
 *
 * That is one short read, so LAZY changes only what is sent if it fails.
 */
#include "imap/session_fetch.h"
#include "mail/preview.h"

/* For session_spend: making a preview, for each byte read. */
#define PREVIEW_COST 8

static bool write_preview(struct imap_session *session,
			  const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	const struct mime_part *part = mail_preview_part(fetch_root(fetch));
	struct buf text = { 0 };

	if (part)
		mail_preview(part, buf_slice(&fetch->scratch), &text);
	session_spend(session, PREVIEW_COST * fetch->scratch.len);
	fetch_write_name(session, item);
	imap_write_string(&session->out, session_utf8(session),
			  buf_slice(&text));
	buf_fini(&text);
	return true;
}

bool fetch_write_preview(struct imap_session *session,
			 const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	enum fetch_supply supply;
	struct slice piece;

	if (fetch->stage == FETCH_BEGIN) {
		struct mail_range range = mail_preview_range(fetch_root(fetch));

		fetch->offset = range.offset;
		fetch->end = range.offset + range.len;
		fetch->stage = FETCH_RAW;
		buf_clear(&fetch->scratch);
	}
	while ((supply = fetch_take(session, UINT64_MAX, &piece)) ==
	       FETCH_SUPPLY_OCTETS)
		buf_add_slice(&fetch->scratch, piece);
	if (supply == FETCH_SUPPLY_WAIT)
		return false;
	if (supply == FETCH_SUPPLY_FAILED && item->lazy)
		return fetch_write_nil(session, item);
	return write_preview(session, item);
}
