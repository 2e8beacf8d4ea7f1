/*
 * The optimal string alignment distance, computed in a full table.
 */
#include "cmd/edit_distance.h"

#include "base/compare.h"

static bool same(struct slice a, unsigned i, struct slice b, unsigned j)
{
	return slice_eq_nocase(slice_of(a.data + i, 1),
			       slice_of(b.data + j, 1));
}

unsigned edit_distance(struct slice typed, struct slice known)
{
	unsigned d[EDIT_DISTANCE_WORD_MAX + 1][EDIT_DISTANCE_WORD_MAX + 1];

	if (typed.len > EDIT_DISTANCE_WORD_MAX ||
	    known.len > EDIT_DISTANCE_WORD_MAX)
		return EDIT_DISTANCE_WORD_MAX;
	for (unsigned i = 0; i <= typed.len; i++) {
		for (unsigned j = 0; j <= known.len; j++) {
			if (i == 0 || j == 0) {
				d[i][j] = i + j;
				continue;
			}
			d[i][j] =
				min_u32(min_u32(d[i - 1][j], d[i][j - 1]) + 1,
					d[i - 1][j - 1] + !same(typed, i - 1,
								known, j - 1));
			if (i > 1 && j > 1 &&
			    same(typed, i - 1, known, j - 2) &&
			    same(typed, i - 2, known, j - 1))
				d[i][j] = min_u32(d[i][j], d[i - 2][j - 2] + 1);
		}
	}
	return d[typed.len][known.len];
}
