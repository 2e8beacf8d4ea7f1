/*
 * Copies what IMAP does not show of a user: the Sieve scripts, by ManageSieve,
 * and the POP3 UIDLs of INBOX. Both go into the directory, where they have no
 * effect until the switch. Everything happens on the main loop.
 */
#ifndef SERVER_MIGRATE_EXTRAS_H
#define SERVER_MIGRATE_EXTRAS_H

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/scripts.h"
#include "node/flow/flow.h"
#include "server/migration/migrate/pull.h"

struct download;
struct extras;

/* Its pointers and slices must stay valid until the wait ends. */
struct extras_request {
	const struct directory_backend *backend;
	struct script_owner owner;
	/* Gets what happens to the scripts that are here; may be NULL. */
	struct finding_set *replaced;
	struct slice login;      /* the owner's name there, if it differs */
	struct slice password;   /* the owner's; empty: use the proxy user */
	const struct pull *pull; /* between passes; NULL after the switch */
	bool dry_run;
};

/* Replaces *extrasp, which has the results. The wait itself does not fail. */
must_use struct flow_next extras_await(struct extras **extrasp,
				       struct flow *caller,
				       const struct extras_request *request,
				       unsigned next);

/* Ends the wait soon. Allowed after it too, and with NULL. */
void extras_stop(struct extras *extras);

/* ---- after the wait ---- */

/* Why another try may copy more, or NULL. It is also among the findings. */
const char *extras_failure(const struct extras *extras);

/* A service was down or busy, which is no loss to accept. */
bool extras_were_unavailable(const struct extras *extras);

/* The services that the old server denies the user: a set of enum protocol. */
uint8_t extras_refused_protocols(const struct extras *extras);

/* Returns the number of losses. `finding` may be NULL. */
uint64_t extras_report(const struct extras *extras, pull_finding *finding,
		       void *arg);

/* The old server's scripts. */
const struct download *extras_scripts(const struct extras *extras);

/* In place of a checksum, which is odd: the user has no ManageSieve there. */
#define EXTRAS_SCRIPTS_REFUSED 2

/* Of those scripts. 0: they could not be read, or it is NULL. */
uint32_t extras_script_checksum(const struct extras *extras);

/* *extrasp may be NULL, and becomes NULL. */
void extras_free(struct extras **extrasp);

#endif
