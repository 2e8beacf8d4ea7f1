/*
 * COMPRESS (RFC 4978) and UNAUTHENTICATE (RFC 8437).
 *
 * Both change what the bytes after their last line mean. They therefore run
 * within the feed that has read them, send nothing but their OK, and end that
 * feed.
 */
#include "imap/session/session_internal.h"

static void write_ok(struct imap_session *session, const char *text)
{
	const struct imap_command *command = session->command;

	session_log_command(session, SLICE_NONE);
	session_count_command(session, IMAP_OK);
	imap_write_tagged(&session->out, command->tag, IMAP_OK, IMAP_CODE_NONE,
			  text);
}

void session_run_compress(struct imap_session *session)
{
	struct imap_port *port = session->port;

	if (!slice_eq_nocase(session->command->compress,
			     SLICE_LIT("DEFLATE"))) {
		session_bad(session, "unknown compression algorithm");
	} else if (session->compressed) {
		session_no(session, IMAP_CODE_COMPRESSIONACTIVE,
			   "DEFLATE is active already");
	} else if (!port->reserve_compression(port)) {
		session_no(session, IMAP_CODE_LIMIT, IMAP_COMPRESS_LIMIT_TEXT);
	} else {
		write_ok(session, "DEFLATE active");
		port->compress(port);
		session->compressed = true;
		session->feed_ends = true;
		session->bad = 0;
		session_next_command(session);
	}
}

void session_run_unauthenticate(struct imap_session *session)
{
	bool compressed = session->compressed;

	write_ok(session, "UNAUTHENTICATE completed");
	session_reset(session);
	session->port->unauthenticate(session->port);
	session->feed_ends = compressed;
}
