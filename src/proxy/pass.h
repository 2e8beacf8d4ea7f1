/*
 * The by-command proxy: passes a session's commands to the Cyrus backends that
 * have its mailboxes. See docs/design/cyrus-proxy.md.
 *
 * It implements imap/session/pass.h and does no I/O. The port looks names up
 * and owns the sockets. Whenever a socket, the gate or the directory has news,
 * or the alarm rings, the driver lets the session resume the pass.
 */
#ifndef PROXY_PASS_H
#define PROXY_PASS_H

#include "imap/session/pass.h"

/* A backend that owes a response and sends nothing for this long is dead. */
#define PASS_SILENCE_MS 120000

/* The same when the server stops or the client has gone. */
#define PASS_HURRY_MS 3000

/* Backend connections of one session. The least recently used one is closed. */
#define PASS_WIRES_MAX 8

/* Bytes of one response, unless it is FETCH, SEARCH or ESEARCH. */
#define PASS_RESPONSE_MAX (4 * 1024 * 1024)

/* Subscriptions and special uses taken from a backend. */
#define PASS_MARKS_MAX 20000

/* ---- where a mailbox is ---- */

/* One for each mailbox of a command: see server/accounts/foreign/gate.h. */
enum pass_gate {
	PASS_GATE_NONE,
	PASS_GATE_FIRST,
	PASS_GATE_SECOND,
};

struct pass_query {
	struct slice name;
	bool stored;         /* `name` is internal, not the client's */
	enum pass_gate gate; /* to enter if the place is foreign */
};

/* What the port has decided that the user may do in a mailbox. */
enum pass_action {
	PASS_MAY_KNOW = 1 << 0,
	PASS_MAY_LIST = 1 << 1,
	PASS_MAY_READ = 1 << 2,
	PASS_MAY_STORE = 1 << 3, /* some flags: the backend knows which */
	PASS_MAY_INSERT = 1 << 4,
	PASS_MAY_EXPUNGE = 1 << 5,
	PASS_MAY_REMOVE = 1 << 6,
	PASS_MAY_CREATE_BELOW = 1 << 7,
	PASS_MAY_DELETE = 1 << 8,
	PASS_MAY_SHARE = 1 << 9,
};

/*
 * If the mailbox does not exist, `backend` and `allowed` are those of its
 * nearest existing superior.
 */
struct pass_place {
	struct slice name;    /* internal; empty: no mailbox can have it */
	struct slice backend; /* empty: not on a backend that we can reach */
	bool exists;
	bool local;       /* it or that superior is in this cluster */
	bool reserved;    /* a backend is creating or moving it */
	uint32_t allowed; /* enum pass_action */
};

enum pass_freshness {
	PASS_REFRESHING,
	PASS_CURRENT,
	PASS_STALE, /* the directory has no majority */
};

/* A backend's names for the three namespaces. */
struct pass_space {
	char separator;
	bool alternate;    /* personal mailboxes are beside INBOX */
	struct buf others; /* without the separator */
	struct buf shared;
};

/* ---- connections ---- */

enum pass_socket_state {
	PASS_CONNECTING,
	PASS_UP, /* logged in as the session's user */
	PASS_DOWN,
};

/* Owned and updated by the driver. */
struct pass_socket {
	enum pass_socket_state state;
	struct buf in; /* received and not consumed */
	bool full;     /* much output is queued */
};

struct pass_port {
	struct imap_port *local; /* for uploads to local mailboxes */

	/* Brings the directory up to date; `freshness` tells the result. */
	void (*refresh)(struct pass_port *port);
	enum pass_freshness freshness;

	/*
	 * The place's slices are in `arena`. ERR_BUSY: the owner is being
	 * migrated; all gates were left, so begin again after the next wake-up.
	 */
	must_use enum err (*locate)(struct pass_port *port,
				    const struct pass_query *query,
				    struct arena *arena,
				    struct pass_place *place_r);
	void (*leave_gates)(struct pass_port *port);

	/* Between internal names and a backend's. False: there is none. */
	bool (*name_out)(struct pass_port *port, const struct pass_space *space,
			 struct slice stored, struct buf *out);
	bool (*name_in)(struct pass_port *port, const struct pass_space *space,
			struct slice name, struct buf *out);

	/* Around a client's APPEND to a backend. False: it is above a limit. */
	bool (*upload_begin)(struct pass_port *port);
	void (*upload_end)(struct pass_port *port);

	struct pass_socket *(*connect)(struct pass_port *port,
				       struct slice backend);
	/* May take the memory of `bytes`. */
	void (*send)(struct pass_socket *socket, struct buf *bytes);
	/* Drops `len` bytes from the front of `socket->in`. */
	void (*consume)(struct pass_socket *socket, size_t len);
	/* Frees the socket. `fault` is for the log; NULL: not an error. */
	void (*close)(struct pass_socket *socket, const char *fault);

	/* Resumes the pass after at most `ms`. */
	void (*alarm)(struct pass_port *port, uint32_t ms);
};

/* ---- the pass ---- */

struct pass;

/* `port` outlives it. */
struct pass *pass_new(struct pass_port *port);

/* After the session was freed. Closes all sockets. */
void pass_free(struct pass **passp);

/* What imap_port.passes returns. */
struct imap_pass *pass_hook(struct pass *pass);

/* Whether the client is in IDLE, and the pass waits without an ask. */
bool pass_is_idling(const struct pass *pass);

/* The name that decides where a command goes; NULL: it is always local. */
const struct imap_mailbox *pass_subject(const struct imap_command *command);

/* What the user's home backend knows of a name, and the directory does not. */
struct pass_mark {
	struct slice name; /* internal */
	bool subscribed;
	uint32_t special_use; /* enum imap_special_use */
};

/* For LIST; valid until the next step. */
size_t pass_marks(const struct pass *pass, const struct pass_mark **marks_r);

/* The user's INBOX is no longer on a backend. */
void pass_forget_marks(struct pass *pass);

#endif
