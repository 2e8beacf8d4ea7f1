/*
 * The life of a compiled script, and the text of errors.
 */
#include "sieve/script.h"

#include "base/mem.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "sieve/text.h"

struct sieve_script *sieve_script_ref(struct sieve_script *script)
{
	atomic_fetch_add(&script->refs, 1);
	return script;
}

void sieve_script_unref(struct sieve_script **scriptp)
{
	struct sieve_script *script = *scriptp;

	*scriptp = NULL;
	if (script == NULL || atomic_fetch_sub(&script->refs, 1) > 1)
		return;

	struct sieve_regex **regexes = (void *)script->regexes.data;

	for (size_t i = 0; i < script->regexes.len / sizeof(void *); i++)
		sieve_regex_free(&regexes[i]);
	buf_fini(&script->regexes);
	buf_fini(&script->recipients);
	arena_fini(&script->arena);
	mem_free(script);
}

size_t sieve_script_memory(const struct sieve_script *script)
{
	return sizeof(*script) + arena_used(&script->arena) +
	       script->regexes.cap + script->recipients.cap +
	       script->regex_memory;
}

unsigned sieve_script_needs(const struct sieve_script *script)
{
	return script->needs;
}

bool sieve_op_steers(enum sieve_op op)
{
	return op != SIEVE_OP_KEEP && op != SIEVE_OP_FILEINTO &&
	       op != SIEVE_OP_DISCARD && op != SIEVE_OP_REDIRECT &&
	       op != SIEVE_OP_VACATION && op != SIEVE_OP_NOTIFY;
}

const struct sieve_option *sieve_option(const struct sieve_node *node,
					enum sieve_tag tag)
{
	const struct sieve_option *option = node->options;

	while (option != NULL && option->tag != tag)
		option = option->next;
	return option;
}

void sieve_error_set(struct sieve_error *error, uint32_t line, const char *fmt,
		     va_list args)
{
	struct buf raw = { 0 };
	struct buf safe = { 0 };

	buf_vprintf(&raw, fmt, args);
	printable_add(buf_slice(&raw), &safe);

	struct slice text = utf8_first(buf_slice(&safe), SIEVE_ERROR_MAX - 1);

	*error = (struct sieve_error){ .line = line };
	memcpy(error->text, text.data, text.len);
	buf_fini(&raw);
	buf_fini(&safe);
}
