/*
 * Reads the header of a dovecot-uidlist, and the UIDs of its lines
 * (uidlist_extent.h). Dovecot appends lines without changing the header.
 */
#include "formats/uidlist_extent.h"

void uidlist_extent_read(struct slice text, struct uidlist_extent *extent_r)
{
	struct slice header = slice_cut(&text, '\n');
	uint64_t number;

	*extent_r = (struct uidlist_extent){ 0 };
	while (header.len > 0) {
		struct slice field = slice_cut(&header, ' ');

		if (field.len == 0 ||
		    !slice_to_u64(slice_from(field, 1), UINT32_MAX, &number))
			continue;
		if (field.data[0] == 'V')
			extent_r->uidvalidity = number;
		else if (field.data[0] == 'N')
			extent_r->used_below = number;
		else if (field.data[0] == UIDLIST_KEY_EXPORTED)
			extent_r->exported_below = number;
	}
	while (text.len > 0) {
		struct slice line = slice_cut(&text, '\n');

		if (slice_to_u64(slice_cut(&line, ' '), UINT32_MAX, &number) &&
		    number >= extent_r->used_below)
			extent_r->used_below = number + 1;
	}
}
