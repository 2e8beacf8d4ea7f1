/*
 * What a compiled script can do at most, and what identifies it.
 */
#include "base/pack.h"
#include "sieve/script.h"
#include "sieve/text.h"

static void add_redirect(struct sieve_script *script,
			 const struct sieve_string *to)
{
	struct arena arena = { 0 };
	struct slice address;

	if (to->pieces != NULL)
		script->powers |= SIEVE_MAY_REDIRECT_ANYWHERE;
	else if (sieve_address_parse(to->text, &arena, &address))
		pack_bytes(&script->redirects, address);
	arena_fini(&arena);
}

/* Depth: SIEVE_NESTING_MAX. */
static void add_powers(struct sieve_script *script,
		       const struct sieve_node *node)
{
	static const unsigned powers[SIEVE_OPS] = {
		[SIEVE_OP_FILEINTO] = SIEVE_MAY_FILE,
		[SIEVE_OP_DISCARD] = SIEVE_MAY_DISCARD,
		[SIEVE_OP_REJECT] = SIEVE_MAY_REJECT,
		[SIEVE_OP_EREJECT] = SIEVE_MAY_REJECT,
		[SIEVE_OP_VACATION] = SIEVE_MAY_REPLY,
		[SIEVE_OP_NOTIFY] = SIEVE_MAY_NOTIFY,
		[SIEVE_OP_ADDHEADER] = SIEVE_MAY_EDIT,
		[SIEVE_OP_DELETEHEADER] = SIEVE_MAY_EDIT,
		[SIEVE_OP_SETFLAG] = SIEVE_MAY_FLAG,
		[SIEVE_OP_ADDFLAG] = SIEVE_MAY_FLAG,
		[SIEVE_OP_MARK] = SIEVE_MAY_FLAG,
	};

	for (; node != NULL; node = node->next) {
		script->powers |= powers[node->op];
		if (sieve_has(node, SIEVE_TAG_FLAGS))
			script->powers |= SIEVE_MAY_FLAG;
		if (node->op == SIEVE_OP_REDIRECT)
			add_redirect(script, node->args[0].items);
		add_powers(script, node->block);
	}
}

void sieve_script_seal(struct sieve_script *script, struct slice source)
{
	struct buf both = { 0 };

	script->source = slice_of(
		arena_dup(&script->arena, source.data, source.len), source.len);
	pack_bytes(&both, script->name);
	buf_add_slice(&both, source);
	sha256(buf_slice(&both), &script->digest);
	buf_fini(&both);
	add_powers(script, script->commands);
}
