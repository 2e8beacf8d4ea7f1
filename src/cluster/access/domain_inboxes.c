/*
 * The INBOXes of one domain (domain_inboxes.h).
 */
#include "cluster/access/domain_inboxes.h"

#include "base/text/letter_case.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/accounts/spelling.h"

/* Each spelling of the domain has its own range of names. */
struct range_search {
	struct slice after;
	struct buf prefix; /* of the first range with names after that */
};

static void offer_range(void *arg, struct slice domain)
{
	struct range_search *range = arg;
	struct buf prefix = { 0 };

	buf_add_slice(&prefix, domain);
	buf_add_str(&prefix, domain.len > 0 ? "!user." : "user.");
	if (slice_cmp(buf_slice(&prefix),
		      slice_first(range->after, prefix.len)) >= 0 &&
	    (range->prefix.len == 0 ||
	     slice_cmp(buf_slice(&prefix), buf_slice(&range->prefix)) < 0)) {
		buf_set(&range->prefix, buf_slice(&prefix));
	}
	buf_fini(&prefix);
}

static bool find_range(struct store_txn *txn,
		       const struct domain_inboxes *search,
		       struct range_search *range)
{
	const struct spelling_search spellings = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = search->domain,
		.end = '!',
		.found = offer_range,
		.arg = range,
	};

	if (search->domain.len > 0)
		(void)spelling_search(txn, &spellings);
	if (letter_case_eq(search->domain, search->default_domain))
		offer_range(range, SLICE_NONE);
	return range->prefix.len > 0;
}

/* Empty: the range has no more. */
static struct slice next_name(struct store_txn *txn, struct slice prefix,
			      struct slice after)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool found;

	directory_mailbox_walk(&walk, txn, prefix, after);
	found = directory_subtree_next(&walk, &mailbox);
	directory_walk_end(&walk);
	return found ? mailbox.name : SLICE_NONE;
}

size_t domain_inboxes_find(struct store_txn *txn,
			   const struct domain_inboxes *search,
			   struct slice *names_r)
{
	struct range_search range = { 0 };
	struct buf after = { 0 };
	size_t count = 0;

	buf_add_slice(&after, search->after);
	while (count < search->max) {
		struct slice name;

		range.after = buf_slice(&after);
		if (range.prefix.len == 0 && !find_range(txn, search, &range))
			break;
		name = next_name(txn, buf_slice(&range.prefix), range.after);
		buf_clear(&after);
		/* "x/" is the first name after all that begin with "x.". */
		if (name.len == 0) {
			buf_add(&after, range.prefix.data,
				range.prefix.len - 1);
			buf_add_octet(&after, '/');
			buf_clear(&range.prefix);
		} else if (names_is_root(name)) {
			names_r[count++] = name;
			buf_add_slice(&after, name);
		} else {
			buf_add_slice(&after, names_root(name));
			buf_add_octet(&after, '/');
		}
	}
	buf_fini(&after);
	buf_fini(&range.prefix);
	return count;
}
