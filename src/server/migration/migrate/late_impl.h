/*
 * What the files behind late_mail.h share:
 *
 *   late_mail.c     log in, search the folders, compare the scripts
 *   late_fetch.c      store the late mail of one folder
 *   late_target.c       choose the mailbox for it
 *   late_known.c        recognize the messages that are here already
 */
#ifndef SERVER_MIGRATE_LATE_IMPL_H
#define SERVER_MIGRATE_LATE_IMPL_H

#include "base/multiset.h"
#include "node/jobs/save.h"
#include "server/mail/query/query.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/late_mail.h"
#include "server/migration/migrate/pull_impl.h"
#include "server/migration/migrate/pull_late.h"

#define LATE_LOGINS_MAX 3

/* Where the mail of a folder goes. */
struct late_target {
	struct buf name;
	struct buf owner; /* empty: a shared tree */
	uint64_t mailbox; /* 0: it must be created */
	uint64_t root;
	uint32_t group;
	uint32_t uidvalidity;
	uint64_t reader;  /* whose \Seen */
	uint64_t records; /* the mailbox that remembers the stored messages */
	bool inherits;    /* a new one gets the ACL of its parent */
};

/* The messages that the tree had when the search began. */
struct late_known {
	bool is_read;
	struct multiset prints; /* message_fingerprint */
	struct buf mailboxes; /* uint64_t: the ids that are still to be read */
	uint32_t next_uid;    /* in the last of them */
	struct query query;
};

struct late_mail {
	struct flow flow;
	struct late_mail_request request;
	struct arena arena;
	struct old_copy copy;
	struct buf marks; /* at the start, and the messages given up since */
	struct directory_backend backend;
	uint64_t began_ms;
	const char *why; /* of a failure that is not the connection's */

	struct slice logins[LATE_LOGINS_MAX];
	unsigned login_count;
	unsigned tried;
	bool was_refused;
	bool guids_failed;
	unsigned losses; /* of the connection */
	struct old_server server;
	struct pull *pull;
	struct pull_port port;

	struct extras_request account; /* its login and its scripts */
	struct extras *extras;

	/* Of late_fetch.c: the folder, and its message under way. */
	struct late_target target;
	struct late_known known;
	uint64_t folder_stored;
	uint64_t folder_known; /* messages that the tree had already */
	size_t at;
	bool is_fetched; /* by another run */
	struct save *save;
	struct save_body *body; /* NULL: none has begun */
	bool has_body;
	int64_t date_s;
	int16_t zone_min;
	struct buf scratch;
};

static inline struct late_mail *late_mail_of(struct pull_port *port)
{
	return container_of(port, struct late_mail, port);
}

/* The folder at which the pass has paused. */
static inline struct late_source late_source_of(const struct pull *pull)
{
	return (struct late_source){ buf_slice(&pull->folder->raw),
				     pull->examined.uidvalidity };
}

/* ---- late_fetch.c ---- */

/* ERR_CLOSED: the connection was lost over a message, which is in `marks`. */
extern const struct flow_table late_fetch_folder;

/* Sets the functions for messages. */
void late_fetch_fill_port(struct pull_port *port);

/* Frees what the fetch has kept in `search`. */
void late_fetch_fini(struct late_mail *search);

/* ---- late_known.c ---- */

/* Fills `known` from the tree of `target`. */
extern const struct flow_table late_known_read;

/* Whether it has one with the same bytes and date. */
bool late_known_has(const struct late_mail *search,
		    const struct mailgroup_message *message);

/* ---- late_target.c ---- */

/*
 * Sets `target` for the current folder, by the newest `marks`. False: its user
 * no longer lives here.
 */
bool late_target_find(struct late_mail *search, struct store_txn *txn,
		      struct slice marks);

#endif
