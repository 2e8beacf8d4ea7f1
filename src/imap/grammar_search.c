/*
 * SEARCH (RFC 9051 section 6.4.4, RFC 3501, 4731, 5032, 5182, 6203, 7162,
 * 8474): from text to a program.
 *
 * Keys become nodes; operands of AND and OR are put in the order of their cost,
 * and an OR in an OR becomes one. Strings are brought to UTF-8 here, so that
 * the program knows no charset.
 */
#include "imap/grammar.h"

#include <stdlib.h>

#include "base/attr.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "imap/object_id.h"
#include "imap/search_program.h"
#include "mail/charset.h"
#include "mail/fuzzy.h"
#include "mail/text.h"

/* How what follows a key is read, and what it becomes. */
enum key_form {
	FORM_PLAIN,  /* nothing follows */
	FORM_RECENT, /* nothing follows; it is or has a set of UIDs */
	FORM_FLAG,
	FORM_UNFLAG,
	FORM_KEYWORD,
	FORM_UNKEYWORD,
	FORM_STRING,
	FORM_HEADER, /* field name, string */
	FORM_DATE,
	FORM_SIZE,
	FORM_INTERVAL,
	FORM_UID,
	FORM_MODSEQ,
	FORM_ID,
	FORM_NOT,
	FORM_OR,
};

struct key_rule {
	const char *name;
	enum search_key key;
	enum key_form form;
	uint32_t flag;
};

/* Sorted by name. THREADID: see struct search_thread. */
static const struct key_rule key_rules[] = {
	{ "ALL", SEARCH_TRUE, FORM_PLAIN, 0 },
	{ "ANSWERED", SEARCH_FLAG, FORM_FLAG, IMAP_FLAG_ANSWERED },
	{ "BCC", SEARCH_BCC, FORM_STRING, 0 },
	{ "BEFORE", SEARCH_BEFORE, FORM_DATE, 0 },
	{ "BODY", SEARCH_BODY, FORM_STRING, 0 },
	{ "CC", SEARCH_CC, FORM_STRING, 0 },
	{ "DELETED", SEARCH_FLAG, FORM_FLAG, IMAP_FLAG_DELETED },
	{ "DRAFT", SEARCH_FLAG, FORM_FLAG, IMAP_FLAG_DRAFT },
	{ "EMAILID", SEARCH_EMAILID, FORM_ID, 0 },
	{ "FLAGGED", SEARCH_FLAG, FORM_FLAG, IMAP_FLAG_FLAGGED },
	{ "FROM", SEARCH_FROM, FORM_STRING, 0 },
	{ "HEADER", SEARCH_HEADER, FORM_HEADER, 0 },
	{ "KEYWORD", SEARCH_KEYWORD, FORM_KEYWORD, 0 },
	{ "LARGER", SEARCH_LARGER, FORM_SIZE, 0 },
	{ "MODSEQ", SEARCH_MODSEQ, FORM_MODSEQ, 0 },
	{ "NEW", SEARCH_AND, FORM_RECENT, 0 },
	{ "NOT", SEARCH_NOT, FORM_NOT, 0 },
	{ "OLD", SEARCH_NOT, FORM_RECENT, 0 },
	{ "OLDER", SEARCH_OLDER, FORM_INTERVAL, 0 },
	{ "ON", SEARCH_ON, FORM_DATE, 0 },
	{ "OR", SEARCH_OR, FORM_OR, 0 },
	{ "RECENT", SEARCH_UIDS, FORM_RECENT, 0 },
	{ "SAVEDATESUPPORTED", SEARCH_TRUE, FORM_PLAIN, 0 },
	{ "SAVEDBEFORE", SEARCH_SAVEDBEFORE, FORM_DATE, 0 },
	{ "SAVEDON", SEARCH_SAVEDON, FORM_DATE, 0 },
	{ "SAVEDSINCE", SEARCH_SAVEDSINCE, FORM_DATE, 0 },
	{ "SEEN", SEARCH_FLAG, FORM_FLAG, IMAP_FLAG_SEEN },
	{ "SENTBEFORE", SEARCH_SENTBEFORE, FORM_DATE, 0 },
	{ "SENTON", SEARCH_SENTON, FORM_DATE, 0 },
	{ "SENTSINCE", SEARCH_SENTSINCE, FORM_DATE, 0 },
	{ "SINCE", SEARCH_SINCE, FORM_DATE, 0 },
	{ "SMALLER", SEARCH_SMALLER, FORM_SIZE, 0 },
	{ "SUBJECT", SEARCH_SUBJECT, FORM_STRING, 0 },
	{ "TEXT", SEARCH_TEXT, FORM_STRING, 0 },
	{ "THREADID", SEARCH_FALSE, FORM_ID, 0 },
	{ "TO", SEARCH_TO, FORM_STRING, 0 },
	{ "UID", SEARCH_UIDS, FORM_UID, 0 },
	{ "UNANSWERED", SEARCH_FLAG, FORM_UNFLAG, IMAP_FLAG_ANSWERED },
	{ "UNDELETED", SEARCH_FLAG, FORM_UNFLAG, IMAP_FLAG_DELETED },
	{ "UNDRAFT", SEARCH_FLAG, FORM_UNFLAG, IMAP_FLAG_DRAFT },
	{ "UNFLAGGED", SEARCH_FLAG, FORM_UNFLAG, IMAP_FLAG_FLAGGED },
	{ "UNKEYWORD", SEARCH_KEYWORD, FORM_UNKEYWORD, 0 },
	{ "UNSEEN", SEARCH_FLAG, FORM_UNFLAG, IMAP_FLAG_SEEN },
	{ "YOUNGER", SEARCH_YOUNGER, FORM_INTERVAL, 0 },
};

struct search_parse {
	struct imap_scan *scan;
	struct imap_search *search;
	struct search_thread *last_thread;
	struct mail_charsets charsets;
	struct slice charset; /* empty: UTF-8 */
	bool bad_charset;
	unsigned depth;
	bool is_fuzzy; /* within the key FUZZY */
};

static const struct key_rule *find_rule(struct slice name)
{
	return bsearch(&name, key_rules, ARRAY_LEN(key_rules),
		       sizeof(key_rules[0]), imap_word_order);
}

static struct search_node *new_node(struct search_parse *parse,
				    enum search_key key)
{
	struct imap_search *search = parse->search;
	struct search_node *node;

	if (search->keys == IMAP_SEARCH_KEYS_MAX) {
		(void)imap_scan_fail(parse->scan, "Too many search keys");
		return NULL;
	}
	search->keys++;
	node = ARENA_NEW(parse->scan->arena, struct search_node);
	node->key = key;
	node->grade = search_grade_of(key);
	search->wants |= search_wants_of(key);
	return node;
}

/* ---- operands in the order of their cost ---- */

struct operands {
	struct search_node *first[SEARCH_GRADES];
	struct search_node *last[SEARCH_GRADES];
};

static void operands_add(struct operands *ops, struct search_node *node)
{
	enum search_grade grade = node->grade;

	node->next = NULL;
	if (ops->first[grade] == NULL)
		ops->first[grade] = node;
	else
		ops->last[grade]->next = node;
	ops->last[grade] = node;
}

/* The operands of `node` instead of it, if it is of that kind itself. */
static void operands_merge(struct operands *ops, enum search_key kind,
			   struct search_node *node)
{
	struct search_node *child = node->child;

	if (node->key != kind) {
		operands_add(ops, node);
		return;
	}
	while (child != NULL) {
		struct search_node *next = child->next;

		operands_add(ops, child);
		child = next;
	}
}

static void operands_join(struct operands *ops, struct search_node *parent)
{
	struct search_node **tail = &parent->child;

	for (unsigned grade = 0; grade < SEARCH_GRADES; grade++) {
		if (ops->first[grade] == NULL)
			continue;
		*tail = ops->first[grade];
		tail = &ops->last[grade]->next;
		parent->grade = (enum search_grade)grade;
	}
}

/* ---- keys ---- */

static struct search_node *parse_key(struct search_parse *parse);

/*
 * Keys separated by SP, up to a ")" or the end: all must match. One alone
 * stands for itself.
 */
static struct search_node *parse_and(struct search_parse *parse)
{
	struct search_node *node = parse_key(parse);
	struct search_node *parent;
	struct operands ops = { 0 };

	if (node == NULL || imap_scan_peek(parse->scan) != ' ')
		return node;
	parent = new_node(parse, SEARCH_AND);
	if (parent == NULL)
		return NULL;
	operands_merge(&ops, SEARCH_AND, node);
	while (imap_scan_try(parse->scan, ' ')) {
		node = parse_key(parse);
		if (node == NULL)
			return NULL;
		operands_merge(&ops, SEARCH_AND, node);
	}
	operands_join(&ops, parent);
	return parent;
}

static bool parse_or(struct search_parse *parse, struct search_node *node)
{
	struct operands ops = { 0 };

	for (unsigned i = 0; i < 2; i++) {
		struct search_node *child;

		if (!imap_scan_sp(parse->scan))
			return false;
		child = parse_key(parse);
		if (child == NULL)
			return false;
		operands_merge(&ops, SEARCH_OR, child);
	}
	operands_join(&ops, node);
	return true;
}

static bool parse_not(struct search_parse *parse, struct search_node *node)
{
	if (!imap_scan_sp(parse->scan))
		return false;
	node->child = parse_key(parse);
	if (node->child == NULL)
		return false;
	node->grade = node->child->grade;
	return true;
}

/* A string in the charset of the command, brought to UTF-8. */
static bool parse_string(struct search_parse *parse, struct slice *utf8_r)
{
	struct imap_scan *scan = parse->scan;
	struct buf utf8 = { 0 };

	if (!imap_scan_sp(scan) || !imap_scan_astring(scan, utf8_r))
		return false;
	if (parse->charset.len > 0 && !parse->bad_charset) {
		if (mail_charset_decode(&parse->charsets, parse->charset,
					*utf8_r, &utf8) != ERR_NONE)
			parse->bad_charset = true;
		*utf8_r = arena_take(scan->arena, &utf8);
	}
	return utf8_r->len <= MAIL_NEEDLE_MAX ||
	       imap_scan_fail(scan, "Search string too long");
}

/* The key becomes an AND of itself with each word or phrase. */
static bool split_terms(struct search_parse *parse, struct search_node *node)
{
	struct slice query = node->text.needle;
	struct search_node **tail = &node->child;
	enum search_key key = node->key;
	struct slice term;

	*node = (struct search_node){ .key = SEARCH_TRUE };
	while (mail_fuzzy_next_term(&query, parse->scan->arena, &term)) {
		if (term.len == 0)
			continue;
		*tail = new_node(parse, key);
		if (*tail == NULL)
			return false;
		(*tail)->text.needle = term;
		(*tail)->text.is_fuzzy = true;
		(*tail)->text.index = parse->search->needles++;
		node->key = SEARCH_AND;
		node->grade = (*tail)->grade;
		tail = &(*tail)->next;
	}
	return true;
}

/* Every message holds the empty string, without a look at it. */
static bool parse_text(struct search_parse *parse, struct search_node *node)
{
	if (!parse_string(parse, &node->text.needle))
		return false;
	if (parse->is_fuzzy && node->key != SEARCH_HEADER)
		return split_terms(parse, node);
	if (node->text.needle.len == 0 && node->grade == SEARCH_GRADE_BODY) {
		node->key = SEARCH_TRUE;
		node->grade = SEARCH_GRADE_ROW;
		return true;
	}
	node->text.index = parse->search->needles++;
	return true;
}

static bool parse_header(struct search_parse *parse, struct search_node *node)
{
	struct slice field;

	if (!imap_scan_sp(parse->scan) ||
	    !imap_scan_astring(parse->scan, &field) || !parse_text(parse, node))
		return false;
	node->text.field = field;
	return true;
}

static bool parse_keyword(struct search_parse *parse, struct search_node *node,
			  bool set)
{
	node->keyword.set = set;
	node->keyword.index = parse->search->keywords++;
	if (!imap_scan_sp(parse->scan) ||
	    !imap_scan_astring(parse->scan, &node->keyword.name))
		return false;
	return (node->keyword.name.len > 0 &&
		node->keyword.name.data[0] != '\\') ||
	       imap_scan_fail(parse->scan, "Keyword expected");
}

/*
 * RFC 7162 section 3.1.5: entry name and type may stand in front; messages
 * have one mod-sequence here, so they change nothing.
 */
static bool parse_modseq(struct search_parse *parse, struct search_node *node)
{
	struct imap_scan *scan = parse->scan;
	struct slice name;

	parse->search->has_modseq = true;
	if (!imap_scan_sp(scan))
		return false;
	if (imap_scan_peek(scan) == '"') {
		if (!imap_scan_string(scan, &name) || !imap_scan_sp(scan))
			return false;
		if (!imap_scan_try_word(scan, "priv") &&
		    !imap_scan_try_word(scan, "shared") &&
		    !imap_scan_try_word(scan, "all"))
			return imap_scan_fail(scan, "Bad entry type");
		if (!imap_scan_sp(scan))
			return false;
	}
	return imap_scan_number(scan, 0, INT64_MAX, &node->number);
}

static bool parse_set(struct search_parse *parse, struct search_node *node)
{
	if (!imap_scan_set(parse->scan, &node->set.written))
		return false;
	parse->search->has_last_uid |= search_names_last_uid(node);
	return true;
}

/* OLD is NOT RECENT, and NEW is RECENT UNSEEN. */
static bool make_recent(struct search_parse *parse, struct search_node *node)
{
	struct search_node *recent = node;

	if (node->key != SEARCH_UIDS)
		recent = node->child = new_node(parse, SEARCH_UIDS);
	if (recent == NULL)
		return false;
	recent->set.is_recent = true;
	if (node->key != SEARCH_AND)
		return true;
	recent->next = new_node(parse, SEARCH_FLAG);
	if (recent->next != NULL)
		recent->next->flag.flag = IMAP_FLAG_SEEN;
	return recent->next != NULL;
}

static bool parse_argument(struct search_parse *parse,
			   const struct key_rule *rule,
			   struct search_node *node)
{
	struct imap_scan *scan = parse->scan;

	switch (rule->form) {
	case FORM_PLAIN:
		return true;
	case FORM_RECENT:
		return make_recent(parse, node);
	case FORM_FLAG:
	case FORM_UNFLAG:
		node->flag.flag = rule->flag;
		node->flag.set = rule->form == FORM_FLAG;
		return true;
	case FORM_KEYWORD:
	case FORM_UNKEYWORD:
		return parse_keyword(parse, node, rule->form == FORM_KEYWORD);
	case FORM_STRING:
		return parse_text(parse, node);
	case FORM_HEADER:
		return parse_header(parse, node);
	case FORM_DATE:
		return imap_scan_sp(scan) && imap_scan_date(scan, &node->day);
	case FORM_SIZE:
		return imap_scan_sp(scan) &&
		       imap_scan_number(scan, 0, INT64_MAX, &node->number);
	case FORM_INTERVAL:
		parse->search->has_age = true;
		return imap_scan_sp(scan) &&
		       imap_scan_number(scan, 1, UINT32_MAX, &node->number);
	case FORM_UID:
		return imap_scan_sp(scan) && parse_set(parse, node);
	case FORM_MODSEQ:
		return parse_modseq(parse, node);
	case FORM_ID:
		return imap_scan_sp(scan) && imap_scan_atom(scan, &node->id);
	case FORM_NOT:
		return parse_not(parse, node);
	case FORM_OR:
		return parse_or(parse, node);
	}
	PANIC("form %d of a search key", (int)rule->form);
}

static bool begins_set(uint8_t octet)
{
	return octet == '*' || octet == '$' ||
	       imap_octet_is(octet, IMAP_OCTET_DIGIT);
}

/* The key has been read from `start` on. */
static void note_thread(struct search_parse *parse, const uint8_t *start,
			struct slice id)
{
	struct search_thread *key;
	uint64_t thread;

	if (!imap_thread_id_parse(id, &thread))
		return;
	key = ARENA_NEW(parse->scan->arena, struct search_thread);
	key->text = slice_of(start, (size_t)(parse->scan->pos - start));
	key->thread = thread;
	if (parse->last_thread)
		parse->last_thread->next = key;
	else
		parse->search->first_thread = key;
	parse->last_thread = key;
}

static struct search_node *parse_named(struct search_parse *parse)
{
	const uint8_t *start = parse->scan->pos;
	const struct key_rule *rule = find_rule(imap_scan_word(parse->scan));
	struct search_node *node;

	if (rule == NULL) {
		(void)imap_scan_fail(parse->scan, "Unknown search key");
		return NULL;
	}
	node = new_node(parse, rule->key);
	if (node == NULL || !parse_argument(parse, rule, node))
		return NULL;
	if (rule->form == FORM_ID && rule->key == SEARCH_FALSE)
		note_thread(parse, start, node->id);
	return node;
}

/* It changes only the keys with a text, except HEADER. */
static struct search_node *parse_fuzzy(struct search_parse *parse)
{
	bool was_fuzzy = parse->is_fuzzy;
	struct search_node *node;

	parse->search->has_fuzzy = true;
	parse->is_fuzzy = true;
	node = imap_scan_sp(parse->scan) ? parse_key(parse) : NULL;
	parse->is_fuzzy = was_fuzzy;
	return node;
}

static struct search_node *parse_list(struct search_parse *parse)
{
	struct search_node *node = parse_and(parse);

	if (!imap_scan_close(parse->scan))
		return NULL;
	return node;
}

/* Recursion ends at SEARCH_DEPTH_MAX. */
static struct search_node *parse_key(struct search_parse *parse)
{
	struct search_node *node;

	if (parse->depth == SEARCH_DEPTH_MAX) {
		(void)imap_scan_fail(parse->scan, "Search keys nest too deep");
		return NULL;
	}
	parse->depth++;
	if (imap_scan_try(parse->scan, '(')) {
		node = parse_list(parse);
	} else if (begins_set(imap_scan_peek(parse->scan))) {
		node = new_node(parse, SEARCH_SEQS);
		if (node != NULL && !parse_set(parse, node))
			node = NULL;
	} else if (imap_scan_try_word(parse->scan, "FUZZY")) {
		node = parse_fuzzy(parse);
	} else {
		node = parse_named(parse);
	}
	parse->depth--;
	return node;
}

/* ---- the command ---- */

static bool is_utf8_name(struct slice charset)
{
	return slice_eq_nocase(charset, SLICE_LIT("UTF-8")) ||
	       slice_eq_nocase(charset, SLICE_LIT("US-ASCII"));
}

/*
 * With UTF8=ACCEPT another charset than UTF-8 contradicts what quoted strings
 * are (RFC 6855 section 3).
 */
static bool parse_charset(struct imap_scan *scan, bool bare,
			  struct slice *charset_r)
{
	struct slice charset;

	if (!bare && !imap_scan_try_word(scan, "CHARSET"))
		return true;
	if ((!bare && !imap_scan_sp(scan)) ||
	    !imap_scan_astring(scan, &charset) || !imap_scan_sp(scan))
		return false;
	if (is_utf8_name(charset))
		return true;
	if (scan->utf8)
		return imap_scan_fail(scan, "CHARSET contradicts UTF8=ACCEPT");
	*charset_r = charset.len > 0 ? charset : SLICE_LIT("?");
	return true;
}

/* *search_r is NULL if the charset is unknown. */
static bool parse_program(struct imap_scan *scan, struct slice charset,
			  struct imap_search **search_r)
{
	struct search_parse parse = {
		.scan = scan,
		.search = ARENA_NEW(scan->arena, struct imap_search),
		.charset = charset,
	};

	parse.bad_charset = charset.len > 0 &&
			    !mail_charsets_known(&parse.charsets, charset);
	parse.search->root = parse_and(&parse);
	mail_charsets_fini(&parse.charsets);
	*search_r = parse.bad_charset ? NULL : parse.search;
	return parse.search->root != NULL;
}

bool imap_grammar_keys(struct imap_scan *scan, bool bare,
		       struct imap_search_args *args)
{
	if (!parse_charset(scan, bare, &args->text.charset))
		return false;
	args->text.keys = slice_of(scan->pos, (size_t)(scan->end - scan->pos));
	return parse_program(scan, args->text.charset, &args->program);
}

enum err imap_search_parse(const struct imap_search_text *text,
			   struct arena *arena, struct imap_search **search_r)
{
	struct imap_scan scan = { .pos = text->keys.data, .arena = arena };

	if (text->keys.len == 0)
		return ERR_SYNTAX;
	scan.end = scan.pos + text->keys.len;
	if (!parse_program(&scan, text->charset, search_r) ||
	    !imap_scan_end(&scan))
		return ERR_SYNTAX;
	return *search_r ? ERR_NONE : ERR_CHARSET;
}

/* CONTEXT is a hint that we do not need (RFC 5267 section 4.2). */
static const struct {
	const char *name;
	uint32_t bit; /* enum imap_search_return */
} search_returns[] = {
	{ "MIN", IMAP_SEARCH_MIN },
	{ "MAX", IMAP_SEARCH_MAX },
	{ "ALL", IMAP_SEARCH_ALL },
	{ "COUNT", IMAP_SEARCH_COUNT },
	{ "SAVE", IMAP_SEARCH_SAVE },
	{ "PARTIAL", IMAP_SEARCH_PARTIAL },
	{ "UPDATE", IMAP_SEARCH_UPDATE },
	{ "CONTEXT", 0 },
	{ "RELEVANCY", IMAP_SEARCH_RELEVANCY },
};

/* RFC 5465 section 7. Its grammar has no space here, but its example has. */
static bool update_items(struct imap_scan *scan, struct imap_search_args *args)
{
	const struct imap_fetch_item *items;
	const uint8_t *start;
	size_t count;

	if (scan->end - scan->pos > 1 && memcmp(scan->pos, " (", 2) == 0)
		scan->pos++;
	if (imap_scan_peek(scan) != '(')
		return true;
	start = scan->pos;
	if (!imap_grammar_fetch_items(scan, &items, &count))
		return false;
	args->update_items = slice_of(start, (size_t)(scan->pos - start));
	return true;
}

static bool search_return(struct imap_scan *scan, struct imap_search_args *args)
{
	struct slice name = imap_scan_word(scan);

	for (size_t i = 0; i < ARRAY_LEN(search_returns); i++) {
		if (!slice_eq_nocase(name, slice_str(search_returns[i].name)))
			continue;
		args->returns |= search_returns[i].bit;
		if (search_returns[i].bit == IMAP_SEARCH_UPDATE)
			return update_items(scan, args);
		return search_returns[i].bit != IMAP_SEARCH_PARTIAL ||
		       imap_scan_partial(scan, &args->partial);
	}
	return imap_scan_fail(scan, "Unknown RETURN option");
}

/* Without options it means ALL. */
bool imap_grammar_returns(struct imap_scan *scan, struct imap_search_args *args)
{
	args->has_return = imap_scan_try_word(scan, "RETURN");
	if (!args->has_return)
		return true;
	if (!imap_scan_open(scan))
		return false;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false)
		if (!imap_scan_gap(scan, first) || !search_return(scan, args))
			return false;
	if ((args->returns & IMAP_SEARCH_ALL) &&
	    (args->returns & IMAP_SEARCH_PARTIAL))
		return imap_scan_fail(scan, "PARTIAL excludes ALL");
	if (args->returns == 0)
		args->returns = IMAP_SEARCH_ALL;
	return imap_scan_sp(scan);
}

bool imap_grammar_search(struct imap_scan *scan, struct imap_command *command)
{
	return imap_scan_sp(scan) &&
	       imap_grammar_returns(scan, &command->search) &&
	       imap_grammar_keys(scan, false, &command->search);
}
