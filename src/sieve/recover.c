/*
 * Lets the compiler go on after a command or test that it cannot compile. The
 * grammar (RFC 5228 section 8.2) shows where that ends, whatever it means.
 */
#include "sieve/compiler.h"

static void clear_error(struct sieve_compiler *c)
{
	*c->error = (struct sieve_error){ .line = 0 };
	c->err = ERR_NONE;
	c->unknown_name = false;
}

bool sieve_tolerate(struct sieve_compiler *c, const char *effect)
{
	if (!c->tolerant)
		return false;
	if (c->script->warning.line == 0) {
		sieve_refuse(c, c->error->line, "%s; %s", c->error->text,
			     effect);
		c->script->warning = *c->error;
	}
	clear_error(c);
	return true;
}

static bool skip_token(struct sieve_compiler *c, int kind)
{
	return c->token.kind == kind && sieve_lex(c);
}

static bool skip_strings(struct sieve_compiler *c)
{
	do {
		if (!sieve_lex(c) || !skip_token(c, SIEVE_TOKEN_STRING))
			return false;
	} while (c->token.kind == ',');
	return skip_token(c, ']');
}

/* A name with its arguments and tests. */
static bool skip_call(struct sieve_compiler *c, unsigned depth)
{
	if (depth == SIEVE_NESTING_MAX || !skip_token(c, SIEVE_TOKEN_WORD))
		return false;
	while (c->token.kind == '[' || c->token.kind == SIEVE_TOKEN_TAG ||
	       c->token.kind == SIEVE_TOKEN_NUMBER ||
	       c->token.kind == SIEVE_TOKEN_STRING) {
		if (!(c->token.kind == '[' ? skip_strings(c) : sieve_lex(c)))
			return false;
	}
	if (c->token.kind == SIEVE_TOKEN_WORD)
		return skip_call(c, depth + 1);
	if (c->token.kind != '(')
		return true;
	do {
		if (!sieve_lex(c) || !skip_call(c, depth + 1))
			return false;
	} while (c->token.kind == ',');
	return skip_token(c, ')');
}

static bool skip_command(struct sieve_compiler *c, unsigned depth)
{
	if (!skip_call(c, depth))
		return false;
	if (c->token.kind == ';')
		return sieve_lex(c);
	if (!skip_token(c, '{'))
		return false;
	while (c->token.kind == SIEVE_TOKEN_WORD) {
		if (!skip_command(c, depth + 1))
			return false;
	}
	return skip_token(c, '}');
}

static enum sieve_bad effect_of(enum sieve_op command)
{
	if (command == SIEVE_OP_NOTIFY || command == SIEVE_OP_VACATION)
		return SIEVE_BAD_SEND;
	return command != SIEVE_OPS && sieve_op_steers(command)
		       ? SIEVE_BAD_STEERS
		       : SIEVE_BAD_SKIP;
}

struct sieve_node *sieve_recover(struct sieve_compiler *c,
				 const struct sieve_mark *start, bool test)
{
	const struct sieve_error error = *c->error;
	enum sieve_op op = sieve_op_find(start->token.text);
	bool guarded = c->guarded && c->unknown_name;
	struct arena *arena = &c->script->arena;

	if (c->err != ERR_SYNTAX || (!guarded && !c->tolerant))
		return NULL;
	c->rest = start->rest;
	c->line = start->line;
	c->token = start->token;
	buf_clear(&c->items);
	if (!(test ? skip_call(c, 0) : skip_command(c, 0))) {
		*c->error = error;
		return NULL;
	}

	struct sieve_node *node = ARENA_NEW(arena, struct sieve_node);
	struct sieve_string *reason = ARENA_NEW(arena, struct sieve_string);

	reason->text = arena_slice(arena, slice_str(error.text));
	node->op = test ? SIEVE_OP_BAD_TEST : SIEVE_OP_BAD_COMMAND;
	node->line = error.line;
	node->args[0] = (struct sieve_list){ reason, 1 };
	if (guarded) {
		node->number = SIEVE_BAD_FAIL;
		clear_error(c);
	} else {
		node->number = test ? SIEVE_BAD_SKIP : effect_of(op);
		sieve_tolerate(c, "the rule is skipped");
	}
	return sieve_check_memory(c) ? node : NULL;
}
