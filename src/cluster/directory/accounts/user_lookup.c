/*
 * Resolves typed names against the tables of users and mailboxes. A failure of
 * the transaction looks like an absent user; the transaction keeps the error.
 */
#include "cluster/directory/accounts/user_lookup.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/spelling.h"

static struct slice local_part(struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return local;
}

static struct slice domain_part(struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	return domain;
}

static struct slice without_default(struct slice name,
				    struct slice default_domain)
{
	struct slice domain = domain_part(name);

	if (domain.len > 0 && idn_eq(domain, default_domain) &&
	    !slice_has(local_part(name), '@'))
		return local_part(name);
	return name;
}

bool user_names_are_alike(struct slice a, struct slice b,
			  struct slice default_domain)
{
	a = without_default(a, default_domain);
	b = without_default(b, default_domain);
	return slice_has(a, '@') == slice_has(b, '@') &&
	       letter_case_eq(local_part(a), local_part(b)) &&
	       idn_eq(domain_part(a), domain_part(b));
}

void user_name_add_key(struct slice name, struct slice default_domain,
		       struct buf *out)
{
	struct slice domain;

	name = without_default(name, default_domain);
	domain = domain_part(name);
	letter_case_fold(slice_first(name, name.len - domain.len), out);
	idn_add_key(domain, out);
}

bool user_names_differ_in_form(struct slice a, struct slice b,
			       struct slice default_domain)
{
	return !letter_case_eq(
		slice_has(a, '@') ? domain_part(a) : default_domain,
		slice_has(b, '@') ? domain_part(b) : default_domain);
}

/* Each is followed by a 0 byte. */
static void add_form(struct user_name_forms *forms, struct buf *text,
		     struct slice local, struct slice domain)
{
	size_t start = text->len;

	buf_add_slice(text, local);
	if (domain.len > 0)
		buf_add_octet(text, '@');
	buf_add_slice(text, domain);
	forms->at[forms->count++].len = text->len - start;
	buf_add_octet(text, 0);
}

struct user_name_forms user_name_forms(struct slice name,
				       struct slice default_domain,
				       struct buf *text)
{
	struct user_name_forms forms = { .at = { name }, .count = 1 };
	struct slice domain =
		slice_has(name, '@') ? domain_part(name) : default_domain;
	struct slice local = local_part(name);
	bool lacks_bare = slice_has(name, '@') && !slice_has(local, '@');
	struct idn_forms domains;
	size_t start = 0;

	buf_clear(text);
	if (domain.len == 0)
		return forms;
	idn_forms_init(&domains, domain);
	for (size_t i = 0; i < domains.count; i++) {
		if (i > 0 || !slice_has(name, '@'))
			add_form(&forms, text, local, domains.at[i]);
		if (lacks_bare &&
		    letter_case_eq(domains.at[i], default_domain)) {
			add_form(&forms, text, local, SLICE_NONE);
			lacks_bare = false;
		}
	}
	idn_forms_fini(&domains);
	for (size_t i = 1; i < forms.count; i++) {
		forms.at[i] = slice_of(text->data + start, forms.at[i].len);
		start += forms.at[i].len + 1;
	}
	return forms;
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
	struct user_name_forms forms = { .count = 0 };
	struct buf name = { 0 };
	struct buf other = { 0 };
	bool found = false;

	if (find_stored(txn, typed, user_r))
		return true;
	/* Stored names went through SASLprep, which leaves them in NFKC. */
	if (typed.len <= STORE_KEY_MAX && !unicode_nfkc(typed, &name))
		forms = user_name_forms(buf_slice(&name), default_domain,
					&other);
	for (size_t i = 0; !found && i < forms.count; i++)
		found = find_in_any_case(txn, forms.at[i], user_r);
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
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct buf owner = { 0 };
	struct buf stored = { 0 };
	struct slice typed;
	bool is_personal;

	if (directory_mailbox_find(txn, buf_slice(name), &mailbox))
		return;
	is_personal = names_add_owner(buf_slice(name), &owner);
	domain_respell_mailbox(txn, default_domain, name);
	typed = buf_slice(name);
	if (!is_personal) {
		resolve_shared(txn, typed, default_domain, &stored);
	} else if (directory_user_resolve(txn, buf_slice(&owner),
					  default_domain, &user)) {
		names_add_inbox(user.name, &stored);
		buf_add_slice(&stored,
			      slice_from(typed, names_root(typed).len));
	}
	if (stored.len > 0) {
		buf_set(name, buf_slice(&stored));
	}
	buf_fini(&owner);
	buf_fini(&stored);
}
