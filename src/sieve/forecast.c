/*
 * Finds the rules of a script that cannot take effect at this site, without a
 * message. A migration reports them before it switches the user.
 */
#include "sieve/script.h"

struct forecast {
	const struct sieve_env *env;
	bool can_send;
	struct sieve_error *why; /* line 0: nothing so far */
};

static printf_like(3, 4) void report(struct forecast *f,
				     const struct sieve_node *node,
				     const char *fmt, ...)
{
	va_list args;

	if (f->why->line > 0)
		return;
	va_start(args, fmt);
	sieve_error_set(f->why, node->line, fmt, args);
	va_end(args);
}

static void check_include(struct forecast *f, const struct sieve_node *node)
{
	const struct sieve_host *host = f->env->host;
	struct slice name = node->args[0].items->text;
	struct sieve_script *script = NULL;
	struct sieve_error error;

	if (!sieve_has(node, SIEVE_TAG_GLOBAL))
		return;
	if (host == NULL || host->include == NULL ||
	    host->include(f->env->arg, name, true, &script, &error) != ERR_NONE)
		report(f, node,
		       "include: the global script \"%.*s\" does not exist; "
		       "put it into sieve.global_directory",
		       SIEVE_QUOTE(name));
	sieve_script_unref(&script);
}

static void check_node(struct forecast *f, const struct sieve_node *node)
{
	const char *name = sieve_ops[node->op].name;
	bool forwards =
		node->op == SIEVE_OP_REDIRECT || node->op == SIEVE_OP_NOTIFY;

	if (forwards && f->env->redirects_max == 0)
		report(f, node, "%s is not allowed; raise sieve.max_redirects",
		       name);
	if ((forwards || node->op == SIEVE_OP_VACATION) && !f->can_send)
		report(f, node, "%s cannot send mail; set smtp.relay", name);
	if (node->op == SIEVE_OP_SPAMTEST && f->env->spam.header == NULL)
		report(f, node, "spamtest is always 0; set sieve.spam_header");
	if (node->op == SIEVE_OP_VIRUSTEST && f->env->virus.header == NULL)
		report(f, node,
		       "virustest is always 0; set sieve.virus_header");
	if (node->op == SIEVE_OP_IHAVE && node->number == 0)
		report(f, node,
		       "ihave is false, because an extension that it names is "
		       "not supported");
	if (node->op == SIEVE_OP_INCLUDE)
		check_include(f, node);
	for (const struct sieve_node *t = node->tests; t != NULL; t = t->next)
		check_node(f, t);
}

/*
 * `redirects` is the most that a run can have made before the block. Returns
 * the same for its end, or 0 if no run gets there.
 */
static unsigned check_block(struct forecast *f, const struct sieve_node *node,
			    unsigned redirects)
{
	unsigned before_if = redirects;
	unsigned actions = 0;

	for (; node != NULL; node = node->next) {
		if (node->op == SIEVE_OP_STOP || node->op == SIEVE_OP_RETURN)
			return 0;
		if (node->op != SIEVE_OP_ELSIF && node->op != SIEVE_OP_ELSE)
			before_if = redirects;
		/* Editors switch a rule off with "if false". */
		if (node->tests != NULL && node->tests->op == SIEVE_OP_FALSE)
			continue;
		check_node(f, node);
		if (node->op == SIEVE_OP_REDIRECT &&
		    ++redirects > f->env->redirects_max)
			report(f, node,
			       "the script fails for a message that meets more "
			       "than %u redirects; raise sieve.max_redirects",
			       f->env->redirects_max);
		if ((node->op == SIEVE_OP_REDIRECT ||
		     node->op == SIEVE_OP_FILEINTO) &&
		    ++actions > SIEVE_ACTIONS_MAX)
			report(f, node,
			       "the script fails with more than %d actions",
			       SIEVE_ACTIONS_MAX);

		unsigned after = check_block(f, node->block, before_if);

		if (after > redirects)
			redirects = after;
	}
	return redirects;
}

bool sieve_forecast(const struct sieve_script *script,
		    const struct sieve_env *env, bool can_send,
		    struct sieve_error *why_r)
{
	struct forecast forecast = { env, can_send, why_r };

	*why_r = (struct sieve_error){ .line = 0 };
	(void)check_block(&forecast, script->commands, 0);
	if (why_r->line == 0)
		*why_r = script->warning;
	return why_r->line == 0;
}
