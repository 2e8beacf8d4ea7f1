/*
 * Runs the commands of admin_commands.def, for the admin socket and for the
 * daemon itself. Everything here is called on the main loop.
 */
#ifndef SERVER_ADMIN_H
#define SERVER_ADMIN_H

#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "cluster/access/permit.h"

struct admin;
struct admin_call;
struct client;
struct node;

/* Who runs a command. Its transport has authenticated it. */
struct admin_caller {
	struct node *node;
	const char *name;            /* for the audit line: "unix:0" */
	const struct client *client; /* its connection; may be NULL */
	struct actor actor;
	enum action action; /* what the command amounts to */
	/* It must allow that. Each account that is reached takes another. */
	struct permit permit;
};

/* The admin socket, or a job of the cluster. */
struct admin_caller admin_operator(struct node *node, const char *name,
				   const struct client *client);

/* May it act on this user, by the stored spelling? Any thread. */
must_use bool admin_may_reach(const struct admin_caller *caller,
			      struct store_txn *txn, struct slice user);

/* The refusal, for a name that has changed hands since the transport's check.
 */
#define ADMIN_OUT_OF_REACH                                                   \
	"the account \"%.*s\" or your rights have just changed; repeat the " \
	"request"

/* What a command has left undone although it has a result: admin_shortfall. */
struct admin_shortfall {
	uint64_t count;  /* 0: the command is complete */
	const char *key; /* names the count in the audit line */
};

/* Borrowed by the sink's `end`. */
struct admin_reply {
	enum err err;
	json_t *result;    /* NULL after an error */
	struct buf data;   /* bytes after the result; the sink may take them */
	struct slice text; /* explains the error or the shortfall */
	bool unknown;      /* what has failed may have taken effect */
	struct admin_shortfall shortfall;
};

/* Where the output of a call goes. Only `end` is required. */
struct admin_sink {
	/* `progress` is borrowed. */
	void (*progress)(struct admin_sink *sink, json_t *progress);
	/*
	 * The next items of the result's array `key` (admin_list.h), borrowed.
	 * After false, call admin_output_taken when there is room for more.
	 */
	bool (*items)(struct admin_sink *sink, const char *key, json_t *items);
	/* The call takes input again; offer it from a later turn. */
	void (*resume)(struct admin_sink *sink);
	/* Whether the caller has gone, even if it has left unread input. */
	bool (*is_gone)(struct admin_sink *sink);
	/* Once, possibly inside admin_run. It may free the sink. */
	void (*end)(struct admin_sink *sink, struct admin_reply *reply);

	struct admin_call *call; /* set while the call runs */
};

/*
 * `args` is an object or NULL; the call keeps a reference and may change it.
 * `sink` and what `caller` points to stay in place until the call has ended.
 */
void admin_run(const struct admin_caller *caller, const char *name,
	       json_t *args, struct admin_sink *sink);

/*
 * Offers bytes that follow the request, such as the messages of an import.
 * Returns how many were taken. After 0, wait for the sink's `resume` or `end`.
 */
size_t admin_input(struct admin_call *call, struct slice in);

/* The sink has room for more items. The call may end inside. */
void admin_output_taken(struct admin_call *call);

/* The caller has gone. The call ends as soon as it can, possibly at once. */
void admin_hang_up(struct admin_call *call);

/* Whether a stopping node must hang up, or the call would wait for input. */
bool admin_needs_hang_up(const struct admin_call *call);

/* Also opens the socket. `why` names its path and what is wrong with it. */
must_use enum err admin_open(struct node *node, struct buf *why);

/* Refuses new commands and closes idle connections; on the main loop. */
void admin_stop(struct admin *admin);

/* Cuts what is left, after admin_stop; true when nothing is. */
bool admin_drain(struct admin *admin);

/* After the main loop has ended. */
void admin_close(struct admin **adminp);

#endif
