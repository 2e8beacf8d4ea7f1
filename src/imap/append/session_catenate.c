/*
 * One URL of CATENATE (RFC 4469).
 *
 * LOCATE -> STRETCH, into the upload -> STRETCH ... -> the next step
 *
 * One piece is in memory at a time, except for the fields that HEADER.FIELDS
 * picks. A URL that leads nowhere ends the command with BADURL.
 */
#include "imap/append/session_append.h"

static void refuse_url(struct imap_session *session, const char *why)
{
	if (!append_stop(session))
		return;
	imap_code_badurl(session_end_begin(session, IMAP_NO),
			 session->append->url.text);
	session_end_text(session, why);
}

static void failed(struct imap_session *session, enum err err)
{
	if (err == ERR_NOTFOUND || err == ERR_GONE)
		refuse_url(session, "no such mailbox");
	else if (err == ERR_STALE)
		refuse_url(session, "the mailbox has another UIDVALIDITY");
	else if (err == ERR_EXPUNGED)
		refuse_url(session, "no such message");
	else if (err == ERR_INVALID)
		refuse_url(session, "the message has no such section");
	else if (err == ERR_DENIED || err == ERR_MISSING_BODY)
		refuse_url(session, err_text(err));
	else
		append_refuse_err(session, err);
}

/* What ";PARTIAL=" leaves of a range. */
static struct mail_range narrow(struct mail_range range,
				const struct imap_url *url)
{
	uint64_t skipped = url->offset < range.len ? url->offset : range.len;

	range.offset += skipped;
	range.len -= skipped;
	if (url->length < range.len)
		range.len = url->length;
	return range;
}

static void add_fields(struct imap_session *session)
{
	struct append_url *url = &session->append->url;
	struct mail_range range;

	mail_header_filter_finish(&url->filter, &url->fields);
	range = narrow((struct mail_range){ 0, url->fields.len }, &url->parsed);
	if (append_count(session, range.len) &&
	    (range.len == 0 ||
	     append_add(session,
			slice_of(url->fields.data + range.offset, range.len),
			append_run)))
		append_run(session);
}

static void read_next(struct imap_session *session);

static void piece_read(struct imap_session *session)
{
	struct append_url *url = &session->append->url;
	struct slice bytes = session->ask.stretch.bytes;

	if (session->ask.head.err) {
		failed(session, session->ask.head.err);
		return;
	}
	url->rest.range.offset += bytes.len;
	url->rest.range.len -= bytes.len;
	if (url->filters)
		mail_header_filter_feed(&url->filter, bytes, &url->fields);
	if (url->filters || append_add(session, bytes, read_next))
		read_next(session);
}

static void read_next(struct imap_session *session)
{
	const struct append_url *url = &session->append->url;
	struct imap_stretch piece = url->rest;

	arena_clear(&session->slice_arena);
	if (piece.range.len == 0) {
		if (url->filters)
			add_fields(session);
		else
			append_run(session);
		return;
	}
	if (piece.range.len > IMAP_READ_OCTETS_MAX)
		piece.range.len = IMAP_READ_OCTETS_MAX;
	session_ask_new(session, IMAP_ASK_STRETCH);
	session->ask.head.arena = &session->slice_arena;
	session->ask.stretch.stretch = piece;
	append_ask(session, piece_read);
}

/* Fields beyond the first MiB are not looked at, as in FETCH. */
static void begin_filter(struct append_url *url)
{
	const struct imap_section *section = &url->parsed.section;

	if (url->rest.range.len > MIME_HEADER_MAX)
		url->rest.range.len = MIME_HEADER_MAX;
	buf_clear(&url->fields);
	mail_header_filter_fini(&url->filter);
	mail_header_filter_init(
		&url->filter, section->fields, section->field_count,
		section->text == IMAP_SECTION_HEADER_FIELDS_NOT);
}

static void located(struct imap_session *session)
{
	struct append_url *url = &session->append->url;

	if (session->ask.head.err) {
		failed(session, session->ask.head.err);
		return;
	}
	url->rest = session->ask.locate.found;
	url->filters = url->parsed.section.field_count > 0;
	if (url->filters)
		begin_filter(url);
	else
		url->rest.range = narrow(url->rest.range, &url->parsed);
	url->total += url->rest.range.len;
	if (url->total / CATENATE_MESSAGES_MAX > session->config->append_limit)
		append_refuse(session, IMAP_NO, IMAP_CODE_TOOBIG,
			      "the URLs of one command name too much data");
	else if (url->filters || append_count(session, url->rest.range.len))
		read_next(session);
}

static enum mail_section section_of(enum imap_section_text text)
{
	switch (text) {
	case IMAP_SECTION_HEADER:
	case IMAP_SECTION_HEADER_FIELDS:
	case IMAP_SECTION_HEADER_FIELDS_NOT:
		return MAIL_SECTION_HEADER;
	case IMAP_SECTION_TEXT:
		return MAIL_SECTION_TEXT;
	case IMAP_SECTION_MIME:
		return MAIL_SECTION_MIME;
	case IMAP_SECTION_ALL:
		break;
	}
	return MAIL_SECTION_ALL;
}

void catenate_url(struct imap_session *session, struct slice text)
{
	struct append_url *url = &session->append->url;
	const char *why = imap_url_parse(text, &session->arena, &url->parsed);
	struct imap_ask_locate *ask = &session->ask.locate;

	url->text = text;
	if (!why && url->parsed.mailbox.len == 0 && !session->mailbox.open)
		why = "the URL names no mailbox, and none is selected";
	if (why) {
		refuse_url(session, why);
		return;
	}
	session_ask_new(session, IMAP_ASK_LOCATE);
	ask->name = url->parsed.mailbox;
	ask->uidvalidity = url->parsed.uidvalidity;
	ask->uid = url->parsed.uid;
	ask->section = section_of(url->parsed.section.text);
	ask->part = url->parsed.section.part;
	ask->depth = url->parsed.section.depth;
	append_ask(session, located);
}
