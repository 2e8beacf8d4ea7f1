/*
 * Sequences of an MH folder (mh.h).
 */
#include "formats/mh.h"

/* 0: the sequence is no flag. */
static unsigned flag_of(struct slice name)
{
	if (slice_eq(name, SLICE_LIT("unseen")))
		return FORMAT_SEEN;
	if (slice_eq(name, SLICE_LIT("replied")))
		return FORMAT_ANSWERED;
	return slice_eq(name, SLICE_LIT("flagged")) ? FORMAT_FLAGGED : 0;
}

void mh_sequences(struct slice text, mh_range_visit *visit, void *arg)
{
	unsigned flag = 0;

	while (text.len > 0) {
		struct slice line = slice_cut(&text, '\n');

		/* A line that begins with a blank continues the sequence. */
		if (line.len > 0 && line.data[0] != ' ' && line.data[0] != '\t')
			flag = flag_of(slice_cut(&line, ':'));
		while (flag && line.len > 0) {
			struct slice to = slice_trim(slice_cut(&line, ' '));
			struct slice from = slice_cut(&to, '-');
			uint64_t first;
			uint64_t last;

			if (slice_to_u64(from, UINT32_MAX, &first) &&
			    slice_to_u64(to.len ? to : from, UINT32_MAX,
					 &last) &&
			    first <= last)
				visit(arg, (uint32_t)first, (uint32_t)last,
				      flag);
		}
	}
}
