/*
 * Read indexes that the pipelined commands of one client share.
 *
 * A command must see what was acknowledged before the client sent it. So a read
 * index serves every command that had arrived when it was requested. The owner
 * of a handle reports where input arrives and where commands end; otherwise
 * nothing is reused. No request may be under way at either call.
 */
#ifndef SERVER_MAILBOX_INDEX_REUSE_H
#define SERVER_MAILBOX_INDEX_REUSE_H

#include "imap/request/ask.h"

/* A client that reads slowly must not keep rights that it has lost. */
#define INDEX_REUSE_MS 1000

struct node;
struct store_env;

/* A read index that has succeeded. */
struct index_record {
	struct store_env *env; /* of the replica; NULL: no record */
	uint32_t group;
	uint64_t applied;
	uint64_t at_ms;
	bool usable; /* the command that requested it has ended */
};

/* Zeroed: nothing to reuse. */
struct index_reuse {
	struct index_record directory;
	struct index_record mail;
	uint64_t directory_before; /* its applied index before `mail` began */
	uint64_t arrivals;         /* calls of index_reuse_forget */
};

/* Input has arrived that the recorded read indexes do not cover. */
void index_reuse_forget(struct index_reuse *reuse);

/* The commands that follow may use what is recorded. */
void index_reuse_end_command(struct index_reuse *reuse);

/* ---- for the operations ---- */

/* A request begins. A write ends the reuse for the groups that it may change.
 */
void index_reuse_begin_request(struct index_reuse *reuse,
			       enum imap_ask_kind kind);

/*
 * Before a mail group's read index is requested. Also before another node is
 * read, which may be ahead of the local replica.
 */
void index_reuse_begin_mail(struct index_reuse *reuse, const struct node *node);

/* A read index of `group` has succeeded. */
void index_reuse_record(struct index_reuse *reuse, const struct node *node,
			uint32_t group);

/*
 * May the local replica be read without a new read index? For a mail group,
 * call it after the mailbox was looked up.
 */
bool index_reuse_covers(const struct index_reuse *reuse,
			const struct node *node, uint32_t group);

#endif
