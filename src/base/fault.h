/*
 * Crash points, mutants and probes (design: fault testing).
 *
 * All are nothing in a release build; --enable-faults compiles them in.
 *
 *   CRASH_POINT("wal_after_write")  MURDER_CRASH_AT=wal_after_write:3 lets the
 *           third pass _exit(86); ":3:stop" raises SIGSTOP instead
 *   MUTANT("M06")  true if MURDER_MUTANT names it: a deliberately broken path
 *           that a test must catch; test/MUTANTS.md lists them
 *   PROBE("text")  counts that an interesting state was reached
 *   BUGGIFY(link_full)  true now and then in the simulator, never elsewhere:
 *           what may happen, but seldom does
 *   TUNED(snapshot_entries, 8192)  8192, or what MURDER_TUNE says:
 *           "snapshot_entries=50,sweep_ms=2000". For sizes and times so large
 *           that what lies behind them would not be seen in a test; what is
 *           correct with one value is correct with any
 */
#ifndef BASE_FAULT_H
#define BASE_FAULT_H

#include <stdbool.h>
#include <stdint.h>

#ifdef ENABLE_FAULTS

/* What the macros below call. */
void fault_crash_point(const char *name);
bool fault_mutant(const char *name);
void fault_probe(const char *text);

uint64_t fault_tuned(const char *name, uint64_t value);
bool fault_buggify(const char *name);

/* The simulator decides by seed what happens at the sites. */
struct fault_driver {
	/* At each CRASH_POINT; does not return if the process dies there. */
	void (*crash_point)(const char *name);
	bool (*buggify)(const char *name);
};

/* Borrowed; NULL: nobody does. */
void fault_set_driver(const struct fault_driver *driver);

/* Unit tests; NULL: none. Borrowed. */
void fault_set_tune(const char *text);

/*
 * True once: at the n-th allocation from now; 0 switches it off. The
 * environment variable MURDER_MEM_FAIL_AT sets n at start.
 */
bool fault_alloc_fails(void);
void fault_set_alloc_at(uint64_t n);

/* "name:count" or "name:count:stop", copied; NULL: none. Else panics. */
void fault_set_crash_at(const char *spec);

/* Unit tests switch a mutant on and off; NULL: none. Borrowed. */
void fault_set_mutant(const char *name);

/* How often the probe was hit since start. */
uint64_t fault_probe_hits(const char *text);

/* All that were hit; `text` lives as long as the program. */
typedef void fault_each_probe(void *arg, const char *text, uint64_t hits);
void fault_probes(fault_each_probe *each, void *arg);

#define CRASH_POINT(name) fault_crash_point(name)
#define MUTANT(name) fault_mutant(name)
#define PROBE(text) fault_probe(text)
#define TUNED(name, value) fault_tuned(#name, value)
#define TUNED_BY(text, value) fault_tuned(text, value)
#define BUGGIFY(name) fault_buggify(#name)
#define ALLOC_FAILS() fault_alloc_fails() /* base/mem.c only */

#else

#define CRASH_POINT(name) ((void)0)
#define MUTANT(name) false
#define PROBE(text) ((void)0)
#define TUNED(name, value) ((uint64_t)(value))
#define TUNED_BY(text, value) ((uint64_t)(value))
#define BUGGIFY(name) false
#define ALLOC_FAILS() false

/* Of unit tests: nothing is tuned. */
static inline void fault_set_tune(const char *text)
{
	(void)text;
}

#endif

#endif
