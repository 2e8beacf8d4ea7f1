/*
 * An old server with IMAP, ManageSieve and POP3 on 127.0.0.1. It runs on the
 * test's thread, so a test decides what happens at each command.
 *
 * Every user but SCRIPTED_READER has the same folders and the same script. The
 * reader has an empty INBOX, and may read the second folder of `owner`.
 */
#ifndef TEST_MIGRATION_SCRIPTED_H
#define TEST_MIGRATION_SCRIPTED_H

#include "base/buf.h"

#define SCRIPTED_READER "jane"
#define SCRIPTED_SCRIPT "keep;\r\n" /* it is active, and is called "main" */

#define SCRIPTED_FOLDERS 2
#define SCRIPTED_MESSAGES_MAX 8 /* of one folder */
#define SCRIPTED_CLIENTS_MAX 32
#define SCRIPTED_NAME_MAX 64

enum service {
	SERVICE_IMAP,
	SERVICE_SIEVE,
	SERVICE_POP3,
	SERVICES
};

/* What the server does with a command. */
enum reply {
	REPLY_NORMAL,
	REPLY_HANG_UP,
	REPLY_HALF, /* of the normal reply, and then it hangs up */
	REPLY_NO,
	REPLY_BAD,
	REPLY_BUSY, /* a temporary refusal */
	REPLY_BYE,
	REPLY_GARBAGE,  /* and then it hangs up */
	REPLY_TRAILING, /* the normal reply, and a line of garbage */
	REPLY_LAST,     /* the normal reply, and then it hangs up */
	REPLY_NONE,
};

struct scripted_message {
	uint32_t uid;
	bool seen;        /* by the owner; the reader has seen the others */
	const char *text; /* borrowed */
};

struct scripted_folder {
	const char *name;
	uint32_t uidvalidity;
	uint32_t uidnext;
	struct scripted_message messages[SCRIPTED_MESSAGES_MAX];
	unsigned count;
};

struct scripted_client {
	int fd; /* -1: the slot is free */
	enum service service;
	struct buf in;
	char user[SCRIPTED_NAME_MAX];
	bool authenticates; /* the next line is a SASL response */
	const struct scripted_folder *selected;
};

struct scripted {
	struct scripted_folder folders[SCRIPTED_FOLDERS];
	const char *owner;
	const char *script;
	unsigned ports[SERVICES];

	/* Runs before each command is answered. It may change the folders. */
	enum reply (*decide)(struct scripted *server, const char *command);

	/* private */
	int listeners[SERVICES];
	struct scripted_client clients[SCRIPTED_CLIENTS_MAX];
};

/* Listens, with the folders of scripted_reset. */
void scripted_open(struct scripted *server);
void scripted_close(struct scripted *server);

/* An INBOX with the UIDs 1, 2 and 5, and "Sent" with 3 and 4. */
void scripted_reset(struct scripted *server);

/* Adds an unread message with the next UID. */
void scripted_deliver(struct scripted_folder *folder, const char *text);

/* Answers what has arrived, and waits a few milliseconds if nothing has. */
void scripted_serve(struct scripted *server);

unsigned scripted_connections(const struct scripted *server);

#endif
