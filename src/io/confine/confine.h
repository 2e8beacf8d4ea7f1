/*
 * Limits what this process and its children may do, for good
 * (docs/design/confinement.md). Call these before any thread starts.
 */
#ifndef IO_CONFINE_H
#define IO_CONFINE_H

#include <stdbool.h>

enum confine_access {
	CONFINE_REMOVE, /* files */
	CONFINE_FILES,  /* create, write and remove files */
	CONFINE_ALL,    /* also directories, and moves between them */
};

/* The places where the process may write. */
struct confine_paths {
	int ruleset; /* negative: the kernel cannot enforce them */
	long abi;
	int errnum; /* of the first failure */
};

void confine_paths_init(struct confine_paths *paths);

/* A file, or all below a directory. A NULL or absent path is ignored. */
void confine_paths_allow(struct confine_paths *paths, const char *path,
			 enum confine_access access);

/* CONFINE_ALL for a directory, and for the targets of the links in it. */
void confine_paths_allow_linked(struct confine_paths *paths, const char *path);

/* Ends `paths`. A failure is logged. */
void confine_paths_enforce(struct confine_paths *paths);

/* Whether the kernel can enforce paths. */
bool confine_has_landlock(void);

/*
 * Leaves only reading and executing below `paths`, which ends with NULL.
 * Returns 0 or an errno.
 */
int confine_reads(const char *const *paths);

/* Refuses system calls that no mail server needs. A failure is logged. */
void confine_system_calls(void);

/* Whether those two calls have succeeded. From any thread. */
bool confine_limits_writes(void);
bool confine_limits_calls(void);

/* Call the first before a change of user, and the second after it. */
void confine_forbid_core_dumps(void);
void confine_permit_core_dumps(void);

#endif
