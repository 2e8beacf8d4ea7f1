/*
 * One reconciliation of this cluster's mailboxes with the master of a murder in
 * which it is a backend (mupdate/reconcile.h): for `murderctl reconcile`
 * (admin_reconcile.c), and for the node that does it regularly (reconciler.h).
 *
 * Everything happens on the main loop.
 */
#ifndef SERVER_RECONCILING_H
#define SERVER_RECONCILING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "io/net/addr.h"
#include "mupdate/reconcile.h"
#include "node/core/node.h"

struct reconciling;

/* What is to be done; copied. */
struct reconciling_order {
	struct io_place master;
	struct slice user; /* at the master, and at the other servers */
	struct slice password;
	bool tls;           /* not a word in the clear */
	uint16_t imap_port; /* of the other servers; 0: SETTINGS_IMAP_PORT */
	enum reconcile_mode mode;
	bool dry;  /* it is only told what would be done */
	bool asks; /* before something leaves */
	bool much; /* more may leave than usually does */
};

/* What came of it so far, in names; of a dry run: what would have. */
struct reconciling_tally {
	uint64_t names;       /* that the master has */
	uint64_t activated;   /* at the master */
	uint64_t deleted;     /* there */
	uint64_t quarantined; /* here */
	uint64_t left;        /* people must look */
	uint64_t refused;     /* by the master, or by the directory here */
	bool much;            /* more would leave than usually does */
};

struct reconciling_ops {
	/* What was done about a name, or why not: a sentence with its end. */
	void (*tell)(void *owner, enum reconcile_action action,
		     struct slice sentence);
	/* Shall this be done? Answer by reconciling_answer, later. */
	void (*ask)(void *owner, struct slice sentence);
	/* Names were looked at. */
	void (*moved)(void *owner);
	/*
	 * Once, late: it is over, and the owner frees it, now or later. `why`
	 * is for people. ERR_LIMIT: nothing was done, as too many names would
	 * leave.
	 */
	void (*ended)(void *owner, enum err err, const char *why);
};

/* `ops` must outlive it. */
struct reconciling *reconciling_new(struct node *node,
				    const struct reconciling_order *order,
				    const struct reconciling_ops *ops,
				    void *owner);

const struct reconciling_tally *
reconciling_tally(const struct reconciling *run);

/* What `ask` wants to know; nothing if nothing is asked any more. */
void reconciling_answer(struct reconciling *run, bool yes);

/* Begins no more names for a while: nobody takes what is told. Or goes on. */
void reconciling_pause(struct reconciling *run, bool pause);

/* What was begun is brought to its end, then `ended` comes: ERR_CANCELLED. */
void reconciling_stop(struct reconciling *run);

/* After `ended`. */
void reconciling_free(struct reconciling **runp);

#endif
