/*
 * Compares each value of a test with each key, by the test's match type.
 */
#include "sieve/run.h"

#define KEY_WORK 10
#define REGEX_COMPILE_WORK 200 /* for each byte, of source and of code */

struct sieve_matcher sieve_matcher(struct sieve_run *run,
				   const struct sieve_node *node,
				   const struct sieve_list *keys)
{
	return (struct sieve_matcher){
		.run = run,
		.node = node,
		.source = keys,
		.keys = sieve_expand_list(run, keys),
	};
}

static bool match_regex(struct sieve_matcher *matcher, struct slice value,
			size_t i, struct sieve_captures *captures_r)
{
	struct sieve_run *run = matcher->run;
	const struct sieve_regex *regex = matcher->source->items[i].regex;
	struct slice key = matcher->keys.items[i];
	struct sieve_regex *own = NULL;
	char why[SIEVE_REGEX_ERROR_MAX];

	if (regex == NULL) {
		if (!sieve_spend(run, REGEX_COMPILE_WORK * key.len))
			return false;
		regex = own =
			sieve_regex_new(key, matcher->node->comparator, why);
		if (own == NULL) {
			sieve_fail(run, SIEVE_REGEX_INVALID, SIEVE_QUOTE(key),
				   why);
			return false;
		}
		sieve_spend(run,
			    REGEX_COMPILE_WORK * sieve_regex_memory(own) / 8);
	}

	enum err err = sieve_regex_match(regex, value, &run->work, captures_r);

	sieve_regex_free(&own);
	if (err == ERR_LIMIT && sieve_spend(run, 0))
		sieve_fail(run,
			   "the regular expression \"%.*s\" needs more than %d "
			   "MiB for this message",
			   SIEVE_QUOTE(key), SIEVE_REGEX_HEAP_MAX >> 20);
	return err == ERR_NONE;
}

static bool match_key(struct sieve_matcher *matcher, struct slice value,
		      size_t i)
{
	const struct sieve_node *node = matcher->node;
	struct sieve_run *run = matcher->run;
	struct slice key = matcher->keys.items[i];
	/* RFC 5173 section 6: "body" sets no match variables. */
	bool capture = run->frame->script->match_variables &&
		       node->op != SIEVE_OP_BODY && sieve_ops[node->op].test;
	struct sieve_captures captures;
	bool hit;

	if (sieve_has(node, SIEVE_TAG_CONTAINS))
		return sieve_contains(node->comparator, value, key, &run->work);
	if (sieve_has(node, SIEVE_TAG_MATCHES))
		hit = sieve_matches(node->comparator, value, key, &run->work,
				    &captures);
	else if (sieve_has(node, SIEVE_TAG_REGEX))
		hit = match_regex(matcher, value, i,
				  capture ? &captures : NULL);
	else
		return sieve_relates(node->comparator, node->relation, value,
				     key, &run->work);
	if (hit && capture)
		sieve_set_matched(run, &captures);
	return hit;
}

static void match_keys(struct sieve_matcher *matcher, struct slice value)
{
	for (size_t i = 0;
	     i < matcher->keys.count && sieve_matcher_open(matcher); i++) {
		matcher->hit = match_key(matcher, value, i);
		sieve_spend(matcher->run, KEY_WORK);
	}
}

void sieve_matcher_feed(struct sieve_matcher *matcher, struct slice value)
{
	matcher->count++;
	if (sieve_spend(matcher->run, KEY_WORK) &&
	    !sieve_has(matcher->node, SIEVE_TAG_COUNT))
		match_keys(matcher, value);
}

bool sieve_matcher_result(struct sieve_matcher *matcher)
{
	if (sieve_has(matcher->node, SIEVE_TAG_COUNT)) {
		struct buf *text = &matcher->run->text;

		buf_clear(text);
		buf_add_u64(text, matcher->count);
		match_keys(matcher, buf_slice(text));
	}
	return matcher->hit;
}
