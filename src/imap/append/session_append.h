/*
 * An APPEND or REPLACE under way: what session_append.c shares with
 * session_catenate.c (URLs) and session_replace.c (the old message).
 */
#ifndef IMAP_APPEND_SESSION_APPEND_H
#define IMAP_APPEND_SESSION_APPEND_H

#include "imap/session/session_internal.h"
#include "mail/header.h"
#include "mail/strip.h"

/* All URLs of one command may add up to this many times APPENDLIMIT. */
#define CATENATE_MESSAGES_MAX 4

/* The URL that is being copied into the upload. */
struct append_url {
	struct slice text;
	struct imap_url parsed;
	struct imap_stretch rest; /* still to be read */
	bool filters;             /* HEADER.FIELDS: `rest` is the header */
	struct mail_header_filter filter;
	struct buf fields;
	uint64_t total; /* bytes that the command's URLs have read */
};

struct session_append {
	const struct imap_append_item *item; /* of `upload` */
	struct imap_upload *upload;          /* on its way; NULL: none */
	struct mail_strip line_ends;         /* of that message */
	uint64_t size;                       /* of its parts so far */
	const struct imap_append_step *step; /* the next one; NULL: none */
	session_resume *then;                /* after ASK_UPLOAD */
	struct append_url url;
	struct imap_append_message *messages;
	size_t count;
	size_t cap;
	bool given;           /* to ASK_APPEND, which ends the uploads */
	uint32_t replaced;    /* the UID that REPLACE removes */
	uint32_t uidvalidity; /* REPLACE: of the new message, and its UID */
	uint32_t uid;

	const struct batch_entry *queued; /* has the next message; NULL: none */
	bool shared; /* with the batch's waiting commands */
};

/* ---- session_append.c ---- */

/* Goes on with the next step. */
void append_run(struct imap_session *session);

/* Sends session->ask; no input is read until the answer. */
void append_ask(struct imap_session *session, session_resume *resume);

/* Gives bytes to the upload. False: it is full; `then` follows later. */
must_use bool append_add(struct imap_session *session, struct slice bytes,
			 session_resume *then);

/* Counts a part of the message. False: the command was refused as too big. */
must_use bool append_count(struct imap_session *session, uint64_t size);

/* Skips what is left of the command. False: the connection was closed. */
must_use bool append_stop(struct imap_session *session);

/* The same, and ends the command with this response. */
void append_refuse(struct imap_session *session, enum imap_status_word word,
		   enum imap_code code, const char *text);
void append_refuse_err(struct imap_session *session, enum err err);

/* ---- session_catenate.c ---- */

/* Copies what the URL names into the upload, then calls append_run. */
void catenate_url(struct imap_session *session, struct slice text);

/* ---- session_replace.c ---- */

/* Sets append->replaced. False: the command was refused. */
must_use bool replace_check(struct imap_session *session);

/* The new message is stored: session->ask has the answer, without an error. */
void replace_appended(struct imap_session *session);

#endif
