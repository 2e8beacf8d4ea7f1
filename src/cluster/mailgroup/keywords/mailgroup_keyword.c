/*
 * Keyword names of a mailbox: each has a number, a message has bits.
 *
 * The table is read into memory when first needed, and written back once. It
 * counts the messages of each name, so that a number may be given away when
 * all are taken and nobody has it. Only if there is none does a name get
 * rows of its own (more_keywords.h). Failures: all are in use (ERR_LIMIT),
 * before anything is written.
 */
#include <inttypes.h>

#include "base/compare.h"
#include "base/feature/feature.h"
#include "base/log.h"
#include "base/text/ascii.h"
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "raft/apply/meta.h"

/* ---- keywords with rows of their own ---- */

struct met {
	struct tree_node by_number;
	struct tree_node by_name;
	struct more_keyword keyword; /* its name is in the arena */
};

static int compare_names(const void *left, const void *right)
{
	struct slice a = *(const struct slice *)left;
	struct slice b = *(const struct slice *)right;

	for (size_t i = 0; i < a.len && i < b.len; i++)
		if (ascii_lower(a.data[i]) != ascii_lower(b.data[i]))
			return ascii_lower(a.data[i]) - ascii_lower(b.data[i]);
	return compare_numbers(a.len, b.len);
}

static struct met *meet(struct mailgroup_apply *a,
			struct mailgroup_names *names,
			struct more_keyword keyword)
{
	struct met *met = ARENA_NEW(a->arena, struct met);

	met->keyword = keyword;
	met->keyword.name = arena_slice(a->arena, keyword.name);
	row_want(a->txn, !tree_insert(&names->met, &met->by_number));
	return met;
}

static bool find_more(const struct mailgroup_names *names, struct slice name,
		      unsigned *n_r)
{
	struct tree_node *added = tree_find(&names->added, &name);

	if (!added)
		return more_keyword_find(names->table.txn, names->table.mailbox,
					 name, n_r);
	*n_r = TREE_ENTRY(added, struct met, by_name)->keyword.number;
	return true;
}

static bool has_more_keywords(const struct mailgroup_apply *a)
{
	return level_has(meta_feature_level(a->txn), FEATURE_MORE_KEYWORDS);
}

/* Gives the name the lowest free number. */
static bool add_more(struct mailgroup_apply *a, struct mailgroup_names *names,
		     struct slice name, unsigned *n_r)
{
	size_t at = 0;
	unsigned bit;
	struct met *met;

	if (!names->used) {
		if (!has_more_keywords(a))
			return false;
		names->used = ARENA_NEW(a->arena, struct more_keywords_used);
		(void)more_keywords_used(a->txn, names->table.mailbox,
					 names->used);
	}
	while (at < sizeof(names->used->bits) && names->used->bits[at] == 0xff)
		at++;
	if (at == sizeof(names->used->bits))
		return false;
	bit = (unsigned)__builtin_ctz(~(unsigned)names->used->bits[at]);
	names->used->bits[at] |= (uint8_t)(1u << bit);
	*n_r = MAILGROUP_KEYWORDS_MAX + 8 * (unsigned)at + bit;
	met = meet(a, names, (struct more_keyword){ *n_r, name, 0 });
	(void)tree_insert(&names->added, &met->by_name);
	return true;
}

static uint32_t *messages_of_more(struct mailgroup_apply *a,
				  struct mailgroup_names *names, unsigned n)
{
	struct tree_node *node = tree_find(&names->met, &n);
	struct more_keyword keyword;

	if (node)
		return &TREE_ENTRY(node, struct met, by_number)
				->keyword.messages;
	if (!more_keyword_get(a->txn, names->table.mailbox, n, &keyword))
		return NULL;
	return &meet(a, names, keyword)->keyword.messages;
}

/* ---- all keywords ---- */

void mailgroup_names_load(struct mailgroup_apply *a,
			  struct mailgroup_names *names, uint64_t mailbox)
{
	struct mailgroup_keywords *table = &names->table;

	if (names->loaded)
		return;
	mailgroup_keywords_get(a->txn, mailbox, table);
	for (unsigned i = 0; i < table->count; i++)
		table->names[i] = arena_slice(a->arena, table->names[i]);
	memset(names->taken, 0, sizeof(names->taken));
	tree_init(&names->met, compare_u32,
		  TREE_KEY(struct met, by_number, keyword.number));
	tree_init(&names->added, compare_names,
		  TREE_KEY(struct met, by_name, keyword.name));
	names->used = NULL;
	names->left_out = SLICE_NONE;
	names->loaded = true;
}

/* IMAP keywords compare without regard to case (RFC 9051 section 2.3.2). */
static bool find(const struct mailgroup_names *names, struct slice name,
		 unsigned *n_r)
{
	for (unsigned i = 0; i < names->table.count; i++) {
		if (!slice_eq_nocase(names->table.names[i], name))
			continue;
		*n_r = i;
		return true;
	}
	return names->table.count == MAILGROUP_KEYWORDS_MAX &&
	       find_more(names, name, n_r);
}

/* The lowest number that was never used, else one that no message has. */
static bool find_free(const struct mailgroup_names *names, unsigned *n_r)
{
	if (names->table.count < MAILGROUP_KEYWORDS_MAX) {
		*n_r = names->table.count;
		return true;
	}
	for (unsigned i = 0; i < MAILGROUP_KEYWORDS_MAX; i++) {
		if (names->table.messages[i] > 0 ||
		    (names->taken[i / 64] >> (i % 64) & 1) != 0)
			continue;
		*n_r = i;
		return true;
	}
	return false;
}

static bool add(struct mailgroup_apply *a, struct mailgroup_names *names,
		struct slice name, unsigned *n_r)
{
	struct mailgroup_keywords *table = &names->table;

	if (!find_free(names, n_r))
		return add_more(a, names, name, n_r);
	table->names[*n_r] = arena_slice(a->arena, name);
	table->messages[*n_r] = 0;
	if (*n_r == table->count)
		table->count++;
	names->dirty = true;
	return true;
}

/* False: some of them have got no number. */
static bool intern(struct mailgroup_apply *a, struct mailgroup_names *names,
		   uint64_t mailbox, const struct mailgroup_keyword_list *list,
		   struct mailgroup_keyword_bits *bits_r)
{
	bool is_whole = true;
	unsigned n;

	memset(bits_r, 0, KEYWORD_SET_HEAD);
	if (list->count > 0)
		mailgroup_names_load(a, names, mailbox);
	for (size_t i = 0; i < list->count; i++) {
		if (!find(names, list->names[i], &n) &&
		    !add(a, names, list->names[i], &n)) {
			if (names->left_out.len == 0)
				names->left_out =
					arena_slice(a->arena, list->names[i]);
			is_whole = false;
			continue;
		}
		if (n < MAILGROUP_KEYWORDS_MAX)
			names->taken[n / 64] |= 1ull << (n % 64);
		is_whole &= keyword_set_add(bits_r, n);
	}
	return is_whole;
}

enum err mailgroup_names_intern(struct mailgroup_apply *a,
				struct mailgroup_names *names, uint64_t mailbox,
				const struct mailgroup_keyword_list *list,
				struct mailgroup_keyword_bits *bits_r)
{
	return intern(a, names, mailbox, list, bits_r) ? ERR_NONE : ERR_LIMIT;
}

enum err mailgroup_names_carry(struct mailgroup_apply *a,
			       struct mailgroup_names *names, uint64_t mailbox,
			       const struct mailgroup_keyword_list *list,
			       struct mailgroup_keyword_bits *bits_r)
{
	return intern(a, names, mailbox, list, bits_r) || has_more_keywords(a)
		       ? ERR_NONE
		       : ERR_LIMIT;
}

struct mailgroup_keyword_bits
mailgroup_names_lookup(struct mailgroup_apply *a, struct mailgroup_names *names,
		       uint64_t mailbox,
		       const struct mailgroup_keyword_list *list)
{
	struct mailgroup_keyword_bits bits = { 0 };
	unsigned n;

	if (list->count == 0)
		return bits;
	mailgroup_names_load(a, names, mailbox);
	for (size_t i = 0; i < list->count; i++)
		if (find(names, list->names[i], &n))
			(void)keyword_set_add(&bits, n);
	return bits;
}

/* One message more or less for each keyword that `others` lacks. */
static void count_bits(struct mailgroup_apply *a, struct mailgroup_names *names,
		       const struct mailgroup_keyword_bits *bits,
		       const struct mailgroup_keyword_bits *others, bool more)
{
	for (unsigned n = 0; keyword_set_next(bits, &n); n++) {
		uint32_t *messages = NULL;

		if (mailgroup_keyword_has(others, n))
			continue;
		if (n >= MAILGROUP_KEYWORDS_MAX)
			messages = messages_of_more(a, names, n);
		else if (n < names->table.count)
			messages = &names->table.messages[n];
		if (!messages || (!more && *messages == 0))
			store_txn_fail(a->txn, ERR_CORRUPT);
		else
			*messages += more ? 1 : UINT32_MAX;
	}
}

void mailgroup_names_count(struct mailgroup_apply *a,
			   struct mailgroup_names *names, uint64_t mailbox,
			   const struct mailgroup_keyword_bits *old,
			   const struct mailgroup_keyword_bits *now)
{
	if (mailgroup_keywords_eq(old, now))
		return;
	mailgroup_names_load(a, names, mailbox);
	count_bits(a, names, old, now, false);
	count_bits(a, names, now, old, true);
	names->dirty = true;
}

/* No result has room for it, so each replica logs it. */
static void log_left_out(struct slice name, uint64_t mailbox)
{
	LOG_WARN("mailbox %" PRIu64
		 ": %s mail was stored without keywords such as \"%.*s\": all "
		 "%d keywords of the mailbox are in use",
		 (uint64_t)(mailbox & ~MAILGROUP_KEPT_BIT),
		 mailgroup_is_kept_id(mailbox) ? "expunged" : "new",
		 SLICE_FMT(name), MAILBOX_KEYWORDS_MAX);
}

void mailgroup_names_store(struct mailgroup_apply *a,
			   struct mailgroup_names *names, uint64_t mailbox)
{
	if (names->loaded && names->left_out.len > 0)
		log_left_out(names->left_out, mailbox);
	names->left_out = SLICE_NONE;
	if (!names->dirty)
		return;
	mailgroup_keywords_put(a->txn, a->scratch, mailbox, &names->table);
	TREE_FOREACH (&names->met, it)
		more_keyword_put(
			a->txn, a->scratch, mailbox,
			&TREE_ENTRY(it, struct met, by_number)->keyword);
	names->dirty = false;
}
