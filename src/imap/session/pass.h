/*
 * The session's hook for commands that another IMAP server carries out.
 *
 * The session parses every command. If imap_port.passes returns a pass, the
 * session calls its `step` until the command ends. Each result says what the
 * pass needs next, so it does no I/O of its own. proxy/pass.h implements it.
 */
#ifndef IMAP_PASS_H
#define IMAP_PASS_H

#include "imap/command.h"
#include "imap/session/port.h"
#include "imap/writer.h"

enum imap_pass_event {
	IMAP_PASS_COMMAND,  /* `command` is complete */
	IMAP_PASS_LITERAL,  /* APPEND announces its last item */
	IMAP_PASS_BODY,     /* `body` is the next part of that message */
	IMAP_PASS_STATUSES, /* LIST needs the STATUS of `names` */
	IMAP_PASS_IDLE_END, /* the client has sent DONE */
	IMAP_PASS_RESUME,   /* what the last step waited for may be there */
};

enum imap_pass_next {
	IMAP_PASS_LOCAL,  /* the session runs the command itself */
	IMAP_PASS_WAIT,   /* resume after IMAP_ASK_BACKEND */
	IMAP_PASS_OUTPUT, /* resume when the client has read the output */
	IMAP_PASS_ASK,    /* resume after the answer to `ask` */
	IMAP_PASS_INPUT,  /* APPEND and IDLE: read from the client */
	IMAP_PASS_ADOPT,  /* `moved` is local now: open it, then run it there */
	IMAP_PASS_DONE,   /* send the tagged response: `word` and `line` */
	IMAP_PASS_CLOSE,  /* close the connection, because of `why` */
};

/* A mailbox name as the client sees it. */
struct imap_pass_name {
	struct slice name;
	struct imap_pass_name *next;
};

/* The selected mailbox, as the client knows it, after its migration. */
struct imap_pass_moved {
	struct slice name;
	bool examined;
	uint32_t uidvalidity;
	uint32_t exists;
	uint32_t known_uid; /* it knows every message up to this UID */
	uint64_t modseq;    /* and all flags up to this MODSEQ */
};

struct imap_pass {
	enum imap_pass_next (*step)(struct imap_pass *pass,
				    enum imap_pass_event event);
	/* The command is over, perhaps early. */
	void (*end)(struct imap_pass *pass);
	/* The client leaves the selected foreign mailbox. */
	void (*unselect)(struct imap_pass *pass);

	/* Set by the session before a step. */
	const struct imap_command *command;
	struct arena *arena; /* of the command */
	struct buf *out;     /* takes untagged responses */
	uint64_t now_ms;
	uint64_t append_limit;
	bool condstore;
	bool qresync;
	bool utf8;
	bool rev2;
	bool hurry; /* the server stops, or the client has gone */
	struct slice body;
	const struct imap_pass_name *names;
	/* COPY and MOVE out of a local mailbox. */
	uint64_t mailbox_id;
	const struct uidset *uids;

	/* Set by a step. */
	bool selected; /* a foreign mailbox is selected */
	bool in_line;  /* `out` ends inside a response */
	bool expunged; /* messages have left the selected local mailbox */
	struct imap_ask *ask;
	struct imap_pass_moved moved; /* its name is in `arena` */
	enum imap_status_word word;
	struct buf line; /* code, text and CRLF */
	const char *why;
};

#endif
