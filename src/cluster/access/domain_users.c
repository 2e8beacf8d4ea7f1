/*
 * Merges the lists that the index has for each spelling (domain_users.h).
 */
#include "cluster/access/domain_users.h"

#include "base/text/letter_case.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/xref.h"

/* Domains that are looked at for a user whose own is not separate. */
#define DOMAINS_TRIED_MAX 1000

static struct slice domain_of(struct slice user)
{
	struct slice domain;

	names_split_user(user, &user, &domain);
	return domain;
}

static void add_spelling(void *arg, struct slice domain)
{
	struct domain_users *walk = arg;
	struct slice name = xref_next_user(walk->txn, domain, walk->after);

	if (name.len > 0 && walk->count == ARRAY_LEN(walk->next))
		walk->walks_all = true;
	else if (name.len > 0)
		walk->next[walk->count++] = name;
}

static void add_list(void *walk, struct slice list)
{
	add_spelling(walk, slice_from(list, 1));
}

static void add_domain(struct domain_users *walk, struct slice domain)
{
	struct spelling_search search = { .table = DIRECTORY_TABLE_XREF,
					  .found = add_list,
					  .arg = walk };
	struct buf list = { 0 };

	buf_add_octet(&list, XREF_USERS);
	buf_add_slice(&list, domain);
	search.name = buf_slice(&list);
	if (!walk->walks_all &&
	    spelling_search(walk->txn, &search) == SPELLING_SEEKS_MAX)
		walk->walks_all = true;
	buf_fini(&list);
}

static void prepare(struct domain_users *walk, struct store_txn *txn,
		    struct slice after)
{
	walk->txn = txn;
	walk->after = after;
	walk->walks_all = !xref_has_users(txn);
	walk->count = 0;
}

static void start(struct domain_users *walk)
{
	if (walk->walks_all)
		directory_user_walk(&walk->all, walk->txn, walk->after);
}

void domain_users_begin(struct domain_users *walk, struct store_txn *txn,
			struct slice domain, struct slice after)
{
	prepare(walk, txn, after);
	walk->walks_all |= domain.len == 0;
	add_domain(walk, domain);
	start(walk);
}

/* A spelling's first user stands for all, as only domains decide. */
static void add_seen(struct domain_users *walk, const struct access *access)
{
	struct slice name = xref_next_user(walk->txn, SLICE_NONE, SLICE_NONE);

	if (name.len == 0)
		name = xref_next_domain(walk->txn, SLICE_NONE);
	for (unsigned tried = 1; name.len > 0 && !walk->walks_all; tried++) {
		walk->walks_all = tried == DOMAINS_TRIED_MAX;
		if (access_sees(access, name))
			add_spelling(walk, domain_of(name));
		name = xref_next_domain(walk->txn, domain_of(name));
	}
}

void domain_users_begin_seen(struct domain_users *walk,
			     const struct access *access, struct slice after)
{
	struct slice domain = access_confined_to(access);

	prepare(walk, access->txn, after);
	walk->walks_all |= !directory_has_domains(access->txn);
	if (domain.len == 0) {
		add_seen(walk, access);
	} else {
		add_domain(walk, domain);
		if (letter_case_eq(domain, access->default_domain))
			add_domain(walk, SLICE_NONE);
	}
	start(walk);
}

bool domain_users_next(struct domain_users *walk, struct slice *name_r)
{
	struct slice *first = walk->next;

	if (walk->walks_all)
		return directory_user_next_name(&walk->all, name_r);
	if (walk->count == 0)
		return false;
	for (size_t i = 1; i < walk->count; i++)
		if (slice_cmp(walk->next[i], *first) < 0)
			first = &walk->next[i];
	*name_r = *first;
	*first = xref_next_user(walk->txn, domain_of(*name_r), *name_r);
	if (first->len == 0)
		*first = walk->next[--walk->count];
	return true;
}

bool domain_users_at(struct domain_users *walk, struct slice name,
		     struct directory_user *user_r)
{
	return walk->walks_all ? directory_user_at(&walk->all, user_r)
			       : directory_user_find(walk->txn, name, user_r);
}

void domain_users_end(struct domain_users *walk)
{
	if (walk->walks_all)
		directory_walk_end(&walk->all);
}
