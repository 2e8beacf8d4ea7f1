/*
 * imap4flags (RFC 5232). A set of flags is a string of valid flags with one
 * space between them, each only once. Invalid flags are ignored.
 */
#include "sieve/run.h"
#include "sieve/text.h"

#define FLAG_WORK 40

/* Cuts the next word off `*rest`; false at the end. */
static bool next_word(struct slice *rest, struct slice *word_r)
{
	while (rest->len > 0) {
		*word_r = slice_cut(rest, ' ');
		if (word_r->len > 0)
			return true;
	}
	return false;
}

bool sieve_flag_normalize(struct slice *flag)
{
	static const char *const system[] = { "\\Seen", "\\Answered",
					      "\\Flagged", "\\Deleted",
					      "\\Draft" };
	size_t i = sieve_lookup(*flag, system, ARRAY_LEN(system));

	if (i == ARRAY_LEN(system))
		return sieve_atom_valid(*flag);
	*flag = slice_str(system[i]);
	return true;
}

static bool has_word(struct sieve_run *run, struct slice words,
		     struct slice wanted)
{
	struct slice word;

	if (!sieve_spend(run, FLAG_WORK + 6 * words.len))
		return false;
	while (next_word(&words, &word)) {
		if (slice_eq_nocase(word, wanted))
			return true;
	}
	return false;
}

/* Adds the flags of `words` to the set, except those in the set `except`. */
static void add_flags(struct sieve_run *run, struct buf *set,
		      struct slice words, struct slice except)
{
	struct slice flag;

	sieve_spend(run, 20 * words.len);
	while (sieve_running(run) && next_word(&words, &flag)) {
		if (!sieve_flag_normalize(&flag) ||

		    has_word(run, buf_slice(set), flag) ||
		    has_word(run, except, flag))
			continue;
		if (set->len + 1 + flag.len > SIEVE_FLAGS_MAX)
			sieve_fail(run, "the flags are longer than %d bytes",
				   SIEVE_FLAGS_MAX);
		if (set->len > 0)
			buf_add_octet(set, ' ');
		buf_add_slice(set, flag);
	}
}

static void add_list(struct sieve_run *run, struct buf *set,
		     const struct sieve_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		add_flags(run, set, sieve_expand(run, &list->items[i]),
			  SLICE_NONE);
}

/* The i-th variable that the node names, or the internal one. */
static struct buf *variable_of(struct sieve_run *run,
			       const struct sieve_node *node, size_t i)
{
	if (node->args[0].count == 0)
		return &run->flags;
	return run->frame->variables[node->args[0].items[i].variable];
}

void sieve_change_flags(struct sieve_run *run, const struct sieve_node *node)
{
	bool removes =
		node->op == SIEVE_OP_REMOVEFLAG || node->op == SIEVE_OP_UNMARK;
	struct buf *variable = variable_of(run, node, 0);
	struct buf given = { 0 };
	struct buf set = { 0 };

	if (node->op == SIEVE_OP_MARK || node->op == SIEVE_OP_UNMARK)
		buf_add_str(&given, "\\Flagged");
	add_list(run, &given, &node->args[1]);
	if (node->op != SIEVE_OP_SETFLAG)
		add_flags(run, &set, buf_slice(variable),
			  removes ? buf_slice(&given) : SLICE_NONE);
	if (!removes)
		add_flags(run, &set, buf_slice(&given), SLICE_NONE);
	buf_fini(&given);
	buf_fini(variable);
	*variable = set;
}

static struct sieve_slices split(struct slice words, struct arena *arena)
{
	struct sieve_slices list = { NULL, 0 };
	struct slice rest = words;
	struct slice word;

	while (next_word(&rest, &word))
		list.count++;
	list.items = arena_alloc(arena, list.count * sizeof(word));
	for (size_t i = 0; next_word(&words, &word); i++)
		list.items[i] = word;
	return list;
}

void sieve_store_flags(struct sieve_run *run, const struct sieve_node *node,
		       struct sieve_store *store)
{
	const struct sieve_option *option =
		node != NULL ? sieve_option(node, SIEVE_TAG_FLAGS) : NULL;
	struct buf given = { 0 };

	if (option != NULL)
		add_list(run, &given, &option->list);

	struct slice set = buf_slice(option != NULL ? &given : &run->flags);
	struct sieve_slices flags = { NULL, 0 };

	/* The result's memory is only freed at the end, so it is dear. */
	run->work.used += 200 * set.len;
	if (set.len > 0)
		flags = split(sieve_retain(run, set), &run->result->arena);
	store->flags = flags.items;
	store->flag_count = flags.count;
	buf_fini(&given);
}

/* A key such as "\\Seen Junk" is two keys. */
static void split_keys(struct sieve_matcher *matcher)
{
	struct sieve_run *run = matcher->run;

	buf_clear(&run->text);
	for (size_t i = 0; i < matcher->keys.count; i++) {
		buf_add_slice(&run->text, matcher->keys.items[i]);
		buf_add_octet(&run->text, ' ');
	}
	if (sieve_spend(run, 20 * run->text.len))
		matcher->keys =
			split(arena_slice(&run->scratch, buf_slice(&run->text)),
			      &run->scratch);
}

bool sieve_test_hasflag(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[1]);
	size_t count = node->args[0].count > 0 ? node->args[0].count : 1;
	struct buf set = { 0 };

	if (!sieve_has(node, SIEVE_TAG_REGEX))
		split_keys(&matcher);
	for (size_t i = 0; i < count && sieve_matcher_open(&matcher); i++) {
		struct slice flag;

		buf_clear(&set);
		add_flags(run, &set, buf_slice(variable_of(run, node, i)),
			  SLICE_NONE);
		for (struct slice rest = buf_slice(&set);
		     next_word(&rest, &flag);)
			sieve_matcher_feed(&matcher, flag);
	}
	buf_fini(&set);
	return sieve_matcher_result(&matcher);
}
