/*
 * How far a typed word is from a known one, for "did you mean".
 */
#ifndef CMD_EDIT_DISTANCE_H
#define CMD_EDIT_DISTANCE_H

#include "base/slice.h"

#define EDIT_DISTANCE_WORD_MAX 40 /* bytes */

/*
 * The number of insertions, deletions, changes and swaps of neighbours that
 * turn `typed` into `known`, ignoring ASCII case. If either is longer than
 * EDIT_DISTANCE_WORD_MAX, that is the result.
 */
unsigned edit_distance(struct slice typed, struct slice known);

#endif
