/*
 * Runs the site's scripts and one user's script on a message. A run changes
 * nothing. It waits for the sandbox, so it is not for a loop.
 */
#ifndef SERVER_SIEVE_USER_RUN_H
#define SERVER_SIEVE_USER_RUN_H

#include "cluster/mailgroup/mailgroup_filter.h"
#include "node/core/node.h"
#include "sieve/sieve.h"

/* Bytes from the start of a message that a delivery keeps in memory. */
#define USER_RUN_TEXT_MAX (1024 * 1024)

#define USER_RUN_FAILED "a bug in the server has stopped the filter"

struct user_run {
	/* set by the caller */
	const struct node *node;
	struct store_txn *txn; /* of the directory */
	struct slice user;     /* the stored spelling */
	uint64_t user_id;
	uint64_t default_mailbox; /* where "keep" files; 0: INBOX */
	struct sieve_message message;
	const struct sha256 *body;   /* all of it, in the body store; or NULL */
	const int *file;             /* a descriptor to read instead; or NULL */
	struct sieve_script *script; /* instead of the active one; or NULL */
	/* Answers for "duplicate". Other ids count as not seen. */
	const struct mailgroup_assumed *known;
	size_t known_count;
	uint64_t message_key; /* in_hand_key, the same in a retry; or 0 */
	bool only_stored; /* leave out the scripts that are files of the node */

	/* the results; free them with user_run_fini, also after an error */
	struct sieve_result result;
	const struct settings *settings; /* those that it has used */
	const struct sieve_site *site;
	struct mailgroup_assumed *assumed; /* what "duplicate" was told */
	size_t assumed_count;
	bool is_junk;       /* rejected, discarded, or filed as junk or trash */
	bool only_site;     /* the job has failed with the user's scripts */
	bool uses_groups;   /* as in struct folders */
	bool tests_folders; /* the actions may depend on which folders exist */
	/* A script of the user does not compile, and was left out. Or empty. */
	struct slice broken;
	struct sieve_error broken_error;

	struct arena arena; /* private */
};

/*
 * A failing script is no error: see result.failed. ERR_UNAVAILABLE: the
 * directory or a user's file cannot be read, or there is no worker. ERR_LIMIT:
 * too many "duplicate" tests. ERR_MISSING_BODY: this node cannot read `body`;
 * set `file` and run again. ERR_CANNOT: the job has failed
 * (io/sandbox/sandbox.h).
 */
must_use enum err user_run(struct user_run *run);

/* The same struct may then be run again. */
void user_run_fini(struct user_run *run);

/* sieve_forecast with this node's settings and global scripts. */
bool user_run_forecast(const struct node *node,
		       const struct sieve_script *script,
		       struct sieve_error *why_r);

/* The time in this node's zone. */
struct mail_date user_run_now(const struct node *node);

/* The user's own address: the name, with a domain if it has none. */
struct slice user_run_address(const struct user_run *run, struct arena *arena);

#endif
