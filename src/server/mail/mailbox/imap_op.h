/*
 * An operation carries out one request (imap/request/ask.h) as a table of steps
 * (node/flow/flow.h). `flow->owner` is the operation's struct.
 *
 * If a read finds its replica gone or damaged, or its mailbox moved, the
 * operation just fails. imap_op.c then starts the request again elsewhere.
 */
#ifndef SERVER_IMAP_OP_H
#define SERVER_IMAP_OP_H

#include <stdbool.h>

#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "imap/request/ask.h"
#include "node/flow/flow.h"
#include "raft/replica/replica.h"
#include "server/mail/mailbox/mail_access.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/mail_save.h"

/* The first member of each operation's struct. Each attempt gets a new one. */
struct imap_op {
	struct mail_handle *handle;
	struct mail_access *access; /* of the handle */
	struct imap_ask *ask;

	/*
	 * The mailbox to read. At the start it is the open one, or the one that
	 * the other end of a channel has looked up.
	 */
	uint32_t group;
	uint64_t mailbox;
	struct replica *replica; /* the local one; may be NULL */
	struct permit permit;    /* for the open mailbox, as of the start */

	bool stale;         /* there is no majority: what is read may be old */
	bool unsure;        /* such data was read, so no refusal is final */
	bool has_index;     /* the group's read index was taken early */
	enum err index_err; /* its result */
	bool elsewhere;     /* another node has answered (imap_copy.h) */
	uint64_t applied;   /* the log index of that node's replica */
	uint32_t command_group; /* imap_op_propose */
	enum err encoded;       /* likewise */
	flow_reader *reader;    /* imap_op_read_small */
	uint64_t rows_key; /* tells small reads of one kind and mailbox apart */

	/* Why the request may need another attempt */
	bool lost;       /* the replica has left this node */
	bool unreadable; /* this node's storage has failed */
	bool moved;      /* the mailbox is not in the group */
	bool again;      /* the operation wants one */
};

struct imap_op_type {
	struct flow_table table;
	size_t size;
	void (*fini)(struct imap_op *op); /* frees what it owns; may be NULL */
};

#define IMAP_OP(name, steps, type, fini)                    \
	{                                                   \
		FLOW_TABLE(name, steps), sizeof(type), fini \
	}

/* ---- starting a request; mail_hooks.answered gives it back ---- */

void imap_op_start(struct mail_handle *handle, struct imap_ask *ask);

/*
 * With the caller's own operation, if IMAP_ASK_TABLE has none. A `type` of NULL
 * stands for that of the table.
 */
void imap_op_start_with(struct mail_handle *handle, struct imap_ask *ask,
			const struct imap_op_type *type);

/* At the serving end of a channel, for a mailbox of the handle's group. */
void imap_op_start_found(struct mail_handle *handle, struct imap_ask *ask,
			 uint64_t mailbox);

/* ---- for the steps ---- */

/* A read index of the directory. A failure only sets op->stale. */
must_use struct flow_next imap_op_refresh(struct flow *flow, unsigned next);

/* flow_on_worker within the user's share. */
must_use struct flow_next imap_op_on_worker(struct flow *flow, flow_work *work,
					    unsigned next);

/*
 * flow_propose, after which the user's handles see the command's effect. Unless
 * the permit allows the action, it fails with ERR_DENIED.
 */
must_use struct flow_next imap_op_propose(struct flow *flow,
					  const struct permit *permit,
					  enum action action, uint32_t group,
					  uint16_t kind, enum err encoded,
					  unsigned next);

/* mail_save_commit, if the permit allows ACTION_INSERT. */
must_use struct flow_next imap_op_insert(struct flow *flow,
					 const struct permit *permit,
					 struct save *save, uint32_t group,
					 save_encoder *encode, unsigned next);

/*
 * Moves up to MAILGROUP_ROWS_MAX of the lowest UIDs of `rest` into `chunk`,
 * which is cleared before: as many as one command takes. False: none is left.
 */
must_use bool imap_op_next_chunk(struct uidset *rest, struct uidset *chunk);

/*
 * The state of a mail group, to be read here; any thread. NULL: the copy has
 * left this node since it was chosen, or was parked. If the op then ends with
 * ERR_UNAVAILABLE and only reads, its ask begins anew, and finds another copy.
 */
struct store_env *imap_op_env(struct imap_op *op, struct replica *replica);

/*
 * flow_read of the directory. ERR_UNAVAILABLE also if the user was renamed or
 * removed since the login.
 */
must_use enum err imap_op_read_names(struct flow *flow, flow_reader *reader);

/* False: op->replica is stale, and has no state of this mailbox (shown.h). */
must_use bool imap_op_may_show(const struct imap_op *op, struct store_txn *txn,
			       uint64_t mailbox);

/*
 * flow_read of op->replica. ERR_UNAVAILABLE also if op->mailbox is not 0 and
 * has left the group, or !imap_op_may_show. It sets `lost`, `moved` or
 * `unreadable`. Any thread.
 */
must_use enum err imap_op_read_mailbox(struct flow *flow, flow_reader *reader);

/*
 * imap_op_read_mailbox for a few rows: at once, or on a worker if they may have
 * to come from the disk (cold_reads.h).
 */
must_use struct flow_next
imap_op_read_small(struct flow *flow, flow_reader *reader, unsigned next);

/*
 * For a small read that must run on the loop, such as one that makes a view. If
 * it may be cold, the first call lets `loader` touch its rows on a worker. Step
 * `next` then makes the second.
 */
must_use struct flow_next imap_op_preload(struct flow *flow,
					  flow_reader *loader, unsigned next);
must_use enum err imap_op_read_timed(struct flow *flow, flow_reader *reader);

/* ---- names ---- */

/* A mailbox as a client's name found it; `name` is in the arena. */
struct imap_found {
	struct slice name; /* internal; set also if it does not exist */
	bool exists;
	uint64_t id;
	uint64_t shown_id; /* of MAILBOXID */
	uint32_t group;
	uint64_t root;
	uint32_t uidvalidity;
	struct permit permit;
	uint8_t special_use;
	struct slice acl;
	struct mailgroup_target target; /* set by imap_find_target only */
};

/*
 * Finds a client's name in the directory, for an action. ERR_DENIED: the user
 * may not do that. ERR_NOTFOUND: it does not exist, or the user may not know
 * that it does: found_r->exists then tells the op what the client must not
 * hear.
 */
must_use enum err imap_find(struct mail_access *access, struct store_txn *txn,
			    struct slice client_name, enum action action,
			    struct arena *arena, struct imap_found *found_r);

/*
 * The same with ACTION_KNOW, for a name that is to be made, now or at the
 * client's next try (TRYCREATE). ERR_INVALID, ERR_LIMIT: no such name can be.
 */
must_use enum err imap_find_new(struct mail_access *access,
				struct store_txn *txn, struct slice client_name,
				struct arena *arena,
				struct imap_found *found_r);

/* imap_find for a mailbox id. */
must_use enum err imap_find_id(struct mail_access *access,
			       struct store_txn *txn, uint64_t id,
			       enum action action, struct arena *arena,
			       struct imap_found *found_r);

/*
 * Where new messages go: imap_find_id if `by_id` is set, else imap_find_new.
 * The action is ACTION_INSERT.
 */
must_use enum err imap_find_target(struct mail_access *access,
				   struct store_txn *txn,
				   struct slice client_name, uint64_t by_id,
				   struct arena *arena,
				   struct imap_found *found_r);

/*
 * Has the user his rights there from a list that may have been changed since
 * (op->stale)? Owners have theirs from nobody; for others the setting
 * `stale_sharing` decides.
 */
bool imap_rights_are_old(const struct imap_op *op,
			 const struct imap_found *found);

/* For an internal name, by the ACL of its nearest existing superior. */
struct permit imap_parent_permit(struct mail_access *access,
				 struct store_txn *txn, struct slice name);

/* "M" and the shown id in hexadecimal: MAILBOXID (RFC 8474). */
struct slice imap_mailbox_id_text(struct arena *arena, uint64_t id);

/* ---- flags and rights between the two wings ---- */

uint32_t imap_flags_of(uint8_t mailgroup_flags);
uint8_t imap_flags_to(uint32_t imap_flags);
uint32_t imap_rights_of(uint32_t rights);
uint32_t imap_rights_to(uint32_t imap_rights);

static inline uint32_t imap_rights_shown(const struct permit *permit)
{
	return imap_rights_of(permit_shown_rights(permit));
}

/* ---- the ops ---- */

extern const struct imap_op_type op_list, op_open, op_sync, op_status,
	op_statuses, op_rows, op_read, op_structure, op_search, op_search_in,
	op_sort, op_store, op_expunge, op_copy, op_upload, op_append, op_names,
	op_get_acl, op_set_acl, op_rights, op_quota, op_set_quota, op_changes,
	op_turn, op_get_metadata, op_set_metadata, op_locate, op_stretch;

#endif
