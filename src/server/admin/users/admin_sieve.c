/*
 * The requests of `murderctl sieve`. "name" is the user, "script" the name of a
 * script, and "text" and "message" are in base64. The requests for attached
 * scripts have "place" instead of "script".
 */
#include "base/text/base64.h"
#include "cluster/directory/accounts/scripts.h"
#include "server/admin/accounts/admin_bind.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/protocols/managesieve/script_check.h"
#include "server/mail/sieve/user_run.h"

struct state {
	admin_step *next;
	struct script_owner owner;
	struct slice script;
	bool attached;
	struct buf *text;
	struct buf *message;
	const char *fault;           /* why the script does not compile */
	enum script_verdict verdict; /* of one that is stored by force */
	enum err err;
	json_t *result;
};

static void fail(struct admin_call *call, enum err err, const char *why)
{
	const struct state *state = call->state;

	if (state->script.len > 0)
		admin_fail(call, err, "script \"%.*s\" of %.*s: %s",
			   SLICE_FMT(state->script),
			   SLICE_FMT(state->owner.name), why);
	else
		admin_fail(call, err, "%.*s: %s", SLICE_FMT(state->owner.name),
			   why);
}

/* ---- the user ---- */

static void user_found(struct admin_call *call)
{
	struct state *state = call->state;
	struct directory_backend backend;
	bool foreign = directory_home_has_backend(
		directory_user_home(call->txn, call->user.name, &backend));

	state->owner.name = call->user.name;
	state->owner.id = call->user.id;
	state->script =
		admin_text_or_none(call, state->attached ? "place" : "script");
	if (foreign && !state->attached)
		fail(call, ERR_CANNOT,
		     "the user's scripts are on a foreign backend; use a "
		     "ManageSieve client, or `murderctl migrate user`");
	else if (state->script.data && script_name_check(state->script))
		fail(call, ERR_INVALID, script_refusal(ERR_INVALID));
	else if (base64_decode(admin_text_or_none(call, "text"), state->text) ||
		 base64_decode(admin_text_or_none(call, "message"),
			       state->message))
		fail(call, ERR_SYNTAX, "the request has invalid base64");
	else
		state->next(call);
}

static void start(struct admin_call *call, bool attached, admin_step *next)
{
	struct state *state = admin_new_state(call, sizeof(*state), NULL);

	state->next = next;
	state->attached = attached;
	state->text = admin_buf(call);
	state->message = admin_buf(call);
	admin_user_name_find(call, user_found);
}

static void begin(struct admin_call *call, admin_step *next)
{
	start(call, false, next);
}

/* These work for a user on a foreign backend too, ahead of the migration. */
static void begin_attached(struct admin_call *call, admin_step *next)
{
	struct slice place = admin_text_or_none(call, "place");

	if (!script_is_place(place))
		admin_fail(
			call, ERR_INVALID,
			"the place \"%.*s\" is not valid; give before or after",
			SLICE_FMT(place));
	else
		start(call, true, next);
}

/* ---- list, get ---- */

static json_t *script_json(const struct script *script)
{
	return FIELDS("name", script->name, "bytes", script->text.len, "active",
		      script->active);
}

/* Ends the walk. */
static json_t *scripts_json(struct directory_walk *walk)
{
	json_t *scripts = json_array();
	struct script script;

	while (script_next(walk, &script))
		field_append(scripts, script_json(&script));
	directory_walk_end(walk);
	return scripts;
}

static void list(struct admin_call *call)
{
	const struct state *state = call->state;
	struct directory_walk walk;
	json_t *result;

	script_walk(&walk, call->txn, state->owner.id);
	result = FIELDS("scripts", scripts_json(&walk));
	script_walk_attached(&walk, call->txn, state->owner.id);
	field_set(result, "attached", scripts_json(&walk));
	admin_ok(call, result);
}

void admin_sieve_list(struct admin_call *call)
{
	begin(call, list);
}

static bool find(const struct state *state, struct store_txn *txn,
		 struct script *script_r)
{
	if (state->attached)
		return script_find_attached(txn, state->owner.id, state->script,
					    script_r);
	if (state->script.data)
		return script_find(txn, state->owner.id, state->script,
				   script_r);
	return script_find_active(txn, state->owner.id, script_r);
}

static void get(struct admin_call *call)
{
	const struct state *state = call->state;
	struct script script;
	json_t *result;

	if (!find(state, call->txn, &script)) {
		fail(call, ERR_NOTFOUND,
		     state->script.data ? script_refusal(ERR_NOTFOUND)
					: "no script is active");
		return;
	}
	result = script_json(&script);
	base64_encode(script.text, state->text);
	field_set(result, "base64", buf_slice(state->text));
	admin_ok(call, result);
}

void admin_sieve_get(struct admin_call *call)
{
	begin(call, get);
}

void admin_sieve_attached(struct admin_call *call)
{
	begin_attached(call, get);
}

/* ---- put, activate, deactivate, delete ---- */

static void changed(struct admin_call *call)
{
	const struct state *state = call->state;

	if (state->fault)
		admin_warn(call, "script \"%.*s\" is stored, but %s: %s",
			   SLICE_FMT(state->script),
			   state->verdict == SCRIPT_BROKEN
				   ? "does not compile"
				   : "not all of it works here",
			   state->fault);
	admin_done(call);
}

/* False: the call has failed. */
static bool describe_change(struct admin_call *call, bool deletes)
{
	const struct state *state = call->state;
	const char *verb = deletes ? "delete" : "replace";
	struct script old = { 0 };
	bool exists = find(state, call->txn, &old);
	bool loses = exists &&
		     (deletes || !slice_eq(old.text, buf_slice(state->text)));

	if (deletes && (!exists || (old.active && !state->attached))) {
		enum err err = exists ? ERR_INUSE : ERR_NOTFOUND;

		fail(call, err, script_refusal(err));
		return false;
	}
	admin_would(call, loses ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s the %sscript \"%.*s\" of %.*s (%zu bytes)",
		    loses ? verb : "store", state->attached ? "attached " : "",
		    SLICE_FMT(state->script), SLICE_FMT(state->owner.name),
		    loses ? old.text.len : state->text->len);
	return true;
}

static void propose(struct admin_call *call, uint16_t kind, enum err err,
		    const char *what)
{
	call->explain = script_refusal;
	if (admin_is_preview(call) &&
	    !describe_change(call, kind == DIRECTORY_SCRIPT_DELETE))
		return;
	admin_propose(call, 0, kind, err, what, changed);
}

static void compile(struct admin_call *call)
{
	struct state *state = call->state;

	if (admin_filled(call, "force"))
		state->verdict =
			script_forecast(call->node, buf_slice(state->text),
					&call->arena, &state->fault);
	else
		state->fault =
			script_fault(buf_slice(state->text), &call->arena);
}

static void store(struct admin_call *call)
{
	struct state *state = call->state;
	const struct directory_script_put command = {
		.owner = state->owner,
		.name = state->script,
		.text = buf_slice(state->text),
		.activate = admin_filled(call, "activate"),
		.attached = state->attached,
	};

	if (state->fault && !admin_filled(call, "force"))
		fail(call, ERR_SYNTAX, state->fault);
	else
		propose(call, DIRECTORY_SCRIPT_PUT,
			directory_script_put_encode(&command, admin_body(call)),
			state->attached ? "sieve attach" : "sieve put");
}

static void put_compiled(struct admin_call *call)
{
	admin_read(call, store);
}

static void put_bound(struct admin_call *call)
{
	admin_on_pool(call, compile, put_compiled);
}

static void put(struct admin_call *call)
{
	const struct state *state = call->state;

	if (state->text->len > SCRIPT_SIZE_MAX)
		fail(call, ERR_TOO_BIG, script_refusal(ERR_TOO_BIG));
	else
		admin_bind_before_data(call, state->owner.name, put_bound);
}

void admin_sieve_put(struct admin_call *call)
{
	begin(call, put);
}

void admin_sieve_attach(struct admin_call *call)
{
	begin_attached(call, put);
}

static void activate(struct admin_call *call)
{
	const struct state *state = call->state;
	const struct directory_script_activate command = { state->owner,
							   state->script };

	propose(call, DIRECTORY_SCRIPT_ACTIVATE,
		directory_script_activate_encode(&command, admin_body(call)),
		state->script.data ? "sieve activate" : "sieve deactivate");
}

/* Without "script" it deactivates. */
void admin_sieve_activate(struct admin_call *call)
{
	begin(call, activate);
}

static void delete_script(struct admin_call *call)
{
	const struct state *state = call->state;
	const struct directory_script_delete command = { state->owner,
							 state->script,
							 state->attached };

	propose(call, DIRECTORY_SCRIPT_DELETE,
		directory_script_delete_encode(&command, admin_body(call)),
		state->attached ? "sieve detach" : "sieve delete");
}

void admin_sieve_delete(struct admin_call *call)
{
	begin(call, delete_script);
}

void admin_sieve_detach(struct admin_call *call)
{
	begin_attached(call, delete_script);
}

/* ---- test ---- */

static json_t *describe(const struct user_run *run)
{
	json_t *lines = json_array();
	struct buf text = { 0 };

	if (run->broken.len > 0)
		buf_printf(&text,
			   "script \"%.*s\" does not compile: line %u: %s\n",
			   SLICE_FMT(run->broken), run->broken_error.line,
			   run->broken_error.text);
	sieve_describe(&run->result, &text);
	for (struct slice rest = buf_slice(&text); rest.len > 0;)
		field_append(lines, slice_cut(&rest, '\n'));
	buf_fini(&text);
	return json_pack("{s:o, s:i}", "lines", lines, "failed",
			 run->result.failed || run->result.skipped ||
				 run->broken.len > 0);
}

static void test_run(struct admin_call *call)
{
	struct store_env *env = replica_env(node_directory(call->node));
	struct state *state = call->state;
	struct user_run run = {
		.node = call->node,
		.user = state->owner.name,
		.user_id = state->owner.id,
		.message = { .header = buf_slice(state->message),
			     .size = field_number(call->args, "size"),
			     .sender = admin_text_or_none(call, "from"),
			     .recipient = admin_text_or_none(call, "to") },
	};
	struct sieve_error error;

	if (json_object_get(call->args, "text") &&
	    sieve_compile(SLICE_LIT("test"), buf_slice(state->text),
			  &run.script, &error)) {
		state->fault =
			script_fault(buf_slice(state->text), &call->arena);
		return;
	}
	state->err = env ? store_read_begin(env, &run.txn) : ERR_UNAVAILABLE;
	if (!state->err) {
		if (run.message.recipient.len == 0)
			run.message.recipient =
				user_run_address(&run, &call->arena);
		state->err = user_run(&run);
		if (!state->err)
			state->result = admin_keep(call, describe(&run));
		user_run_fini(&run);
		store_end(&run.txn);
	}
	sieve_script_unref(&run.script);
}

static void report_test(struct admin_call *call)
{
	const struct state *state = call->state;

	admin_shortfall(call, "failed", field_number(state->result, "failed"),
			"the script has failed");
	admin_ok(call, json_incref(state->result));
}

static void tested(struct admin_call *call)
{
	struct state *state = call->state;

	if (state->fault)
		admin_fail(call, ERR_SYNTAX, "the script does not compile: %s",
			   state->fault);
	else if (state->err == ERR_CANNOT)
		admin_fail(call, ERR_CANNOT, USER_RUN_FAILED "; see the log");
	else if (state->err)
		fail(call, state->err, err_text(state->err));
	else
		report_test(call);
}

static void test(struct admin_call *call)
{
	admin_on_pool(call, test_run, tested);
}

void admin_sieve_test(struct admin_call *call)
{
	begin(call, test);
}
