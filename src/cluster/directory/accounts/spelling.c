/*
 * A depth-first search over the forms of a name's letters, pruned by the keys
 * of a table. A failure of the transaction ends it; the transaction keeps the
 * error.
 */
#include "cluster/directory/accounts/spelling.h"

#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "store/tables/journal.h"

struct searching {
	const struct spelling_search *search;
	struct store_cursor cursor;
	struct buf prefix;
	unsigned seeks;
};

static bool prefix_exists(struct searching *s)
{
	struct slice prefix = buf_slice(&s->prefix);

	if (store_cursor_in(&s->cursor, prefix))
		return true;
	if (prefix.len > STORE_KEY_MAX || s->seeks == SPELLING_SEEKS_MAX)
		return false;
	s->seeks++;
	return store_cursor_seek(&s->cursor, prefix) &&
	       store_cursor_in(&s->cursor, prefix);
}

/* The depth of the recursion is bounded by STORE_KEY_MAX. */
static void extend(struct searching *s, struct slice rest)
{
	const struct spelling_search *search = s->search;
	uint32_t cases[LETTER_CASES_MAX];
	size_t start = s->prefix.len;
	unsigned count = 1;
	size_t len;

	if (rest.len == 0) {
		buf_add_octet(&s->prefix, search->end);
		if (prefix_exists(s))
			search->found(
				search->arg,
				slice_first(buf_slice(&s->prefix), start));
		return;
	}
	len = utf8_decode(rest, &cases[0]);
	if (len == 0 || cases[0] == search->end)
		return;
	if (len == 1 || !search->ascii_only)
		count = letter_cases(cases[0], cases);
	for (unsigned i = 0; i < count; i++) {
		s->prefix.len = start;
		utf8_add(cases[i], &s->prefix);
		if (prefix_exists(s))
			extend(s, slice_from(rest, len));
	}
}

unsigned spelling_search(struct store_txn *txn,
			 const struct spelling_search *search)
{
	struct searching s = { .search = search };

	store_cursor_init(&s.cursor, txn, search->table);
	store_trace_instead(&s.cursor,
			    &(struct store_range){ .table = search->table,
						   .prefix = search->name,
						   .any_case = true });
	extend(&s, search->name);
	store_cursor_fini(&s.cursor);
	buf_fini(&s.prefix);
	return s.seeks;
}
