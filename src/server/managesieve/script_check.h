/*
 * What ManageSieve, murderctl and a migration say about a script that cannot be
 * stored.
 */
#ifndef SERVER_MANAGESIEVE_SCRIPT_CHECK_H
#define SERVER_MANAGESIEVE_SCRIPT_CHECK_H

#include "base/arena.h"
#include "base/err.h"

/*
 * Compiles it, so call it on a worker. NULL: it is valid. Otherwise "line 3: "
 * and the cause, in the arena.
 */
const char *script_fault(struct slice text, struct arena *arena);

/* Explains an error of cluster/directory/owned/scripts.h; static. */
const char *script_refusal(enum err err);

#endif
