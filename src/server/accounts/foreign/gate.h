/*
 * The gate: stops all traffic of one user to foreign servers, so that a live
 * migration can copy the last changes and switch.
 *
 * Every command or delivery for a foreign server enters the gate before it is
 * sent and leaves at its reply. While the directory holds the user, new ones
 * wait, and are routed anew afterwards. gate_drain_tree waits until no member
 * has one under way.
 *
 * The gate opens only when the directory says so, never by a clock. After a
 * start it stays closed until a read index has confirmed the directory, because
 * the local tables may be older than what the node has told a migrator.
 */
#ifndef SERVER_FOREIGN_GATE_H
#define SERVER_FOREIGN_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/list.h"
#include "base/timer.h"

struct gate;
struct node;
struct server_loop;
struct store_txn;

/* How long a command or delivery waits for a held user. */
#define GATE_WAIT_MAX_MS 60000

/* ---- passes: on the session loop of the connection ---- */

struct gate_pass;

/*
 * The wait is over, and the pass is outside. ERR_NONE: route anew and call
 * gate_enter again. ERR_UNAVAILABLE: the node stops, has no majority, or the
 * wait took too long; nothing was sent. May free the pass.
 */
typedef void gate_wake(struct gate_pass *pass, enum err err);

enum gate_place {
	GATE_OUTSIDE,
	GATE_WAITING,
	GATE_INSIDE
};

/* Embedded in its owner; for one user at a time. */
struct gate_pass {
	enum gate_place place; /* read only */
	/*
	 * Optional, for work that does not end by itself, such as IDLE: a
	 * migrator waits for this pass. May be called repeatedly; may leave.
	 */
	void (*hurry)(struct gate_pass *pass);

	/* private */
	gate_wake *wake;
	struct server_loop *loop;
	struct buf user;
	bool shared; /* `user` is the root of a shared tree */
	struct list link;
	struct timer timer;
	uint64_t since_ms;
};

void gate_pass_init(struct gate_pass *pass, struct server_loop *loop,
		    gate_wake *wake);

/*
 * Enters the gate for `user`, the stored name of the mailbox's owner (copied).
 * `txn` is the directory transaction in which the caller has chosen the foreign
 * server, begun in this turn of the loop. The pass must be outside.
 *
 * False: do not send; the pass waits, and `wake` follows in a later turn.
 */
must_use bool gate_enter(struct gate_pass *pass, struct store_txn *txn,
			 struct slice user);

/* The same for the owner or the shared tree of a mailbox (internal name). */
must_use bool gate_enter_tree(struct gate_pass *pass, struct store_txn *txn,
			      struct slice mailbox);

/* The reply has come, or the owner gives up waiting. Allowed at any time. */
void gate_leave(struct gate_pass *pass);

/* Whether gate_enter would succeed: for more commands on a pass inside. */
bool gate_is_open(const struct server_loop *loop, struct store_txn *txn,
		  struct slice user);

/* ---- the migrator: on the main loop ---- */

/* `why` is for people and names the member; borrowed, and NULL on success. */
typedef void gate_drained(void *owner, enum err err, const char *why);

/*
 * Call it after the directory has accepted the hold of `top` (copied), a user's
 * INBOX or a shared root. Waits until every member has applied the hold and has
 * nothing of the user under way. That stays true for as long as this hold
 * stands.
 *
 * `done` runs exactly once, in a later turn. Errors: ERR_TIMEOUT after
 * `timeout_ms`; ERR_UNAVAILABLE without a majority or if the node stops.
 */
void gate_drain_tree(struct node *node, struct slice top, uint32_t timeout_ms,
		     gate_drained *done, void *owner);

/* ---- the daemon: on the main loop ---- */

struct gate *gate_new(struct node *node);
bool gate_is_busy(const struct gate *gate);
void gate_free(struct gate **gatep);

/* TOLD_GATE_ASKED and TOLD_GATE_ANSWER. */
void gate_on_question(struct node *node, uint32_t from, struct slice payload);
void gate_on_answer(struct node *node, uint32_t from, struct slice payload);

#endif
