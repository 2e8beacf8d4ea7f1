/*
 * Ranges of PARTIAL.
 */
#include "imap/sort/partial.h"

#include "base/compare.h"
#include "imap/scan.h"

bool imap_scan_partial(struct imap_scan *scan, struct imap_partial *partial_r)
{
	uint64_t first;
	uint64_t last;
	bool from_end;

	if (partial_r->first > 0)
		return imap_scan_fail(scan, "PARTIAL is given twice");
	if (!imap_scan_sp(scan))
		return false;
	from_end = imap_scan_try(scan, '-');
	if (!imap_scan_number(scan, 1, UINT32_MAX, &first) ||
	    !imap_scan_octet(scan, ':', "Range expected") ||
	    (from_end && !imap_scan_octet(scan, '-', "\"-\" expected")) ||
	    !imap_scan_number(scan, 1, UINT32_MAX, &last))
		return false;
	partial_r->first = (uint32_t)(first < last ? first : last);
	partial_r->last = (uint32_t)(first < last ? last : first);
	partial_r->from_end = from_end;
	return true;
}

void imap_partial_format(const struct imap_partial *partial, struct buf *out)
{
	const char *sign = partial->from_end ? "-" : "";

	buf_printf(out, "%s%u:%s%u", sign, partial->first, sign, partial->last);
}

struct imap_window imap_partial_window(const struct imap_partial *partial,
				       size_t count)
{
	size_t near = min_size(partial->first - 1, count);
	size_t far = min_size(partial->last, count);

	if (partial->from_end)
		return (struct imap_window){ count - far, count - near };
	return (struct imap_window){ near, far };
}

void imap_partial_narrow(const struct imap_partial *partial,
			 struct uidset *numbers)
{
	size_t count = (size_t)uidset_size(numbers);
	struct imap_window window = imap_partial_window(partial, count);

	if (window.end < count)
		uidset_remove(numbers, uidset_nth(numbers, window.end),
			      UINT32_MAX);
	if (window.begin > 0)
		uidset_remove(numbers, 1,
			      uidset_nth(numbers, window.begin - 1));
}
