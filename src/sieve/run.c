/*
 * The control flow: the sequence of scripts, blocks, and include (RFC 6609).
 */
#include "sieve/run.h"

#include "base/panic.h"
#include "sieve/salvage.h"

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

void sieve_skip(struct sieve_run *run, const char *fmt, ...)
{
	struct sieve_result *result = run->result;
	va_list args;

	if (result->skipped || !sieve_running(run))
		return;
	result->skipped = true;
	result->skipped_script = sieve_retain(run, run->frame->script->name);
	va_start(args, fmt);
	sieve_error_set(&result->skipped_error, run->line, fmt, args);
	va_end(args);
}

void sieve_run_bad(struct sieve_run *run, const struct sieve_node *node)
{
	struct slice reason = node->args[0].items->text;

	if (node->number == SIEVE_BAD_FAIL)
		sieve_fail(run, "%.*s", SLICE_FMT(reason));
	sieve_skip(run, "%.*s; the rule is skipped", SLICE_FMT(reason));
	if (node->op == SIEVE_OP_BAD_TEST)
		run->undecided = true;
	else if (node->number != SIEVE_BAD_SEND)
		run->stage.skipped = true;
	run->doubtful |= node->number == SIEVE_BAD_STEERS;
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

static void run_discard(struct sieve_run *run)
{
	run->stage.keep_cancelled = true;
	if (run->result->discard_line != 0)
		return;
	run->result->discard_script =
		sieve_retain(run, run->frame->script->name);
	run->result->discard_line = run->line;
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

/* RFC 5703 section 3: an inner loop visits what the outer one's part holds. */
static void run_loop(struct sieve_run *run, const struct sieve_node *node)
{
	const struct mime_part *outer = run->part;

	run->part = outer != NULL ? outer->child : sieve_salvage_parts(run);
	while (run->part != NULL && sieve_spend(run, COMMAND_WORK)) {
		run_block(run, node->block);
		run->part = mime_part_next(run->part, outer);
	}
	run->part = outer;
	if (run->state == SIEVE_BREAKING && --run->breaks == 0)
		run->state = SIEVE_RUNNING;
}

static void run_jump(struct sieve_run *run, const struct sieve_node *node)
{
	if (node->op == SIEVE_OP_BREAK) {
		run->state = SIEVE_BREAKING;
		run->breaks = node->number;
	} else {
		run->state = node->op == SIEVE_OP_STOP ? SIEVE_STOPPED
						       : SIEVE_RETURNED;
	}
}

static void run_error(struct sieve_run *run, const struct sieve_node *node)
{
	struct slice text = sieve_expand(run, node->args[0].items);

	sieve_fail(run, "the script reports: \"%.*s\"", SLICE_FMT(text));
}

static void run_command(struct sieve_run *run, const struct sieve_node *node)
{
	switch (node->op) {
	case SIEVE_OP_REQUIRE:
	case SIEVE_OP_GLOBAL:
		break;
	case SIEVE_OP_STOP:
	case SIEVE_OP_RETURN:
	case SIEVE_OP_BREAK:
		run_jump(run, node);
		break;
	case SIEVE_OP_INCLUDE:
		run_include(run, node);
		break;
	case SIEVE_OP_DISCARD:
		run_discard(run);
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
	case SIEVE_OP_EXTRACTTEXT:
		sieve_set(run, node);
		break;
	case SIEVE_OP_NOTIFY:
		sieve_notify(run, node);
		break;
	case SIEVE_OP_DENOTIFY:
		sieve_denotify(run, node);
		break;
	case SIEVE_OP_ADDHEADER:
	case SIEVE_OP_DELETEHEADER:
		sieve_edit_header(run, node);
		break;
	case SIEVE_OP_FOREVERYPART:
		run_loop(run, node);
		break;
	case SIEVE_OP_ERROR:
		run_error(run, node);
		break;
	case SIEVE_OP_BAD_COMMAND:
		sieve_run_bad(run, node);
		break;
	case SIEVE_OP_IF:
	case SIEVE_OP_ELSIF:
	case SIEVE_OP_ELSE:
	case SIEVE_OPS:
		SIEVE_TEST_LIST(SIEVE_CASE)
		PANIC("%d is not a simple command", node->op);
	}
}

/* Leaves out a branch whose test is undecided, and the branches after it. */
static void skip_branches(struct sieve_run *run, const struct sieve_node *node)
{
	run->stage.skipped = true;
	do {
		for (const struct sieve_node *n = node->block;
		     n != NULL && sieve_spend(run, 1); n = n->next)
			run->doubtful |= sieve_op_steers(n->op);
		node = node->next;
	} while (node != NULL &&
		 (node->op == SIEVE_OP_ELSIF || node->op == SIEVE_OP_ELSE));
}

/* Runs an if, elsif or else. False: the next branch has its turn. */
static bool run_branch(struct sieve_run *run, const struct sieve_node *node)
{
	bool holds = node->tests == NULL || sieve_test(run, node->tests);

	if (node->tests != NULL && run->undecided) {
		skip_branches(run, node);
		return true;
	}
	if (holds)
		run_block(run, node->block);
	return holds;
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
			taken = run_branch(run, node);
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
	struct slice header = run->retained;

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
		(void)sieve_edited_header(run);
		if ((stage->skipped || run->doubtful) &&
		    !sieve_stage_has(run, SIEVE_STORE)) {
			/* The message might not have reached the next script.
			 */
			run->doubtful = true;
			return true;
		}
		return stage->kept || !stage->keep_cancelled;
	}
	run->actions.len = stage->first_action * sizeof(struct sieve_action);
	stage->kept = false;
	run->retained = header;
	buf_set(&run->flags, flags);
	return true;
}

static void run_epilogue(struct sieve_run *run)
{
	size_t count = sieve_action_count(run);

	if (run->env->epilogue == NULL || !sieve_running(run) ||
	    count >= SIEVE_ACTIONS_MAX)
		return;
	(void)run_stage(run, run->env->epilogue);
	run->result->epilogue_replies = sieve_action_count(run) > count;
}

/* A notice of rejection is about the message as it came. */
static void add_subjects(struct sieve_run *run)
{
	for (size_t i = 0; i < sieve_action_count(run); i++) {
		struct sieve_action *action = sieve_action_at(run, i);
		bool is_edited =
			action->header.len > 0 && action->kind != SIEVE_REJECT;

		if (sieve_delivers(action))
			continue;
		buf_clear(&run->text);
		sieve_reply_subject(is_edited ? action->header
					      : run->message->header,
				    &run->text);
		action->subject =
			arena_slice(&run->result->arena, buf_slice(&run->text));
	}
}

static void finish(struct sieve_run *run)
{
	struct sieve_result *result = run->result;

	if (run->state != SIEVE_ABORTED) {
		add_subjects(run);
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
	buf_fini(&run->window);
	sieve_header_fini(&run->top);
	sieve_header_fini(&run->inner);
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

	run.header = &run.top;
	*result_r = (struct sieve_result){ .actions = NULL };
	for (size_t i = 0; i < count && kept && sieve_running(&run); i++) {
		if (scripts[i] != NULL)
			kept = run_stage(&run, scripts[i]);
	}
	if (kept)
		sieve_final_keep(&run);
	run_epilogue(&run);
	finish(&run);
	return run.err;
}

void sieve_result_fini(struct sieve_result *result)
{
	arena_fini(&result->arena);
	*result = (struct sieve_result){ .actions = NULL };
}
