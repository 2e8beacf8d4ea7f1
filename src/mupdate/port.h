/*
 * What an MUPDATE session asks of the world, and the form of the answers.
 *
 * Rules for all asks:
 *   - Storage is the session's; it lives until the answer. What the answer
 *     points at is allocated in `ask->arena`.
 *   - A session has at most one ask outstanding. The answer comes later, never
 *     inside the call, exactly once, also when the session is closing.
 *   - Names are internal ones (`user.john.Sent`), lists of rights are as Cyrus
 *     writes them; both are octets that nobody here looks into.
 *   - Outcome UNKNOWN (base/err.h) of a write: the session closes the
 *     connection without an answer.
 */
#ifndef MUPDATE_PORT_H
#define MUPDATE_PORT_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/exchange.h"
#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

enum mupdate_ask_kind {
	MUPDATE_ASK_KEYS,
	MUPDATE_ASK_LOGIN,
	MUPDATE_ASK_WRITE,
	MUPDATE_ASK_FIND,
	MUPDATE_ASK_LIST,
	MUPDATE_ASK_CHANGES,
};

/* The head of every ask. */
struct mupdate_ask {
	enum mupdate_ask_kind kind;
	struct arena *arena; /* for what the answer points at */
	enum err err;        /* the answer */
	void *owner;         /* the port's own, while it works */
};

/* ---- who ---- */

/* Keys of a user (RFC 5802); an unknown user gets keys made from a secret. */
struct mupdate_ask_keys {
	struct mupdate_ask ask;
	struct slice user;
	struct auth_keys keys; /* answer */
};

/*
 * Is it he, and may he speak to a master? The port keeps who he is, for the
 * rights of his writes. ERR_AUTH, ERR_DISABLED, ERR_DENIED, ERR_LOCKED (too
 * many failed logins). Also asked for a `wrong` or an `early` login, so that
 * the port can count every attempt.
 */
struct mupdate_ask_login {
	struct mupdate_ask ask;
	const struct auth_login *login;
};

/* ---- what is where ---- */

enum mupdate_state {
	MUPDATE_GONE,     /* there is no such name */
	MUPDATE_RESERVED, /* it is taken; clients cannot use it */
	MUPDATE_ACTIVE,
};

struct mupdate_record {
	enum mupdate_state state;
	struct slice name;
	struct slice location; /* server!partition; not if it is gone */
	struct slice acl;      /* only of an active one */
};

enum mupdate_write {
	MUPDATE_RESERVE,    /* RFC 3656 section 4.9 */
	MUPDATE_ACTIVATE,   /* 4.1 */
	MUPDATE_DEACTIVATE, /* 4.3 */
	MUPDATE_DELETE,     /* 4.4 */
};

/* As commands and people say it. */
static inline const char *mupdate_write_word(enum mupdate_write write)
{
	static const char *const words[] = {
		[MUPDATE_RESERVE] = "RESERVE",
		[MUPDATE_ACTIVATE] = "ACTIVATE",
		[MUPDATE_DEACTIVATE] = "DEACTIVATE",
		[MUPDATE_DELETE] = "DELETE",
	};

	return words[write];
}

/*
 * One change. ERR_EXISTS: another server has the name; ERR_NOTFOUND: nobody
 * has; ERR_DENIED: the location, or the name's, is not this peer's; ERR_CANNOT:
 * the top-level folder is our own as a whole.
 */
struct mupdate_ask_write {
	struct mupdate_ask ask;
	enum mupdate_write write;
	struct slice name;
	struct slice location; /* not of DELETE */
	struct slice acl;      /* of ACTIVATE */
};

/* What it is now: after everything that was acknowledged before the ask. */
struct mupdate_ask_find {
	struct mupdate_ask ask;
	struct slice name;
	struct mupdate_record record; /* answer; may be gone */
};

/*
 * Records of one answer. The port ends it behind the one that reaches either;
 * it may end it sooner, also without a record.
 */
#define MUPDATE_CHUNK_RECORDS 1000
#define MUPDATE_CHUNK_OCTETS (128 * 1024)

/* Both empty: all records. */
struct mupdate_filter {
	struct slice prefix;         /* of locations */
	const struct slice *servers; /* whole names of servers */
	unsigned server_count;
};

/*
 * The next records in the order of names, as they were at one moment: when the
 * first was asked for, or later.
 */
struct mupdate_ask_list {
	struct mupdate_ask ask;
	const struct mupdate_filter *filter;
	/*
	 * Empty: the first ask. In the answer: what the next ask goes on with;
	 * it grows. Names come in the order of Cyrus (mupdate/order.h).
	 */
	struct slice after;
	/* answer */
	const struct mupdate_record *records;
	size_t count;
	bool more;
	uint64_t index; /* of that moment: the changes go on behind it */
};

/*
 * What became of the names that have changed behind `index` (which rises, and
 * is the port's business), in the order of the changes; one that has changed
 * again comes once, at its last place.
 * One that has left the servers of the filter is told, too: the client still
 * believes it there. Others do no harm. ERR_STALE: some are not known any more,
 * the list must be read anew.
 */
struct mupdate_ask_changes {
	struct mupdate_ask ask;
	const struct mupdate_filter *filter;
	bool barrier;   /* with all that was acknowledged before the ask */
	uint64_t index; /* of the last ones that came; answer: of these */
	/* answer */
	const struct mupdate_record *records;
	size_t count;
	bool more;
};

struct mupdate_port {
	/* mupdate_session_answer gives it back. */
	void (*ask)(struct mupdate_port *port, struct mupdate_ask *ask);

	/*
	 * For the log; both may be NULL. A command has come. The session ends,
	 * and why.
	 */
	void (*command)(struct mupdate_port *port);
	void (*bye)(struct mupdate_port *port, const char *why);

	/* The handshake begins when the output has gone. */
	void (*starttls)(struct mupdate_port *port);

	/*
	 * Raw deflate (RFC 1951) both ways: behind the present output, and
	 * behind the octets that were taken so far.
	 */
	void (*compress)(struct mupdate_port *port);
};

#endif
