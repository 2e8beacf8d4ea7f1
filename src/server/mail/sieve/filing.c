/*
 * The results of a filing's steps (filing.h).
 */
#include "server/mail/sieve/filing.h"

#include "base/pack.h"
#include "node/core/node_read.h"
#include "server/core/settings/majority.h"
#include "server/mail/sieve/folders.h"
#include "server/mail/sieve/site.h"

static void add_problem(struct filing *filing, struct slice script,
			uint32_t line, const char *reason)
{
	if (filing->problem_count < ARRAY_LEN(filing->problems))
		filing->problems[filing->problem_count++] =
			(struct filing_problem){ script, line, reason, false };
}

void filing_miss(struct filing *filing, size_t action, const char *why)
{
	const struct sieve_action *missed = &filing->run.result.actions[action];
	size_t count = filing->problem_count;

	add_problem(filing, missed->script, missed->line,
		    arena_printf(&filing->step_arena, "the folder \"%.*s\" %s",
				 SLICE_FMT(missed->store.mailbox), why));
	if (filing->problem_count > count)
		filing->problems[count].is_of_step = true;
}

void filing_forget_misses(struct filing *filing)
{
	size_t kept = 0;

	for (size_t i = 0; i < filing->problem_count; i++)
		if (!filing->problems[i].is_of_step)
			filing->problems[kept++] = filing->problems[i];
	filing->problem_count = kept;
}

static void note_lost_keywords(struct filing *filing, size_t action,
			       struct slice example, const char *why)
{
	const struct sieve_action *store = &filing->run.result.actions[action];

	add_problem(filing, store->script, store->line,
		    arena_printf(&filing->arena,
				 "the message is stored without keywords such "
				 "as \"%.*s\": %s",
				 SLICE_FMT(example), why));
}

/* False: that copy of the outcome has none. */
static bool drop_keywords(struct filing *filing, size_t copy, const char *why)
{
	const struct mailgroup_keyword_list *keywords =
		&filing->outcome.copies[copy].keywords;

	if (keywords->count == 0)
		return false;
	filing->without_keywords |= 1ull << filing->copy_actions[copy];
	note_lost_keywords(filing, filing->copy_actions[copy],
			   keywords->names[0], why);
	return true;
}

void filing_fail(struct filing *filing, size_t action, const char *fmt, ...)
{
	const struct sieve_action *failed = &filing->run.result.actions[action];
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	add_problem(filing, failed->script, failed->line,
		    arena_dup(&filing->arena, text.data, text.len));
	buf_fini(&text);
	filing->failed |= 1ull << action;
	filing->falls_back |=
		failed->kind != SIEVE_VACATION && failed->kind != SIEVE_NOTIFY;
}

void filing_end(struct filing *filing, enum err err)
{
	filing->step = FILING_DONE;
	filing->err = err;
	filing->bounce = BOUNCE_NONE;
	if (err)
		filing->refusal = NULL;
}

static void only_keep(struct filing *filing, const char *reason)
{
	add_problem(filing, SLICE_NONE, 0, reason);
	filing->run.assumed_count = 0;
	filing->run.result.duplicate_count = 0;
	filing->failed = UINT64_MAX;
	filing->falls_back = true;
}

#define TOO_MUCH \
	"the scripts have too many actions, flags or tests for one delivery"

void filing_simplify(struct filing *filing)
{
	for (size_t i = filing->outcome.copy_count; i-- > 0;)
		if (drop_keywords(filing, i, TOO_MUCH))
			return;
	if (filing->failed == UINT64_MAX)
		filing_end(filing, ERR_LIMIT);
	else
		only_keep(filing, TOO_MUCH);
}

void filing_fini(struct filing *filing)
{
	user_run_fini(&filing->run);
	authors_verdicts_fini(&filing->senders);
	arena_fini(&filing->arena);
	arena_fini(&filing->step_arena);
}

/* ---- RUN ---- */

/* The vacation reply must not change which deliveries are the same. */
static size_t scripts_action_count(const struct sieve_result *result)
{
	return result->action_count - result->epilogue_replies;
}

static bool only_keeps(const struct sieve_result *result)
{
	const struct sieve_action *action = result->actions;

	return scripts_action_count(result) == 1 &&
	       action->kind == SIEVE_STORE && action->store.keep &&
	       action->store.flag_count == 0;
}

static void pack_action(const struct sieve_action *action, struct buf *out)
{
	pack_u8(out, (uint8_t)action->kind);
	switch (action->kind) {
	case SIEVE_STORE:
		pack_bytes(out, action->store.mailbox);
		pack_bytes(out, action->store.special_use);
		pack_var(out, action->store.flag_count);
		for (size_t i = 0; i < action->store.flag_count; i++)
			pack_bytes(out, action->store.flags[i]);
		break;
	case SIEVE_REDIRECT:
		pack_bytes(out, action->redirect.address);
		break;
	case SIEVE_VACATION:
		buf_add_slice(out, sha256_slice(&action->vacation.key));
		break;
	case SIEVE_NOTIFY:
		pack_bytes(out, action->notify.recipient);
		break;
	case SIEVE_REJECT:
		break;
	}
}

static void pack_actions(const struct sieve_result *result, struct buf *out)
{
	for (size_t i = 0; i < scripts_action_count(result); i++)
		pack_action(&result->actions[i], out);
}

/*
 * A message to two addresses of one user has one delivery key. If the scripts
 * treat them differently, the second must not pass for a retry of the first,
 * which may have been discarded.
 */
static void add_actions_to_key(struct filing *filing)
{
	struct buf text = { 0 };

	buf_add_slice(&text, sha256_slice(&filing->key));
	pack_bytes(&text, SLICE_LIT("actions"));
	pack_actions(&filing->run.result, &text);
	sha256(buf_slice(&text), &filing->home_key);
	buf_fini(&text);
}

static bool has_action(const struct sieve_result *result,
		       enum sieve_action_kind kind)
{
	for (size_t i = 0; i < result->action_count; i++)
		if (result->actions[i].kind == kind)
			return true;
	return false;
}

static bool is_supported(const struct user_run *run, unsigned effects)
{
	struct config_files files = { 0 };

	sieve_site_digests(run->site, &files);
	return majority_agrees(run->node, run->settings, &files, effects,
			       run->txn);
}

/* Junk and Trash are emptied unread, by expiry or by the user. */
static bool drops(const struct user_run *run)
{
	return run->is_junk || !has_action(&run->result, SIEVE_STORE);
}

static enum err run_only_stored(struct user_run *run)
{
	enum err err;

	user_run_fini(run);
	run->only_stored = true;
	err = user_run(run);
	run->only_stored = false;
	return err;
}

/*
 * After a run that drops the message. Scripts and settings that a majority
 * lacks must not be the cause: their reject is deferred, and their other
 * actions do not count.
 */
static enum err overrule(struct filing *filing)
{
	struct user_run *run = &filing->run;
	bool rejects = has_action(&run->result, SIEVE_REJECT);
	enum err err;

	if (!is_supported(run, CONFIG_FILTERS)) {
		err = run_only_stored(run);
		if (err)
			return err;
	} else if (is_supported(run, CONFIG_INFORMS)) {
		return ERR_NONE;
	}
	if (drops(run)) {
		if (is_supported(run, CONFIG_INFORMS))
			return ERR_NONE; /* the user's own wish */
		rejects |= has_action(&run->result, SIEVE_REJECT);
		filing->falls_back = true;
	}
	add_problem(filing, SLICE_NONE, 0,
		    "the message is not dropped, because " MAJORITY_DIFFERS);
	return rejects ? ERR_UNAVAILABLE : ERR_NONE;
}

static bool is_of_others(struct user_run *run, struct slice name)
{
	struct arena arena = { 0 };
	const struct folders folders = { run->settings,     run->txn,
					 run->user,         &arena,
					 &run->uses_groups, run->user_id };
	struct folder folder;
	enum err err = folders_find(&folders, name, &folder);
	bool is_other = (!err || err == ERR_NOTFOUND) && folder.name.len > 0 &&
			!names_is_owner(folder.name, run->user);

	arena_fini(&arena);
	return is_other;
}

/* Does it pass the message on to others, edit it, or mark it for deletion? */
static bool is_final(struct user_run *run, const struct sieve_action *action)
{
	const struct sieve_store *store = &action->store;

	if (action->kind != SIEVE_STORE)
		return action->kind == SIEVE_REDIRECT ||
		       action->kind == SIEVE_NOTIFY;
	for (size_t i = 0; i < store->flag_count; i++)
		if (slice_eq(store->flags[i], SLICE_LIT("\\Deleted")))
			return true;
	return action->header.len > 0 ||
	       (!store->keep && is_of_others(run, store->mailbox));
}

static bool has_final_action(struct user_run *run)
{
	for (size_t i = 0; i < run->result.action_count; i++)
		if (is_final(run, &run->result.actions[i]))
			return true;
	return false;
}

static struct sha256 digest_of(const struct sieve_result *result)
{
	struct buf text = { 0 };
	struct sha256 digest;

	pack_actions(result, &text);
	for (size_t i = 0; i < scripts_action_count(result); i++)
		pack_bytes(&text, result->actions[i].header);
	sha256(buf_slice(&text), &digest);
	buf_fini(&text);
	return digest;
}

static bool is_outvoted(const struct user_run *run, unsigned effects)
{
	struct config_files files = { 0 };

	sieve_site_digests(run->site, &files);
	return majority_opposes(run->node, run->settings, &files, effects,
				run->txn);
}

/*
 * After a run with a final action. If outvoted scripts may have a part in it,
 * it is left to another node: the majority's may want a copy for an archive.
 */
static enum err defer_if_outvoted(struct filing *filing)
{
	struct user_run *run = &filing->run;

	if (!is_outvoted(run, CONFIG_FILTERS | CONFIG_INFORMS))
		return ERR_NONE;
	if (!is_outvoted(run, CONFIG_INFORMS)) {
		const struct sha256 all = digest_of(&run->result);
		enum err err = run_only_stored(run);
		struct sha256 own;

		if (err)
			return err;
		own = digest_of(&run->result);
		if (sha256_eq(&all, &own))
			return ERR_NONE;
	}
	add_problem(filing, SLICE_NONE, 0,
		    "the message is deferred, because " MAJORITY_DIFFERS);
	return ERR_UNAVAILABLE;
}

/* Bit n: action n files into a folder that exists. */
static uint64_t find_folders(struct user_run *run)
{
	struct arena arena = { 0 };
	const struct folders folders = { run->settings,     run->txn,
					 run->user,         &arena,
					 &run->uses_groups, run->user_id };
	uint64_t found = 0;

	for (size_t i = 0; i < run->result.action_count; i++) {
		const struct sieve_action *action = &run->result.actions[i];
		const struct sieve_store *store = &action->store;
		struct folder folder;

		if (action->kind == SIEVE_STORE && !store->keep &&
		    (!folders_find_use(&folders, store->special_use, &folder) ||
		     !folders_find(&folders, store->mailbox, &folder)))
			found |= 1ull << i;
	}
	arena_fini(&arena);
	return found;
}

static void note_long_flags(struct filing *filing)
{
	const struct sieve_result *result = &filing->run.result;

	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		if (action->kind != SIEVE_STORE ||
		    action->store.left_out.len == 0)
			continue;
		note_lost_keywords(
			filing, i, action->store.left_out,
			arena_printf(&filing->arena,
				     "the flags are longer than %d bytes",
				     SIEVE_FLAGS_MAX));
		return;
	}
}

static enum err run_scripts(struct filing *filing)
{
	struct user_run *run = &filing->run;
	enum err err;

	if (!node_read_begin(run->node, 0, &run->txn))
		return ERR_UNAVAILABLE;
	err = user_run(run);
	if (!err && drops(run))
		err = overrule(filing);
	if (!err && has_final_action(run))
		err = defer_if_outvoted(filing);
	filing->seen = !err && run->tests_folders ? find_folders(run) : 0;
	store_end(&run->txn);
	return err;
}

void filing_run(struct filing *filing)
{
	struct user_run *run = &filing->run;
	const struct sieve_result *result = &run->result;
	enum err err;

	user_run_fini(run);
	filing->home_key = filing->key;
	filing->problem_count = 0;
	filing->checked = filing->falls_back = false;
	filing->failed = filing->stored = filing->sent = 0;
	filing->without_keywords = 0;
	memset(filing->creates, 0, sizeof(filing->creates));
	err = run_scripts(filing);
	if (err == ERR_MISSING_BODY) {
		filing->step = FILING_FETCH;
		return;
	}
	filing->step = FILING_CHECK;
	if (err == ERR_UNAVAILABLE) {
		filing_end(filing, err);
		return;
	}
	if (err == ERR_CANNOT || run->only_site)
		run->is_junk = true; /* it may be: calendars ignore it */
	if (err == ERR_CANNOT) {
		only_keep(filing, USER_RUN_FAILED);
		return;
	}
	if (run->broken.len > 0)
		add_problem(filing, run->broken, run->broken_error.line,
			    run->broken_error.text);
	if (!err && result->skipped)
		add_problem(filing, result->skipped_script,
			    result->skipped_error.line,
			    result->skipped_error.text);
	if (!err && result->failed)
		add_problem(filing, result->failed_script, result->error.line,
			    result->error.text);
	if (err || result->action_count > FILING_ACTIONS_MAX ||
	    result->duplicate_count > MAILGROUP_OUTCOME_IDS_MAX) {
		run->result.action_count = 0;
		only_keep(filing, TOO_MUCH);
	} else if (result->read_recipient && !only_keeps(result)) {
		add_actions_to_key(filing);
	}
	note_long_flags(filing);
}

/* ---- the other steps ---- */

void filing_created(struct filing *filing, enum err refusal)
{
	size_t action = filing->create_action;

	/* Another folder may just have got the special use: look once more. */
	if (++filing->creates[action] == 1 && refusal == ERR_CANNOT &&
	    filing->create_use != 0)
		return;
	if (refusal && refusal != ERR_EXISTS)
		filing_fail(filing, action,
			    "cannot create the folder \"%.*s\": %s",
			    SLICE_FMT(filing->run.result.actions[action]
					      .store.mailbox),
			    err_text(refusal));
}

void filing_rerun(struct filing *filing)
{
	filing->step = FILING_RUN;
	if (++filing->runs == FILING_RUNS_MAX)
		filing_end(filing, ERR_BUSY);
}

static void run_again(struct filing *filing, uint64_t seen)
{
	struct user_run *run = &filing->run;
	struct mailgroup_assumed *known = arena_zalloc(
		&filing->arena, run->assumed_count, sizeof(*known));

	for (size_t i = 0; i < run->assumed_count; i++)
		known[i] = (struct mailgroup_assumed){ run->assumed[i].key,
						       (seen >> i & 1) != 0 };
	run->known = known;
	run->known_count = run->assumed_count;
	filing_rerun(filing);
}

/*
 * The MTA tries again after a temporary failure, and if the user's quota has no
 * room for even one copy.
 */
static void copy_failed(struct filing *filing, size_t copy, enum err err)
{
	size_t action = filing->copy_actions[copy];
	const struct sieve_store *store;

	if (err == ERR_LIMIT &&
	    drop_keywords(filing, copy, "the folder has too many keywords"))
		return;
	/* The kept copy is the last, and takes the room of an earlier one. */
	if (action == FILING_FALLBACK && err == ERR_OVERQUOTA && copy > 0)
		action = filing->copy_actions[copy - 1];
	if (action == FILING_FALLBACK || err == ERR_INUSE ||
	    ((err == ERR_FULL || (err == ERR_OVERQUOTA && copy == 0)) &&
	     filing->step == FILING_HOME)) {
		filing_end(filing, err);
		if (err == ERR_OVERQUOTA)
			filing->bounce = BOUNCE_OVER_QUOTA;
		return;
	}
	store = &filing->run.result.actions[action].store;
	filing_fail(
		filing, action, "cannot store in \"%.*s\": %s",
		SLICE_FMT(store->keep ? SLICE_LIT("INBOX") : store->mailbox),
		err_text(err));
}

static void succeeded(struct filing *filing, bool retry)
{
	if (retry)
		filing->refusal = NULL;
	if (filing->step == FILING_SHARED && filing->outcome.send_count > 0)
		filing->sent |= 1ull << filing->send_actions[0];
	else if (filing->step == FILING_SHARED)
		filing->stored |= 1ull << filing->copy_actions[0];
	else if (filing->step == FILING_CHECK && !retry &&
		 !filing_only_refuses(filing))
		filing->checked = true;
	else
		filing_end(filing, ERR_NONE);
}

bool filing_take(struct filing *filing,
		 const struct mailgroup_outcome_result *result)
{
	if (result->err == ERR_MOVED || result->err == ERR_GONE)
		return false;
	switch (result->verdict) {
	case MAILGROUP_OUTCOME_DONE:
	case MAILGROUP_OUTCOME_RETRY:
		succeeded(filing, result->verdict == MAILGROUP_OUTCOME_RETRY);
		break;
	case MAILGROUP_OUTCOME_RERUN:
		run_again(filing, result->seen);
		break;
	case MAILGROUP_OUTCOME_REFUSED:
		if (filing->step == FILING_SHARED &&
		    filing->outcome.copy_count > 0)
			copy_failed(filing, 0, result->err);
		else
			filing_end(filing, ERR_BUSY);
		break;
	case MAILGROUP_OUTCOME_COPY_FAILED:
		copy_failed(filing, result->failed, result->err);
		break;
	case MAILGROUP_OUTCOME_SEND_FAILED:
		if (filing->forward_to.len > 0) {
			filing_end(filing, ERR_BUSY);
			break;
		}
		filing_fail(filing, filing->send_actions[result->failed],
			    "the user has reached the limit of %d messages or "
			    "%llu bytes in the outgoing queue",
			    OUTBOX_USER_MESSAGES_MAX, OUTBOX_USER_BYTES_MAX);
		break;
	}
	return true;
}
