/*
 * imap4flags (RFC 5232). A set of flags is a string of valid flags with one
 * space between them, each only once. Invalid flags are ignored.
 *
 * Tests see all flags. Only an action is cut down to SIEVE_FLAGS_MAX.
 */
#include "base/slice_set.h"
#include "base/text/ascii.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define FLAG_WORK 40       /* for each byte that is looked up in a set */
#define LEFT_OUT_SHOWN 100 /* bytes of sieve_store.left_out */

struct flag_set {
	size_t room; /* bytes for further keywords; system flags need none */
	struct buf text;
	struct slice_set known; /* in lower case; they are not added again */
	struct buf key;
	struct buf left_out; /* the first keyword without room */
};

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
	size_t i = slice_index_nocase(*flag, system, ARRAY_LEN(system));

	if (i == ARRAY_LEN(system))
		return sieve_atom_valid(*flag);
	*flag = slice_str(system[i]);
	return true;
}

static void set_fini(struct flag_set *set)
{
	buf_fini(&set->text);
	slice_set_fini(&set->known);
	buf_fini(&set->key);
	buf_fini(&set->left_out);
}

/* Valid until the next call. */
static struct slice key_of(struct flag_set *set, struct slice flag)
{
	buf_clear(&set->key);
	for (size_t i = 0; i < flag.len; i++)
		buf_add_octet(&set->key, ascii_lower(flag.data[i]));
	return buf_slice(&set->key);
}

static void add_word(struct buf *words, struct slice word)
{
	if (words->len > 0)
		buf_add_octet(words, ' ');
	buf_add_slice(words, word);
}

static void add_flags(struct flag_set *set, struct slice words)
{
	struct slice flag;

	while (next_word(&words, &flag)) {
		size_t size = flag.data[0] == '\\' ? 0 : flag.len + 1;

		if (!sieve_flag_normalize(&flag) ||
		    slice_set_has(&set->known, key_of(set, flag)))
			continue;
		if (size <= set->room) {
			set->room -= size;
			(void)slice_set_add(&set->known, buf_slice(&set->key));
			add_word(&set->text, flag);
		} else if (set->left_out.len == 0) {
			buf_add_slice(&set->left_out,
				      slice_first(flag, LEFT_OUT_SHOWN));
		}
	}
}

/* Returns `words`, or nothing if the run has halted. */
static struct slice charged(struct sieve_run *run, struct slice words)
{
	return sieve_spend(run, FLAG_WORK * words.len) ? words : SLICE_NONE;
}

static void add_list(struct sieve_run *run, struct buf *words,
		     const struct sieve_list *list)
{
	for (size_t i = 0; i < list->count && sieve_running(run); i++)
		add_word(words,
			 charged(run, sieve_expand(run, &list->items[i])));
}

/* Keeps those flags of `old` out of the set that are among `words`. */
static void exclude(struct flag_set *set, struct slice old, struct slice words)
{
	struct flag_set present = { .room = SIZE_MAX };
	struct slice flag;

	add_flags(&present, old);
	while (next_word(&words, &flag))
		if (slice_set_has(&present.known, key_of(set, flag)))
			(void)slice_set_add(&set->known, buf_slice(&set->key));
	set_fini(&present);
}

/* The i-th variable that the node names, or the internal one. */
static struct buf *variable_of(struct sieve_run *run,
			       const struct sieve_node *node, size_t i)
{
	if (node->args[0].count == 0)
		return &run->flags;
	return run->frame->variables[node->args[0].items[i].variable];
}

/*
 * No script sees the text of the internal variable. Once that is long, it takes
 * new words unchecked, so that each "addflag" does not pay for all before it.
 */
static bool only_appends(const struct sieve_run *run,
			 const struct sieve_node *node, const struct buf *given)
{
	return node->op == SIEVE_OP_ADDFLAG && node->args[0].count == 0 &&
	       run->flags.len > SIEVE_FLAGS_MAX &&
	       run->flags.len + given->len < SIEVE_VALUE_MAX;
}

static void rebuild(struct sieve_run *run, const struct sieve_node *node,
		    struct slice given)
{
	bool removes =
		node->op == SIEVE_OP_REMOVEFLAG || node->op == SIEVE_OP_UNMARK;
	struct buf *variable = variable_of(run, node, 0);
	struct flag_set set = { .room = SIEVE_VALUE_MAX };

	if (removes)
		exclude(&set, charged(run, buf_slice(variable)), given);
	if (node->op != SIEVE_OP_SETFLAG)
		add_flags(&set, charged(run, buf_slice(variable)));
	if (!removes)
		add_flags(&set, given);
	if (set.left_out.len > 0)
		sieve_skip(run,
			   "the flags are longer than %d bytes; keywords such "
			   "as \"%s\" are left out",
			   SIEVE_VALUE_MAX, buf_cstr(&set.left_out));
	buf_fini(variable);
	*variable = set.text;
	set.text = (struct buf){ 0 };
	set_fini(&set);
}

void sieve_change_flags(struct sieve_run *run, const struct sieve_node *node)
{
	struct buf given = { 0 };

	if (node->op == SIEVE_OP_MARK || node->op == SIEVE_OP_UNMARK)
		buf_add_str(&given, "\\Flagged");
	add_list(run, &given, &node->args[1]);
	if (only_appends(run, node, &given))
		add_word(&run->flags, buf_slice(&given));
	else
		rebuild(run, node, buf_slice(&given));
	buf_fini(&given);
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
	struct flag_set set = { .room = SIEVE_FLAGS_MAX };
	struct sieve_slices flags = { NULL, 0 };
	struct buf given = { 0 };

	/* The last keep cannot fail, so this work is only counted. */
	if (option != NULL)
		add_list(run, &given, &option->list);
	else
		run->work.used += FLAG_WORK * run->flags.len;
	add_flags(&set, buf_slice(option != NULL ? &given : &run->flags));

	/* The result's memory is only freed at the end, so it is dear. */
	run->work.used += 200 * (set.text.len + set.left_out.len);
	if (set.text.len > 0)
		flags = split(sieve_retain(run, buf_slice(&set.text)),
			      &run->result->arena);
	store->flags = flags.items;
	store->flag_count = flags.count;
	store->left_out = sieve_retain(run, buf_slice(&set.left_out));
	set_fini(&set);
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

	if (!sieve_has(node, SIEVE_TAG_REGEX))
		split_keys(&matcher);
	for (size_t i = 0; i < count && sieve_matcher_open(&matcher); i++) {
		struct flag_set set = { .room = SIZE_MAX };
		struct slice flag;

		add_flags(&set,
			  charged(run, buf_slice(variable_of(run, node, i))));
		for (struct slice rest = buf_slice(&set.text);
		     next_word(&rest, &flag);)
			sieve_matcher_feed(&matcher, flag);
		set_fini(&set);
	}
	return sieve_matcher_result(&matcher);
}
