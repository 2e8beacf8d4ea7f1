/*
 * Bits that change on a disk, long after they were written.
 */
#ifndef TEST_SIM_ROT_H
#define TEST_SIM_ROT_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Changes some bits of one file in the folder, not of that whose name is the
 * last in order; `chance` says which. False: there is nothing to change.
 *
 * `is_log`: the files are a WAL's, of which only that is changed which a later
 * record calls durable. Damage behind it looks like a write that had no end,
 * and no reader can tell the two apart.
 */
bool rot_folder(const char *path, bool is_log, uint64_t chance);

#endif
