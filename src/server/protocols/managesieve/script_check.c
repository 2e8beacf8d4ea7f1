/*
 * Texts about scripts (script_check.h).
 */
#include "server/protocols/managesieve/script_check.h"

#include "cluster/directory/accounts/scripts.h"
#include "server/mail/sieve/user_run.h"

_Static_assert(SCRIPT_SIZE_MAX / 1024 == 120 && SCRIPTS_COUNT_MAX == 64 &&
		       SCRIPTS_TOTAL_MAX / 1024 == 512 &&
		       SCRIPT_NAME_MAX == 384,
	       "script_refusal names the limits");

static const char *error_text(const struct sieve_error *error,
			      struct arena *arena)
{
	if (error->line == 0)
		return arena_printf(arena, "%s", error->text);
	return arena_printf(arena, "line %u: %s", error->line, error->text);
}

const char *script_fault(struct slice text, struct arena *arena)
{
	struct sieve_script *script = NULL;
	struct sieve_error error;

	if (sieve_compile(SLICE_LIT("script"), text, &script, &error))
		return error_text(&error, arena);
	sieve_script_unref(&script);
	return NULL;
}

enum script_verdict script_forecast(const struct node *node, struct slice text,
				    struct arena *arena, const char **why_r)
{
	struct sieve_script *script = NULL;
	struct sieve_error error;

	if (sieve_compile_tolerant(SLICE_LIT("script"), text, &script,
				   &error)) {
		*why_r = error_text(&error, arena);
		return SCRIPT_BROKEN;
	}
	*why_r = user_run_forecast(node, script, &error)
			 ? NULL
			 : error_text(&error, arena);
	sieve_script_unref(&script);
	return *why_r ? SCRIPT_PARTLY : SCRIPT_RUNS;
}

const char *script_refusal(enum err err)
{
	static const struct {
		enum err err;
		const char *text;
	} texts[] = {
		{ ERR_NOTFOUND, "there is no script of this name" },
		{ ERR_EXISTS, "a script of this name exists" },
		{ ERR_INUSE, "the script is active; deactivate it first" },
		{ ERR_TOO_BIG, "a script may have at most 120 KiB" },
		{ ERR_LIMIT, "a user may have at most 64 scripts" },
		{ ERR_OVERQUOTA,
		  "a user's scripts may have at most 512 KiB together" },
		{ ERR_INVALID, "a script's name must be 1 to 384 bytes of "
			       "UTF-8, without control characters" },
		{ ERR_NONEXISTENT_PARENT, "the user was removed or renamed" },
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (texts[i].err == err)
			return texts[i].text;
	return err_text(err);
}
