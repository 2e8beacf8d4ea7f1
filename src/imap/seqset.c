/*
 * Sequence sets: reading, resolving against a view, writing.
 *
 * The happy path is one range or a few, read in one pass into the arena. "*"
 * is kept as 0. Sequence numbers are resolved by the UIDs at the ends of each
 * range; a number above the count is the only failure.
 */
#include "imap/seqset.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/panic.h"

/* A number from 1 to 2^32-1, or "*". */
static bool take_number(struct slice *text, uint32_t *number_r)
{
	uint64_t number = 0;
	size_t len = 0;

	if (slice_cut_start(text, '*')) {
		*number_r = IMAP_SEQ_STAR;
		return true;
	}
	while (len < text->len && number <= UINT32_MAX) {
		unsigned digit = (unsigned)text->data[len] - '0';

		if (digit > 9)
			break;
		number = number * 10 + digit;
		len++;
	}
	if (number == 0 || number > UINT32_MAX)
		return false;
	*number_r = (uint32_t)number;
	*text = slice_from(*text, len);
	return true;
}

static bool take_range(struct slice *text, struct imap_seq_range *range_r)
{
	if (!take_number(text, &range_r->first))
		return false;
	range_r->last = range_r->first;
	return !slice_cut_start(text, ':') || take_number(text, &range_r->last);
}

/* One more than there are commas: exact for a set, a bound for other text. */
static size_t count_ranges(struct slice text)
{
	size_t count = 1;

	for (size_t i = 0; i < text.len; i++) {
		uint8_t octet = text.data[i];

		if (octet == ',')
			count++;
		else if (octet != '*' && octet != ':' &&
			 (octet < '0' || octet > '9'))
			break;
	}
	return count;
}

enum err imap_seqset_parse(struct slice *text, struct arena *arena,
			   struct imap_seqset *set_r)
{
	struct imap_seq_range *ranges;
	size_t count;

	*set_r = (struct imap_seqset){ NULL, 0, false };
	if (slice_cut_start(text, '$')) {
		set_r->saved = true;
		return ERR_NONE;
	}
	count = count_ranges(*text);
	if (count > IMAP_SEQSET_MAX)
		return ERR_LIMIT;
	ranges = (struct imap_seq_range *)arena_alloc(arena,
						      count * sizeof(*ranges));
	set_r->ranges = ranges;
	do {
		MUST(set_r->count < count);
		if (!take_range(text, &ranges[set_r->count]))
			return ERR_SYNTAX;
		set_r->count++;
	} while (slice_cut_start(text, ','));
	return ERR_NONE;
}

bool imap_seqset_is_plain(const struct imap_seqset *set)
{
	for (size_t i = 0; i < set->count; i++)
		if (set->ranges[i].first == IMAP_SEQ_STAR ||
		    set->ranges[i].last == IMAP_SEQ_STAR)
			return false;
	return !set->saved;
}

/* The range with its symbols replaced, lower end first. */
static struct uid_range concrete(struct imap_seq_range range, uint32_t star)
{
	uint32_t a = range.first == IMAP_SEQ_STAR ? star : range.first;
	uint32_t b = range.last == IMAP_SEQ_STAR ? star : range.last;

	return a <= b ? (struct uid_range){ a, b } : (struct uid_range){ b, a };
}

/* Sorted first: adding ranges in falling order takes quadratic time. */
void imap_seqset_numbers(const struct imap_seqset *set, uint32_t star,
			 struct uidset *out)
{
	struct uid_range *ranges;

	MUST(!set->saved);
	MUST(star > 0);
	if (set->count == 0)
		return;
	ranges = mem_zalloc(set->count, sizeof(*ranges));
	for (size_t i = 0; i < set->count; i++)
		ranges[i] = concrete(set->ranges[i], star);
	qsort(ranges, set->count, sizeof(*ranges), uid_range_compare);
	for (size_t i = 0; i < set->count; i++)
		uidset_add(out, ranges[i].first, ranges[i].last);
	mem_free(ranges);
}

/* Adds what of `named` is in the view. */
static void add_known(const struct uidset *view, const struct uidset *named,
		      struct uidset *uids)
{
	struct uidset known = { 0 };

	if (named == NULL)
		return;
	uidset_copy(&known, named);
	uidset_intersect(&known, view);
	uidset_add_set(uids, &known);
	uidset_fini(&known);
}

static uint64_t range_size(struct uid_range range)
{
	return (uint64_t)range.last - range.first + 1;
}

enum err imap_seqset_resolve_seqs(const struct imap_seqset *set,
				  const struct imap_view *view,
				  const struct uidset *saved,
				  struct uidset *uids)
{
	struct uidset seqs = { 0 };
	struct uidset named = { 0 };

	if (set->saved) {
		add_known(&view->uids, saved, uids);
		return ERR_NONE;
	}
	for (size_t i = 0; i < set->count; i++) {
		struct uid_range range = concrete(set->ranges[i], view->count);

		if (range.first == 0 || range.last > view->count)
			return ERR_SYNTAX;
	}
	if (view->count > 0)
		imap_seqset_numbers(set, view->count, &seqs);
	for (size_t i = 0; i < seqs.count; i++)
		uidset_add(&named, imap_view_uid(view, seqs.ranges[i].first),
			   imap_view_uid(view, seqs.ranges[i].last));
	add_known(&view->uids, &named, uids);
	uidset_fini(&named);
	uidset_fini(&seqs);
	return ERR_NONE;
}

void imap_seqset_resolve_uids(const struct imap_seqset *set,
			      const struct uidset *view,
			      const struct uidset *saved, struct uidset *uids)
{
	struct uidset named = { 0 };

	if (set->saved) {
		add_known(view, saved, uids);
		return;
	}
	if (view->count == 0)
		return;
	imap_seqset_numbers(set, view->ranges[view->count - 1].last, &named);
	add_known(view, &named, uids);
	uidset_fini(&named);
}

void imap_seqs_of_uids(const struct uidset *uids, const struct uidset *view,
		       struct uidset *seqs)
{
	struct uidset known = { 0 };
	uint64_t before = 0; /* UIDs of the view below range `at` */
	size_t at = 0;

	uidset_copy(&known, uids);
	uidset_intersect(&known, view);
	for (size_t i = 0; i < known.count; i++) {
		struct uid_range range = known.ranges[i];
		uint32_t seq;

		while (view->ranges[at].last < range.first)
			before += range_size(view->ranges[at++]);
		seq = (uint32_t)(before + range.first - view->ranges[at].first +
				 1);
		uidset_add(seqs, seq, seq + range.last - range.first);
	}
	uidset_fini(&known);
}

static void format_number(uint32_t number, struct buf *out)
{
	if (number == IMAP_SEQ_STAR)
		buf_add_octet(out, '*');
	else
		buf_add_u64(out, number);
}

void imap_seqset_format(const struct imap_seqset *set, struct buf *out)
{
	if (set->saved)
		buf_add_octet(out, '$');
	for (size_t i = 0; i < set->count; i++) {
		if (i > 0)
			buf_add_octet(out, ',');
		format_number(set->ranges[i].first, out);
		if (set->ranges[i].last == set->ranges[i].first)
			continue;
		buf_add_octet(out, ':');
		format_number(set->ranges[i].last, out);
	}
}
