/*
 * The inside of a reconciliation: reconciling.c reads the master's list and
 * knows the end, reconciling_names.c looks at the names that differ.
 */
#ifndef SERVER_RECONCILING_IMPL_H
#define SERVER_RECONCILING_IMPL_H

#include "base/arena.h"
#include "base/list.h"
#include "raft/replica/replica.h"
#include "node/core/id_set.h"
#include "mupdate/caller.h"
#include "server/core/outbound/caller_link.h"
#include "server/migration/federation/proof.h"
#include "server/migration/federation/reconciling.h"

#define ITEMS_MAX 500  /* names that are looked at side by side */
#define OTHERS_MAX 256 /* servers whose word is taken for a no */

/* One name on its way. */
struct reconciling_item {
	struct list link; /* idle, or waits for its turn */
	struct reconciling *run;
	struct reconcile_way way;
	struct buf name; /* as MUPDATE has it */

	/* this look, and the one before, of which the way may still tell */
	struct arena arenas[2];
	unsigned arena;
	enum mupdate_state before;
	struct caller_call call;
	struct mupdate_record master;
	struct buf refusal; /* what the master has said */
	uint64_t id;        /* of the mailbox here */
	bool hides;         /* it counts in node->server->hiding */
};

struct reconciling {
	struct node *node;
	const struct reconciling_ops *ops;
	void *owner;
	struct io_place place; /* of the master */
	struct buf user;
	struct buf password;
	bool tls;
	struct reconcile_side side;
	struct reconciling_tally tally;
	struct arena arena; /* for as long as it lives */
	bool much;
	bool paused;

	bool ending;
	enum err err; /* the first reason */
	struct buf why;
	struct caller_link master;
	bool master_ended;
	struct proof proof;
	bool proof_over;

	/* the master's list */
	struct caller_call list;
	struct reconcile_count count;
	struct id_set same; /* mailboxes here that it has as they are */
	struct buf names;   /* to be looked at, first those that only it has */
	struct slice ours;  /* a mailbox that is here only */
	struct reconciling_other {
		struct slice server;
		struct slice hidden; /* there, and not for our eyes */
	} others[OTHERS_MAX];
	unsigned other_count;

	/* names that differ */
	struct read_index read;
	bool reading;
	bool walked; /* all of the directory was looked at */
	struct buf after;
	struct reconciling_item items[ITEMS_MAX];
	struct list idle;
	unsigned busy;
	struct list queue; /* wait for their turn */
	/*
	 * Who has the turn, to its end: another server, a person and the
	 * directory are asked about one name at a time.
	 */
	struct reconciling_item *turn;
	struct proof_question question;
	struct proposal proposal;
	struct timer again; /* a copy that must come back */
};

/* ---- reconciling.c ---- */

/* The first reason counts. The owner hears of it when nothing is under way. */
void reconciling_end(struct reconciling *run, enum err err, const char *why);

/* Something has ended: perhaps it was the last. May free the run. */
void reconciling_check(struct reconciling *run);

/* `next` comes when the directory's copy here has all that was acknowledged. */
void reconciling_read(struct reconciling *run, read_index_done *next);

/*
 * What the directory has under a name of the wire, as MUPDATE says it; what is
 * allocated lives in `arena`. Gives the mailbox's id, 0 if there is none; one
 * that is GONE is hidden, by a run that has not looked again.
 */
uint64_t reconciling_find(struct store_txn *txn, struct slice wire,
			  struct arena *arena, struct mupdate_record *record_r);

/* The same of the copy here. False: it cannot be read, and the run ends. */
must_use bool reconciling_here(struct reconciling *run, struct slice name,
			       struct arena *arena,
			       struct mupdate_record *record_r, uint64_t *id_r);

/* ---- reconciling_names.c ---- */

/* Once, before the first name. */
void reconciling_names_init(struct reconciling *run);

/* Looks at more names, or ends the run behind the last one. */
void reconciling_go_on(struct reconciling *run);

/* Names that wait for something are given up. */
void reconciling_give_up(struct reconciling *run);

/* What the master says of a name. */
void reconciling_found(struct caller_call *call,
		       const struct mupdate_record *record);
void reconciling_answered(struct caller_call *call, struct slice text);

/* proof_done */
void reconciling_proved(struct proof *proof, enum reconcile_proof answer);

#endif
