/*
 * The filter and the sort of a query (query.h).
 */
#include "base/text/unicode.h"
#include "jmap/request.h"
#include "jmap/standard/query.h"
#include "mail/match.h"

/* ---- filters ---- */

struct parser {
	struct jmap_job *job;
	const char *conditions;
	size_t count;
};

static bool refuse(struct parser *p, const char *type, const char *description)
{
	jmap_fail(p->job, type, description);
	return false;
}

/* The place in `list` of the word for `name`; SIZE_MAX: none. */
static size_t place_of(const char *list, const char *name, struct slice *word_r)
{
	struct slice rest = slice_str(list);

	for (size_t place = 0; rest.len > 0; place++) {
		struct slice word = *word_r = slice_cut(&rest, ' ');

		if (slice_eq(slice_cut(&word, ':'), slice_str(name)))
			return place;
	}
	return SIZE_MAX;
}

static struct jmap_filter *
add_node(struct parser *p, struct jmap_filter ***tail, enum jmap_operator kind)
{
	struct jmap_filter *node = JMAP_NEW(p->job, struct jmap_filter);

	node->kind = kind;
	**tail = node;
	*tail = &node->next;
	return node;
}

static bool parse_test(struct parser *p, const char *name, json_t *value,
		       struct jmap_filter ***tail)
{
	struct arena *arena = &p->job->arena;
	struct jmap_filter *test;
	const char *fault = NULL;
	struct slice word;
	size_t place = place_of(p->conditions, name, &word);

	if (place == SIZE_MAX)
		return refuse(
			p, "unsupportedFilter",
			arena_printf(arena, "unknown condition %.200s", name));
	if (!json_is_null(value))
		fault = jmap_arguments_fault(
			jmap_hold(p->job, json_pack("{sO}", name, value)),
			arena_dup(arena, word.data, word.len), arena);
	else if (word.data[word.len - 1] >= 'a')
		return true;
	if (fault)
		return refuse(p, "invalidArguments", fault);
	test = add_node(p, tail, JMAP_TEST);
	test->condition = place;
	test->value = value;
	return true;
}

static enum jmap_operator operator_of(const json_t *name)
{
	static const char *const names[] = {
		[JMAP_AND] = "AND", [JMAP_OR] = "OR", [JMAP_NOT] = "NOT"
	};

	for (unsigned i = JMAP_AND; i < ARRAY_LEN(names); i++)
		if (slice_eq(jmap_slice(name), slice_str(names[i])))
			return (enum jmap_operator)i;
	return JMAP_TEST;
}

/* NOLINTNEXTLINE(misc-no-recursion): JMAP_CONDITIONS_MAX bounds it */
static bool parse_node(struct parser *p, json_t *given,
		       struct jmap_filter ***tail)
{
	const json_t *word = json_object_get(given, "operator");
	const json_t *operands = json_object_get(given, "conditions");
	struct jmap_filter *node, **children;
	const char *name;
	json_t *value;

	if (++p->count > JMAP_CONDITIONS_MAX)
		return refuse(p, "unsupportedFilter", "too many conditions");
	if (!json_is_object(given) ||
	    (word &&
	     (operator_of(word) == JMAP_TEST || !json_is_array(operands) ||
	      json_object_size(given) != 2)))
		return refuse(p, "invalidArguments", "the filter is malformed");
	node = add_node(p, tail, word ? operator_of(word) : JMAP_AND);
	children = &node->child;
	if (word) {
		JMAP_EACH (operands, i, value)
			if (!parse_node(p, value, &children))
				return false;
		return true;
	}
	JMAP_EACH_MEMBER (given, name, value)
		if (!parse_test(p, name, value, &children))
			return false;
	return true;
}

bool jmap_filter_parse(struct jmap_job *job, const char *conditions,
		       struct jmap_filter **filter_r)
{
	struct parser p = { .job = job, .conditions = conditions };
	json_t *given = jmap_arg(job, "filter");

	return parse_node(&p, given ? given : jmap_hold(job, json_object()),
			  &filter_r);
}

/* NOLINTNEXTLINE(misc-no-recursion): JMAP_CONDITIONS_MAX bounds it */
bool jmap_filter_matches(const struct jmap_filter *filter, jmap_test *test,
			 void *arg)
{
	if (filter->kind == JMAP_TEST)
		return test(filter, arg);
	for (const struct jmap_filter *f = filter->child; f; f = f->next)
		if (jmap_filter_matches(f, test, arg) !=
		    (filter->kind == JMAP_AND))
			return filter->kind == JMAP_OR;
	return filter->kind != JMAP_OR;
}

/* NOLINTNEXTLINE(misc-no-recursion): JMAP_CONDITIONS_MAX bounds it */
static bool walk(struct jmap_filter *filter, bool is_required, bool is_negated,
		 jmap_each_test *each, void *arg)
{
	if (filter->kind == JMAP_TEST)
		return each(filter, is_required, is_negated, arg);
	for (struct jmap_filter *f = filter->child; f; f = f->next)
		if (!walk(f, is_required && filter->kind == JMAP_AND,
			  is_negated != (filter->kind == JMAP_NOT), each, arg))
			return false;
	return true;
}

bool jmap_filter_walk(struct jmap_filter *filter, jmap_each_test *each,
		      void *arg)
{
	return walk(filter, true, false, each, arg);
}

bool jmap_contains(struct slice text, struct slice part)
{
	struct mail_matcher matcher = { .needle = NULL };
	struct mail_needle *needle;
	bool found;

	if (part.len == 0 || part.len > MAIL_NEEDLE_MAX)
		return part.len == 0;
	needle = mail_needle_new(part);
	mail_matcher_init(&matcher, needle);
	found = mail_matcher_feed(&matcher, text) ||
		mail_matcher_finish(&matcher);
	mail_matcher_fini(&matcher);
	mail_needle_free(&needle);
	return found;
}

/* ---- sorting ---- */

/* Returns the type of the error, or NULL. */
static const char *parse_comparator(const json_t *given, const char *properties,
				    struct jmap_comparator *by_r)
{
	const char *name =
		json_string_value(json_object_get(given, "property"));
	const json_t *ascending = jmap_member(given, "isAscending");
	const json_t *collation = jmap_member(given, "collation");
	struct slice word;

	if (!name || (ascending && !json_is_boolean(ascending)) ||
	    (collation && !json_is_string(collation)))
		return "invalidArguments";
	*by_r = (struct jmap_comparator){
		.property = place_of(properties, name, &word),
		.descending = json_is_false(ascending),
		.given = given,
	};
	if (slice_eq(jmap_slice(collation), SLICE_LIT("i;ascii-casemap")))
		by_r->collation = JMAP_ASCII_CASEMAP;
	else if (slice_eq(jmap_slice(collation), SLICE_LIT("i;octet")))
		by_r->collation = JMAP_OCTET;
	else if (collation && !slice_eq(jmap_slice(collation),
					SLICE_LIT("i;unicode-casemap")))
		return "unsupportedSort";
	return by_r->property == SIZE_MAX ? "unsupportedSort" : NULL;
}

bool jmap_sort_parse(struct jmap_job *job, const char *properties,
		     struct jmap_sort *sort_r)
{
	const json_t *given = jmap_arg(job, "sort");
	const char *error = NULL;

	sort_r->count = json_array_size(given);
	if (sort_r->count > JMAP_COMPARATORS_MAX)
		error = "unsupportedSort";
	for (size_t i = 0; i < sort_r->count && !error; i++)
		error = parse_comparator(json_array_get(given, i), properties,
					 &sort_r->at[i]);
	if (error)
		jmap_fail(
			job, error,
			arena_printf(&job->arena,
				     "sort takes up to %d comparators for: %s",
				     JMAP_COMPARATORS_MAX, properties));
	return !error;
}

static void turn(const struct jmap_comparator *by, struct buf *key, size_t from)
{
	for (size_t i = from; by->descending && i < key->len; i++)
		key->data[i] = (uint8_t)~key->data[i];
}

void jmap_key_add_number(const struct jmap_comparator *by, int64_t number,
			 struct buf *key)
{
	uint64_t bits = (uint64_t)number ^ 1ull << 63;
	size_t from = key->len;

	for (int shift = 56; shift >= 0; shift -= 8)
		buf_add_octet(key, (uint8_t)(bits >> shift));
	turn(by, key, from);
}

void jmap_key_add_text(const struct jmap_comparator *by, struct slice text,
		       struct buf *key)
{
	size_t from = key->len;

	if (by->collation == JMAP_UNICODE_CASEMAP)
		unicode_casemap(text, key);
	else
		buf_add_slice(key, text);
	for (size_t i = from; i < key->len; i++) {
		uint8_t *c = &key->data[i];

		if (by->collation == JMAP_ASCII_CASEMAP && *c >= 'a' &&
		    *c <= 'z')
			*c &= (uint8_t)~0x20;
		if (*c == 0)
			*c = 1; /* 0 ends the text */
	}
	buf_add_octet(key, 0);
	turn(by, key, from);
}
