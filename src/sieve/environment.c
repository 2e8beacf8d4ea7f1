/*
 * Tests of the server and not of the message: environment (RFC 5183),
 * mboxmetadata and servermetadata (RFC 5490).
 */
#include "base/text/ascii.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define LOOKUP_WORK 20000

/* The data of `value` is NULL if it does not exist. */
static bool match_value(struct sieve_run *run, const struct sieve_node *node,
			const struct sieve_list *keys, struct slice value)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, keys);

	if (value.data == NULL)
		return false;
	if (value.len > 0 || !sieve_has(node, SIEVE_TAG_COUNT))
		sieve_matcher_feed(&matcher, value);
	return sieve_matcher_result(&matcher);
}

/* mx.example.org is in example.org, and so is example.org. */
static struct slice domain_of(struct slice host)
{
	struct slice rest = host;

	slice_cut(&rest, '.');
	return slice_has(rest, '.') ? rest : host;
}

bool sieve_test_environment(struct sieve_run *run,
			    const struct sieve_node *node)
{
	const struct {
		const char *name;
		struct slice value;
	} items[] = {
		{ "domain", domain_of(run->env->hostname) },
		{ "host", run->env->hostname },
		{ "location", SLICE_LIT("MDA") },
		{ "name", SLICE_LIT("Murder") },
		{ "phase", SLICE_LIT("during") },
		{ "version", run->env->version },
	};
	struct slice name = sieve_expand(run, node->args[0].items);

	for (size_t i = 0; i < ARRAY_LEN(items); i++) {
		if (slice_eq_nocase(name, slice_str(items[i].name)))
			return match_value(run, node, &node->args[1],
					   items[i].value);
	}
	return false;
}

static struct slice annotation(struct sieve_run *run, struct slice mailbox,
			       const struct sieve_string *given)
{
	struct slice name = sieve_expand(run, given);
	struct slice value = SLICE_NONE;

	if (run->host->metadata == NULL ||
	    !sieve_spend(run, LOOKUP_WORK + mailbox.len + 4 * name.len))
		return SLICE_NONE;
	buf_clear(&run->text);
	for (size_t i = 0; i < name.len; i++)
		buf_add_octet(&run->text, ascii_lower(name.data[i]));

	enum err err = run->host->metadata(run->env->arg, mailbox,
					   buf_slice(&run->text), &value);

	if (err == ERR_NOTFOUND || !sieve_host_ok(run, err))
		return SLICE_NONE;
	return value.len > 0 ? value : SLICE_LIT("");
}

bool sieve_test_metadata(struct sieve_run *run, const struct sieve_node *node)
{
	const struct sieve_list *names = node->args;
	struct slice mailbox = SLICE_NONE;

	if (sieve_ops[node->op].extension == SIEVE_EXT_MBOXMETADATA) {
		mailbox = sieve_expand(run, node->args[0].items);
		if (!sieve_mailbox_name_valid(mailbox))
			return false;
		names++;
	}
	if (node->op == SIEVE_OP_METADATA ||
	    node->op == SIEVE_OP_SERVERMETADATA)
		return match_value(run, node, names + 1,
				   annotation(run, mailbox, names->items));
	for (size_t i = 0; i < names->count; i++) {
		if (annotation(run, mailbox, &names->items[i]).data == NULL)
			return false;
	}
	return true;
}
