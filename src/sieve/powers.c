/*
 * What a compiled script can do at most, and what identifies it.
 */
#include "base/pack.h"
#include "sieve/mailto.h"
#include "sieve/script.h"
#include "sieve/text.h"

static void add_recipient(struct sieve_script *script,
			  enum sieve_action_kind kind, struct slice address)
{
	pack_u8(&script->recipients, (uint8_t)kind);
	pack_bytes(&script->recipients, address);
}

static void add_redirect(struct sieve_script *script,
			 const struct sieve_string *to)
{
	struct arena arena = { 0 };
	struct slice address;

	if (to->pieces != NULL)
		script->powers |= SIEVE_MAY_REDIRECT_ANYWHERE;
	else if (sieve_address_parse(to->text, &arena, &address))
		add_recipient(script, SIEVE_REDIRECT, address);
	arena_fini(&arena);
}

/* `to` is a URI, or an address among the :options of the old "notify". */
static void add_notified(struct sieve_script *script,
			 const struct sieve_string *to)
{
	struct arena arena = { 0 };
	struct sieve_mailto mailto;
	struct slice address;

	if (to->pieces != NULL)
		script->powers |= SIEVE_MAY_NOTIFY_ANYWHERE;
	else if (sieve_mailto_parse(to->text, &arena, &mailto))
		for (size_t i = 0; i < mailto.recipient_count; i++)
			add_recipient(script, SIEVE_NOTIFY,
				      mailto.recipients[i].address);
	if (to->pieces == NULL &&
	    sieve_address_parse(to->text, &arena, &address))
		add_recipient(script, SIEVE_NOTIFY, address);
	arena_fini(&arena);
}

static void add_notify(struct sieve_script *script,
		       const struct sieve_node *node)
{
	const struct sieve_option *method =
		sieve_option(node, SIEVE_TAG_METHOD);
	const struct sieve_option *options =
		sieve_option(node, SIEVE_TAG_OPTIONS);

	if (node->args[0].count > 0) {
		add_notified(script, node->args[0].items);
		return;
	}
	if (method != NULL)
		add_notified(script, method->list.items);
	for (size_t i = 0; options != NULL && i < options->list.count; i++)
		add_notified(script, &options->list.items[i]);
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
		if (node->op == SIEVE_OP_NOTIFY)
			add_notify(script, node);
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
