/*
 * Lists the roots of a domain, in all its spellings (domain_roots.h).
 */
#include "cluster/access/domain_roots.h"

#include <stdlib.h>

#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/spelling.h"

struct search {
	struct store_txn *txn;
	struct buf *roots;
};

static bool find_after(struct store_txn *txn, struct slice prefix,
		       struct slice after, struct directory_mailbox *mailbox_r)
{
	struct directory_walk walk;
	bool found;

	directory_mailbox_walk(&walk, txn, prefix, after);
	found = directory_mailbox_next(&walk, mailbox_r);
	directory_walk_end(&walk);
	return found;
}

/*
 * It reads the top of each tree and its first folder, as a shared tree may lack
 * the top. Other names can sort between the two.
 */
static void add_roots(void *arg, struct slice domain)
{
	const struct search *search = arg;
	struct directory_mailbox mailbox;
	struct buf prefix = { 0 };
	struct buf after = { 0 };

	if (domain.len > 0)
		buf_printf(&prefix, "%.*s!", SLICE_FMT(domain));
	while (find_after(search->txn, buf_slice(&prefix), buf_slice(&after),
			  &mailbox)) {
		const struct domain_root root = { mailbox.root, mailbox.group };
		struct slice its_domain = names_domain(mailbox.name);

		buf_clear(&after);
		if (mailbox.group == 0) {
			buf_add_slice(&after, mailbox.name);
		} else if (its_domain.len != domain.len) {
			buf_printf(&after, "%.*s!\xff", SLICE_FMT(its_domain));
		} else {
			buf_add(search->roots, &root, sizeof(root));
			buf_add_slice(&after, names_root(mailbox.name));
			if (!names_is_root(mailbox.name))
				buf_add_str(&after, ".\xff");
		}
	}
	buf_fini(&prefix);
	buf_fini(&after);
}

static int by_group(const void *a, const void *b)
{
	const struct domain_root *left = a;
	const struct domain_root *right = b;

	if (left->group != right->group)
		return left->group < right->group ? -1 : 1;
	return (left->id > right->id) - (left->id < right->id);
}

static void sort_unique(struct buf *roots)
{
	struct domain_root *all;
	size_t count = 0;

	if (roots->len == 0)
		return;
	all = (void *)roots->data;
	qsort(all, roots->len / sizeof(*all), sizeof(*all), by_group);
	for (size_t i = 0; i < roots->len / sizeof(*all); i++)
		if (count == 0 || by_group(&all[i], &all[count - 1]) != 0)
			all[count++] = all[i];
	roots->len = count * sizeof(*all);
}

void domain_roots_list(struct store_txn *txn, struct slice domain,
		       bool is_default, struct buf *roots)
{
	struct search search = { txn, roots };
	const struct spelling_search spellings = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = domain,
		.end = '!',
		.found = add_roots,
		.arg = &search,
	};

	(void)spelling_search(txn, &spellings);
	if (is_default)
		add_roots(&search, SLICE_NONE);
	sort_unique(roots);
}

static void add_root(void *roots, uint64_t id, uint32_t group)
{
	const struct domain_root root = { id, group };

	if (group != 0)
		buf_add(roots, &root, sizeof(root));
}

void domain_roots_add_deleted(struct store_txn *txn, struct slice domain,
			      bool is_default, struct buf *roots)
{
	domain_remains_each_root(txn, domain, add_root, roots);
	if (is_default)
		domain_remains_each_root(txn, SLICE_NONE, add_root, roots);
	sort_unique(roots);
}
