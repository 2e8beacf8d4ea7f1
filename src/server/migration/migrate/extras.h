/*
 * Copies what IMAP does not show of a user: the Sieve scripts, by ManageSieve,
 * and the POP3 UIDLs of INBOX. Both go into the directory, where they have no
 * effect until the switch. Everything happens on the main loop.
 */
#ifndef SERVER_MIGRATE_EXTRAS_H
#define SERVER_MIGRATE_EXTRAS_H

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/scripts.h"
#include "server/migration/migrate/pull.h"

struct download;
struct extras;
struct node;

/* Its pointers and slices must stay valid until `done`. */
struct extras_request {
	const struct directory_backend *backend;
	struct script_owner owner;
	/* Gets what happens to the scripts that are here; may be NULL. */
	struct finding_set *replaced;
	struct slice login;      /* the owner's name there, if it differs */
	struct slice password;   /* the owner's; empty: use the proxy user */
	const struct pull *pull; /* between passes; NULL after the switch */
	bool dry_run;
	void (*done)(void *arg); /* once, from a later turn */
	void *arg;
};

/*
 * The options of `backend set` for the services that this node offers and of
 * which nothing is known at the backend, or NULL.
 */
const char *extras_missing_options(const struct node *node,
				   const struct directory_backend *backend);

struct extras *extras_start(struct node *node,
			    const struct extras_request *request);

/* Makes `done` come soon. Allowed after it too. */
void extras_stop(struct extras *extras);

/*
 * After `done`: why another try may copy more, or NULL. It is also among the
 * findings.
 */
const char *extras_failure(const struct extras *extras);

/* After `done`: a service was down or busy, which is no loss to accept. */
bool extras_were_unavailable(const struct extras *extras);

/* After `done`. Returns the number of losses. `finding` may be NULL. */
uint64_t extras_report(const struct extras *extras, pull_finding *finding,
		       void *arg);

/* After `done`: the old server's scripts. */
const struct download *extras_scripts(const struct extras *extras);

/* After `done`: of those scripts. 0: they were not read, or it is NULL. */
uint32_t extras_script_checksum(const struct extras *extras);

/* After `done`. *extrasp may be NULL, and becomes NULL. */
void extras_free(struct extras **extrasp);

#endif
