/*
 * Migrates one user or one shared tree from a foreign backend, while it is in
 * use (docs/design/migration.md). Everything happens on the main loop.
 */
#ifndef SERVER_MIGRATE_MIGRATOR_H
#define SERVER_MIGRATE_MIGRATOR_H

#include "server/migration/migrate/pull.h"

struct migrator;
struct node;

struct migrator_request {
	struct slice name; /* a user as typed, or the root of a shared tree */
	bool shared;
	struct slice from;     /* a backend; empty: wherever it lives */
	struct slice reader;   /* shared: read it as this user; may be empty */
	struct slice password; /* of the user or the reader; may be empty */
	struct slice exclude;  /* as in struct pull_config */
	bool merge;            /* mail that the user has here joins the copy */
	bool assign_only; /* copy nothing: the backend is to serve the user */
	bool dry_run;
	bool accept_loss;      /* switch despite findings with PULL_LOSS */
	bool accept_wider;     /* the same, only for FINDING_WIDER */
	bool accept_unchecked; /* the same, only for FINDING_UNCHECKED */
	bool shared_seen;      /* as in struct pull_config */
	bool no_password; /* switch a user who could not log in afterwards */
	bool reuse_uidvalidity; /* as `reuse` of struct directory_staged */
	bool needs_sieve;       /* some node may offer ManageSieve */
	bool needs_pop3;
};

enum migrator_outcome {
	MIGRATOR_SWITCHED,
	MIGRATOR_ALREADY_LOCAL,
	MIGRATOR_ASSIGNED,     /* of `assign_only` */
	MIGRATOR_WOULD_SWITCH, /* of a dry run */
	MIGRATOR_FAILED,       /* the old server still serves it */
	MIGRATOR_UNKNOWN,      /* the switch may or may not have happened */

	/* Of compare/verifier.h: */
	MIGRATOR_SAME,
	MIGRATOR_DIFFERS,
	MIGRATOR_ABSENT, /* the old server does not have the user */

	MIGRATOR_FETCHED, /* of late_job.h: all late mail is here */
};

struct migrator_result {
	enum migrator_outcome outcome;
	enum err err;     /* FAILED and UNKNOWN */
	struct slice why; /* the same, for people; it may have any bytes */
	struct slice name;
	struct slice backend;
	struct pull_totals totals;
	uint64_t copied; /* messages that this run fetched */
	unsigned passes;
	bool skips_scripts;    /* the backend has no ManageSieve address */
	bool skips_uidls;      /* or no POP3 address */
	bool may_hide_folders; /* verify: FINDING_HIDDEN_TEXT applies */
	uint64_t held_ms;      /* of the last hold */
};

struct migrator_progress {
	uint64_t token; /* of the migration; 0: not begun */
	unsigned pass;
	bool held;
	bool advanced; /* since the last report */
	struct pull_counts counts;
};

/* Their arguments are borrowed for the call. */
struct migrator_events {
	void (*progress)(void *owner, const struct migrator_progress *progress);
	pull_finding *finding;
	/* The last call, from a later turn. The migrator is gone after it. */
	void (*done)(void *owner, const struct migrator_result *result);
};

/* Copies the request. */
struct migrator *migrator_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner);

/* Ends it soon, without a hold. What is staged stays for the next run. */
void migrator_stop(struct migrator *migrator, const char *why);

#endif
