/*
 * Chooses the segments whose bodies are worth gathering by mailbox. Pure.
 *
 * A run is a stretch of one mailbox's bodies that lie side by side, and costs
 * one disk read. Gathering some segments leaves each mailbox one run for all of
 * them. Segments are chosen only if their mean run is short, and will have
 * BODY_RUN_GROWTH times as many bodies. That bounds how often a byte is copied,
 * and needs no record of earlier choices.
 */
#ifndef STORE_BODY_RUNS_H
#define STORE_BODY_RUNS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

#define BODY_RUN_ENOUGH ((uint64_t)256 * 1024) /* bytes */
#define BODY_RUN_GROWTH 4

struct body_runs;

struct body_runs *body_runs_new(void);
void body_runs_free(struct body_runs **runsp);

/* The bodies that follow are another mailbox's. */
void body_runs_next_mailbox(struct body_runs *runs);

/* Each body once, in the order that gathering will give them. */
void body_runs_add(struct body_runs *runs, uint64_t segment, uint64_t offset,
		   uint64_t size);

/* `bytes` are those of the bodies that were added for the segment. */
typedef bool body_runs_keep(void *arg, uint64_t segment, uint64_t bytes);

/* After the last body: takes candidates out of all later choices. */
void body_runs_filter(struct body_runs *runs, body_runs_keep *keep, void *arg);

struct body_runs_choice {
	struct buf segments; /* uint64_t, ascending; the caller frees it */
	uint64_t bytes;
	bool is_cut; /* a larger budget would have taken more */
};

struct body_runs_choice body_runs_choose(const struct body_runs *runs,
					 uint64_t budget);

#endif
