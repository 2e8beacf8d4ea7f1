/*
 * A client connection that sends one command at a time and waits for its reply:
 * IMAP, ManageSieve or LMTP. It knows no ledger, so any feature can use it.
 */
#ifndef TEST_SIM_CHAT_H
#define TEST_SIM_CHAT_H

#include "../world.h"
#include "base/timer.h"
#include "talk.h"

#define CHAT_LINE_MAX 2048 /* longer lines are cut */
#define CHAT_NAME_MAX 32   /* of a user or a mailbox */
#define CHAT_SIEVE_PORT 4190

enum chat_protocol {
	CHAT_IMAP,
	CHAT_SIEVE,
	CHAT_LMTP,
};

struct chat;

/*
 * The reply, without its tag. OUTCOME_UNKNOWN: none came in time, and the
 * connection is closed.
 */
typedef void chat_replied(struct chat *chat, enum outcome outcome,
			  const char *text);

/* Embedded in its owner, which zeroes it and sets the first three members. */
struct chat {
	struct world *world;
	enum chat_protocol protocol;
	/* Gets the lines that end no command; or NULL. */
	void (*data)(struct chat *chat, const char *line);

	unsigned node;
	bool is_stale; /* IMAP: the open mailbox may be out of date */

	const struct sim_process *server;
	char user[CHAT_NAME_MAX];
	struct talk talk;
	struct timer patience;
	chat_replied *replied; /* NULL: no command is under way */
	chat_replied *opened;
	enum outcome outcome; /* of the last command */
};

/* A node that serves clients. It may be down. */
unsigned chat_any_node(const struct world *world, struct random *random);

/*
 * Connects, and logs in as `user` or sends LHLO. The connection stays open only
 * if `opened` gets OUTCOME_DONE.
 */
void chat_open(struct chat *chat, unsigned node, const char *user,
	       chat_replied *opened);

/* Sends a command; adds the tag and the end of the line. */
void chat_say(struct chat *chat, chat_replied *replied, const char *fmt, ...)
	printf_like(3, 4);

/* No callback runs after this. */
void chat_close(struct chat *chat);

/* False also if the server has died without closing the connection. */
bool chat_is_open(const struct chat *chat);

/* ---- for the world, which can wait ---- */

/* A callback that does nothing. */
chat_replied chat_ignore;

/* Lets time pass until no command is under way. True: the last one was done. */
bool chat_await(struct chat *chat);

/* Likewise, but the run fails unless it was done. */
void chat_expect(struct chat *chat, const char *what);

/*
 * Creates a user with a folder "Box" that `guest` may use, and lets the mover
 * move it. `more` has further arguments of user.add, each after a comma.
 */
void chat_add_user(struct world *world, const char *user, const char *guest,
		   const char *more);

#endif
