/*
 * Resolves typed names against the tables of users and mailboxes. A failure of
 * the transaction looks like an absent user; the transaction keeps the error.
 */
#include "cluster/directory/accounts/user_lookup.h"

#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/spelling.h"

static struct slice local_part(struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return local;
}

static struct slice without_default(struct slice name,
				    struct slice default_domain)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	if (domain.len > 0 && letter_case_eq(domain, default_domain) &&
	    slice_find(local, '@') == local.len)
		return local;
	return name;
}

bool user_names_are_alike(struct slice a, struct slice b,
			  struct slice default_domain)
{
	return letter_case_eq(without_default(a, default_domain),
			      without_default(b, default_domain));
}

void user_name_add_key(struct slice name, struct slice default_domain,
		       struct buf *out)
{
	letter_case_fold(without_default(name, default_domain), out);
}

bool user_name_add_other_form(struct slice name, struct slice default_domain,
			      struct buf *out)
{
	struct slice bare = without_default(name, default_domain);

	if (default_domain.len == 0 || slice_find(bare, '@') < bare.len)
		return false;
	buf_add_slice(out, bare);
	if (bare.len == name.len) {
		buf_add_octet(out, '@');
		buf_add_slice(out, default_domain);
	}
	return true;
}

/* ---- users ---- */

/* As directory_user_find, but the name in `user_r` is the transaction's. */
static bool find_stored(struct store_txn *txn, struct slice name,
			struct directory_user *user_r)
{
	struct store_cursor cursor;
	struct store_key key;
	bool found;

	if (name.len > NAMES_USER_MAX || slice_find(name, '\0') < name.len)
		return false;
	key = directory_name_key(name);
	store_cursor_init(&cursor, txn, DIRECTORY_TABLE_USER);
	store_cursor_bound(&cursor, store_key_slice(&key));
	found = store_cursor_seek(&cursor, store_key_slice(&key)) &&
		slice_eq(cursor.key, store_key_slice(&key)) &&
		directory_user_of_row(txn, &cursor, user_r);
	store_cursor_fini(&cursor);
	return found;
}

struct choice {
	struct store_txn *txn;
	struct slice typed;
	struct directory_user best; /* id 0: none yet */
	unsigned rank;
};

static void consider(void *arg, struct slice spelling)
{
	struct choice *choice = arg;
	struct slice local = local_part(spelling);
	struct directory_user user;
	unsigned rank = letter_case_is_lower(spelling) ? 1 : 0;

	if (letter_case_is_lower(local))
		rank += 2;
	if (slice_eq(local, local_part(choice->typed)))
		rank += 4;
	if (slice_eq(spelling, choice->typed) ||
	    !find_stored(choice->txn, spelling, &user))
		return;
	if (choice->best.id == 0 || rank > choice->rank ||
	    (rank == choice->rank && user.id < choice->best.id)) {
		choice->best = user;
		choice->rank = rank;
	}
}

bool directory_user_find_twin(struct store_txn *txn, struct slice stored,
			      struct directory_user *twin_r)
{
	struct choice choice = { .txn = txn, .typed = stored };
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_USER,
		.name = stored,
		.found = consider,
		.arg = &choice,
	};

	(void)spelling_search(txn, &search);
	*twin_r = choice.best;
	return choice.best.id != 0;
}

static bool find_in_any_case(struct store_txn *txn, struct slice name,
			     struct directory_user *user_r)
{
	return find_stored(txn, name, user_r) ||
	       directory_user_find_twin(txn, name, user_r);
}

bool directory_user_resolve(struct store_txn *txn, struct slice typed,
			    struct slice default_domain,
			    struct directory_user *user_r)
{
	struct buf name = { 0 };
	struct buf other = { 0 };
	bool found;

	if (find_stored(txn, typed, user_r))
		return true;
	/* Stored names went through SASLprep, which leaves them in NFKC. */
	found = typed.len <= STORE_KEY_MAX &&
		unicode_nfkc(typed, &name) == ERR_NONE &&
		(find_in_any_case(txn, buf_slice(&name), user_r) ||
		 (user_name_add_other_form(buf_slice(&name), default_domain,
					   &other) &&
		  find_in_any_case(txn, buf_slice(&other), user_r)));
	buf_fini(&name);
	buf_fini(&other);
	return found;
}

static void note_twin(void *arg, struct slice spelling unused_arg)
{
	*(bool *)arg = true;
}

bool directory_user_has_twin(struct store_txn *txn, struct slice name)
{
	bool found = false;
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_USER,
		.name = name,
		.ascii_only = true,
		.found = note_twin,
		.arg = &found,
	};

	(void)spelling_search(txn, &search);
	return found;
}

/* ---- mailboxes ---- */

struct tree_search {
	struct store_txn *txn;
	struct slice local; /* the name without its domain */
	struct buf found;   /* the whole name; empty: none yet */
};

static void try_domain(void *arg, struct slice domain)
{
	struct tree_search *search = arg;
	struct directory_mailbox first;

	if (search->found.len > 0)
		return;
	buf_add_slice(&search->found, domain);
	if (domain.len > 0)
		buf_add_octet(&search->found, '!');
	buf_add_slice(&search->found, search->local);
	if (search->found.len > NAMES_MAILBOX_MAX ||
	    !directory_tree_first(search->txn, buf_slice(&search->found),
				  &first))
		buf_clear(&search->found);
}

/* Leaves `out` empty if no spelling of the domain has the tree. */
static void resolve_shared(struct store_txn *txn, struct slice name,
			   struct slice default_domain, struct buf *out)
{
	struct tree_search tree = { .txn = txn, .local = names_local(name) };
	struct slice domain = names_domain(name);
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = domain.len > 0 ? domain : default_domain,
		.end = '!',
		.found = try_domain,
		.arg = &tree,
	};

	try_domain(&tree, domain);
	if (tree.found.len == 0 && search.name.len > 0)
		(void)spelling_search(txn, &search);
	if (domain.len > 0 && letter_case_eq(domain, default_domain))
		try_domain(&tree, SLICE_NONE);
	*out = tree.found;
}

void directory_mailbox_resolve(struct store_txn *txn,
			       struct slice default_domain, struct buf *name)
{
	struct slice typed = buf_slice(name);
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct buf owner = { 0 };
	struct buf stored = { 0 };

	if (directory_mailbox_find(txn, typed, &mailbox))
		return;
	if (!names_add_owner(typed, &owner)) {
		resolve_shared(txn, typed, default_domain, &stored);
	} else if (directory_user_resolve(txn, buf_slice(&owner),
					  default_domain, &user)) {
		names_add_inbox(user.name, &stored);
		buf_add_slice(&stored,
			      slice_from(typed, names_root(typed).len));
	}
	if (stored.len > 0) {
		buf_clear(name);
		buf_add_slice(name, buf_slice(&stored));
	}
	buf_fini(&owner);
	buf_fini(&stored);
}
