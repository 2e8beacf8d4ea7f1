/*
 * The control flow: the sequence of scripts, blocks, and include (RFC 6609).
 */
#include "sieve/run.h"

#include "base/panic.h"

#define COMMAND_WORK 20
#define INCLUDE_WORK 5000

void sieve_fail(struct sieve_run *run, const char *fmt, ...)
{
	va_list args;

	if (!sieve_running(run))
		return;
	run->state = SIEVE_FAILED;
	run->result->failed = true;
	run->result->failed_script =
		sieve_retain(run, run->frame->script->name);
	va_start(args, fmt);
	sieve_error_set(&run->result->error, run->line, fmt, args);
	va_end(args);
}

bool sieve_host_ok(struct sieve_run *run, enum err err)
{
	if (err != ERR_NONE) {
		run->state = SIEVE_ABORTED;
		run->err = err;
	}
	return sieve_running(run);
}

void sieve_out_of_work(struct sieve_run *run)
{
	if (run->env->work_trial > 0 && run->work.used > run->env->work_trial) {
		if (sieve_running(run))
			sieve_host_ok(run, ERR_BUSY);
		return;
	}
	sieve_fail(run,
		   "the script exceeds its limit of %d steps for one message",
		   SIEVE_WORK_MAX);
}

static void run_block(struct sieve_run *run, const struct sieve_node *node);

static void run_script(struct sieve_run *run, const struct sieve_script *script,
		       bool global)
{
	struct sieve_frame frame = { .script = script, .global = global };

	sieve_frame_enter(run, &frame);
	run_block(run, script->commands);
	sieve_frame_leave(run);
	if (run->state == SIEVE_RETURNED)
		run->state = SIEVE_RUNNING;
}

/* Include */

static bool was_included(const struct sieve_run *run, struct slice name,
			 bool global)
{
	const struct sieve_included *entry = run->stage.included;

	while (entry != NULL &&
	       (entry->global != global || !slice_eq(entry->name, name)))
		entry = entry->next;
	return entry != NULL;
}

static void note_included(struct sieve_run *run, struct slice name, bool global)
{
	struct sieve_included *entry =
		ARENA_NEW(&run->arena, struct sieve_included);

	*entry = (struct sieve_included){ run->stage.included,
					  arena_slice(&run->arena, name),
					  global };
	run->stage.included = entry;
}

static bool may_include(struct sieve_run *run, struct slice name, bool global)
{
	for (const struct sieve_frame *f = run->frame; f != NULL;
	     f = f->parent) {
		if (f->global == global && slice_eq(f->script->name, name))
			sieve_fail(
				run,
				"include: the script \"%.*s\" includes itself",
				SIEVE_QUOTE(name));
	}
	if (run->frame->depth == SIEVE_INCLUDE_DEPTH_MAX)
		sieve_fail(run, "include: scripts are nested more than %d deep",
			   SIEVE_INCLUDE_DEPTH_MAX);
	if (++run->stage.includes > SIEVE_INCLUDES_MAX)
		sieve_fail(run, "include: more than %d scripts are included",
			   SIEVE_INCLUDES_MAX);
	return sieve_running(run);
}

static void run_include(struct sieve_run *run, const struct sieve_node *node)
{
	struct slice name = node->args[0].items->text;
	bool global = sieve_has(node, SIEVE_TAG_GLOBAL);
	struct sieve_error error = { .line = 0 };
	struct sieve_script *script = NULL;
	enum err err = ERR_NOTFOUND;

	if (!sieve_spend(run, INCLUDE_WORK + name.len) ||
	    (sieve_has(node, SIEVE_TAG_ONCE) &&
	     was_included(run, name, global)) ||
	    !may_include(run, name, global))
		return;
	if (run->host->include != NULL)
		err = run->host->include(run->env->arg, name, global, &script,
					 &error);
	if (err == ERR_NOTFOUND) {
		if (!sieve_has(node, SIEVE_TAG_OPTIONAL))
			sieve_fail(run,
				   "include: the %s script \"%.*s\" does not "
				   "exist",
				   global ? "global" : "personal",
				   SIEVE_QUOTE(name));
	} else if (err == ERR_SYNTAX || err == ERR_LIMIT) {
		sieve_fail(run, "include: \"%.*s\", line %u: %s",
			   SIEVE_QUOTE(name), error.line, error.text);
	} else if (sieve_host_ok(run, err)) {
		note_included(run, name, global);
		/* The host may have had to compile it. */
		if (sieve_spend(run, sieve_script_memory(script)))
			run_script(run, script, global);
	}
	sieve_script_unref(&script);
}

/* Commands */

static void run_command(struct sieve_run *run, const struct sieve_node *node)
{
	switch (node->op) {
	case SIEVE_OP_REQUIRE:
	case SIEVE_OP_GLOBAL:
		break;
	case SIEVE_OP_STOP:
		run->state = SIEVE_STOPPED;
		break;
	case SIEVE_OP_RETURN:
		run->state = SIEVE_RETURNED;
		break;
	case SIEVE_OP_INCLUDE:
		run_include(run, node);
		break;
	case SIEVE_OP_DISCARD:
		run->stage.keep_cancelled = true;
		break;
	case SIEVE_OP_KEEP:
	case SIEVE_OP_FILEINTO:
		sieve_store(run, node);
		break;
	case SIEVE_OP_REDIRECT:
		sieve_redirect(run, node);
		break;
	case SIEVE_OP_REJECT:
	case SIEVE_OP_EREJECT:
		sieve_reject(run, node);
		break;
	case SIEVE_OP_VACATION:
		sieve_vacation(run, node);
		break;
	case SIEVE_OP_SETFLAG:
	case SIEVE_OP_ADDFLAG:
	case SIEVE_OP_REMOVEFLAG:
	case SIEVE_OP_MARK:
	case SIEVE_OP_UNMARK:
		sieve_change_flags(run, node);
		break;
	case SIEVE_OP_SET:
		sieve_set(run, node);
		break;
	case SIEVE_OP_IF:
	case SIEVE_OP_ELSIF:
	case SIEVE_OP_ELSE:
	case SIEVE_OPS:
		SIEVE_TEST_LIST(SIEVE_CASE)
		PANIC("%d is not a simple command", node->op);
	}
}

static void run_block(struct sieve_run *run, const struct sieve_node *node)
{
	bool taken = false; /* a branch of the current "if" */

	for (; node != NULL && sieve_running(run); node = node->next) {
		run->line = node->line;
		if (!sieve_spend(run, COMMAND_WORK))
			return;
		arena_clear(&run->scratch);
		if (node->op == SIEVE_OP_IF)
			taken = false;
		if (node->tests == NULL && node->op != SIEVE_OP_ELSE) {
			run_command(run, node);
		} else if (!taken) {
			taken = node->tests == NULL ||
				sieve_test(run, node->tests);
			if (taken)
				run_block(run, node->block);
		}
	}
}

/* The sequence */

/* Runs one script of the sequence. Returns whether the message is still kept.
 */
static bool run_stage(struct sieve_run *run, const struct sieve_script *script)
{
	struct sieve_stage *stage = &run->stage;
	struct slice flags = arena_slice(&run->arena, buf_slice(&run->flags));
	uint64_t trial = run->env->work_trial;

	*stage =
		(struct sieve_stage){ .first_action = sieve_action_count(run) };
	run->work.limit = run->work.used + SIEVE_WORK_MAX;
	if (trial > 0 && trial < run->work.limit)
		run->work.limit = trial;
	note_included(run, script->name, false);
	run_script(run, script, false);
	for (struct sieve_global *g = stage->globals; g != NULL; g = g->next)
		buf_fini(&g->value);
	if (run->state == SIEVE_STOPPED)
		run->state = SIEVE_RUNNING;
	if (sieve_running(run)) {
		sieve_commit_duplicates(run);
		return stage->kept || !stage->keep_cancelled;
	}
	run->actions.len = stage->first_action * sizeof(struct sieve_action);
	stage->kept = false;
	buf_clear(&run->flags);
	buf_add_slice(&run->flags, flags);
	return true;
}

static void finish(struct sieve_run *run)
{
	struct sieve_result *result = run->result;

	if (run->state != SIEVE_ABORTED) {
		result->action_count = sieve_action_count(run);
		result->actions = (void *)arena_dup(
			&result->arena, run->actions.data, run->actions.len);
		result->duplicate_count =
			run->duplicates.len / sizeof(struct sieve_duplicate);
		result->duplicates =
			(void *)arena_dup(&result->arena, run->duplicates.data,
					  run->duplicates.len);
	}
	result->work = run->work.used;
	sieve_body_free(&run->body);
	mail_charsets_fini(&run->charsets);
	buf_fini(&run->flags);
	buf_fini(&run->actions);
	buf_fini(&run->duplicates);
	buf_fini(&run->fields);
	buf_fini(&run->text);
	arena_fini(&run->scratch);
	arena_fini(&run->arena);
}

enum err sieve_run(struct sieve_script *const *scripts, size_t count,
		   const struct sieve_message *message,
		   const struct sieve_env *env, struct sieve_result *result_r)
{
	static const struct sieve_host no_host;
	struct sieve_run run = {
		.message = message,
		.env = env,
		.host = env->host != NULL ? env->host : &no_host,
		.result = result_r,
	};
	bool kept = true;

	*result_r = (struct sieve_result){ .actions = NULL };
	for (size_t i = 0; i < count && kept && sieve_running(&run); i++) {
		if (scripts[i] != NULL)
			kept = run_stage(&run, scripts[i]);
	}
	if (kept)
		sieve_final_keep(&run);
	finish(&run);
	return run.err;
}

void sieve_result_fini(struct sieve_result *result)
{
	arena_fini(&result->arena);
	*result = (struct sieve_result){ .actions = NULL };
}
