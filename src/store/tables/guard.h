/*
 * Turns a crash while reading an LMDB map into an error code.
 *
 * LMDB trusts its pages. A damaged one ends in a failed assertion or SIGSEGV,
 * and an unreadable or truncated file in SIGBUS. A read-only transaction holds
 * no lock and changes no shared state while it searches, so it can be left at
 * any instruction. A write transaction cannot; its pages are checked first
 * (layout.h).
 */
#ifndef STORE_GUARD_H
#define STORE_GUARD_H

/* Returns LMDB's code. It must not lock, allocate or write to a map. */
typedef int store_guarded(void *arg);

/* Installs the signal handlers, once. Other faults go to the previous ones. */
void store_guard_install(void);

/* Returns the result of `read`, or MDB_CORRUPTED if it crashed. Not nested. */
int store_guard(store_guarded *read, void *arg);

/* Leaves this thread's guarded read. Returns only if there is none. */
void store_guard_escape(void);

#endif
