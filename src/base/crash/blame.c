/*
 * An id is the number of the process, and below it that of the thread.
 */
#include "base/crash/blame.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#define LINE_START "\nended\t%" PRIu32 "\t"

/* tidy: allow globals: crashes belong to the process */
static struct {
	uint32_t process;
	struct slice lines;
	_Atomic uint32_t threads;
} blame;

/* tidy: allow globals: a signal handler has no argument of ours */
static _Thread_local uint32_t own_number;

void blame_init(uint32_t process, struct slice lines)
{
	blame.process = process | 1;
	blame.lines = lines;
}

uint64_t blame_thread(void)
{
	if (blame.process == 0)
		return 0;
	if (own_number == 0)
		own_number = atomic_fetch_add(&blame.threads, 1) + 1;
	return (uint64_t)blame.process << 32 | own_number;
}

size_t blame_write_line(char out[BLAME_LINE_MAX])
{
	return (size_t)snprintf(out, BLAME_LINE_MAX,
				LINE_START "%" PRIu32 "\t\n", blame.process,
				(uint32_t)blame_thread());
}

bool blame_was_bystander(uint64_t thread)
{
	char start[BLAME_LINE_MAX];
	size_t len = (size_t)snprintf(start, sizeof(start), LINE_START,
				      (uint32_t)(thread >> 32));
	const uint8_t *found = NULL;
	struct slice rest;
	uint64_t culprit;

	if (blame.lines.len > 0)
		found = memmem(blame.lines.data, blame.lines.len, start, len);
	if (!found)
		return false;
	rest = slice_from(blame.lines,
			  (size_t)(found - blame.lines.data) + len);
	/* A torn line lacks its end. */
	return slice_to_u64(slice_cut(&rest, '\t'), UINT32_MAX, &culprit) &&
	       rest.len > 0 && culprit != (uint32_t)thread;
}
