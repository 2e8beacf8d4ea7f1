/*
 * restore.records: proposes what the plan of each record asks for (records.h).
 *
 *   {"records":[...], "overwrite":bool, "cluster", "index", "time_ms",
 *    "with_credentials":bool, "only_data":bool}
 *
 * The keys of "not_restored" in the answer say what could not return.
 */
#include "cluster/access/access.h"
#include "cluster/directory/accounts/roster.h"
#include "node/core/trust/trust.h"
#include "node/flow/sealing.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_call.h"
#include "server/admin/backup/mail_query.h"
#include "server/admin/backup/records.h"
#include "server/accounts/login/login_bind.h"

/* Commands for one record; the groups of a user need the most. */
#define STEPS_MAX (2 * GROUPS_OF_USER_MAX + 1)

#define WHAT_MAX (NAMES_MAILBOX_MAX + 64)

struct restoring {
	struct record_step step;
	struct arena arena;
	char what[WHAT_MAX]; /* for the text of a failure */
	size_t bound;        /* records that bind_next has passed */
};

static void fini(struct admin_call *call)
{
	struct restoring *restoring = call->state;

	arena_fini(&restoring->arena);
	json_decref(restoring->step.losses);
}

static void go_to(struct admin_call *call, size_t at)
{
	struct restoring *restoring = call->state;
	const json_t *records = json_object_get(call->args, "records");

	arena_clear(&restoring->arena);
	restoring->step = (struct record_step){
		.node = call->node,
		.txn = restoring->step.txn,
		.records = records,
		.losses = restoring->step.losses ? restoring->step.losses
						 : json_object(),
		.at = at,
		.record = json_array_get(records, at),
		.arena = &restoring->arena,
		.overwrite = field_flag(call->args, "overwrite"),
		.with_credentials = field_flag(call->args, "with_credentials"),
		.only_data = field_flag(call->args, "only_data"),
		.has_dormant = node_has(call->node, FEATURE_DORMANT),
		.has_locks = node_has(call->node, FEATURE_LOCKS),
	};
}

/* The leader cannot tell restored keys from those that a login has learned. */
static bool needs_master(const struct node *node, struct record_step *step)
{
	return step->kind == DIRECTORY_ACCOUNT_SET &&
	       trust_of(node, node->identity.node) != TRUST_FULL &&
	       !trust_only_votes(node) && /* see trust_check_own */
	       account_is_privileged(step->txn, record_text(step, "name"));
}

/* ERR_END: all records are restored. */
static enum err plan_next(struct admin_call *call, struct record_step *step)
{
	for (; step->record; go_to(call, step->at + 1)) {
		record_plan *plan =
			record_plan_of(field_string(step->record, "kind"));
		enum err err;

		if (!plan)
			return ERR_VERSION;
		if (step->done == STEPS_MAX)
			return ERR_LIMIT;
		step->body = admin_body(call);
		step->source =
			record_source_of(call->node, step->txn, call->args);
		step->default_domain =
			user_names_default_domain(call->node->settings);
		err = plan(step);
		if (!err && needs_master(call->node, step))
			return ERR_DENIED;
		if (err != ERR_END)
			return err;
	}
	return ERR_END;
}

static void note_losses(struct record_step *step, struct slice payload)
{
	struct buf text = { 0 };

	for (; undo_loss_next(&payload, &text); buf_clear(&text))
		field_set(step->losses, buf_cstr(&text), json_true());
	buf_fini(&text);
}

/*
 * A backup may have accounts that were never bound. A source that is down must
 * not stop a restore: they are then bound when it is back.
 */
static void bind_next(void *owner, enum err err,
		      enum binding binding unused_arg)
{
	struct admin_call *call = owner;
	struct restoring *restoring = call->state;
	const struct record_step *step = &restoring->step;

	while (!err && restoring->bound < json_array_size(step->records)) {
		const json_t *record =
			json_array_get(step->records, restoring->bound++);

		if (field_is(record, "kind", "user")) {
			login_bind(
				call->node,
				field_text(record, "name", &restoring->arena),
				true, bind_next, call);
			return;
		}
	}
	admin_shortfall(call, "not_restored", json_object_size(step->losses),
			"not everything was restored");
	admin_ok(call, FIELDS("not_restored", json_incref(step->losses)));
}

static void advance(struct admin_call *call);

static void propose_next(struct admin_call *call)
{
	struct restoring *restoring = call->state;
	struct record_step *step = &restoring->step;
	enum err err;

	if (step->kind == DIRECTORY_USER_RESTORE)
		note_losses(step, buf_slice(&call->proposal.result));
	step->txn = call->txn;
	err = plan_next(call, step);
	if (store_txn_error(step->txn))
		err = store_txn_error(step->txn);
	(void)admin_end_txn(call);
	if (err == ERR_END) {
		bind_next(call, ERR_NONE, BINDING_NEEDLESS);
		return;
	}
	step->done++;
	(void)snprintf(restoring->what, sizeof(restoring->what),
		       "cannot restore the %s \"%s\"",
		       field_string(step->record, "kind"),
		       field_string(step->record, "name"));
	admin_propose(call, 0, step->kind, err, restoring->what, advance);
}

static void advance(struct admin_call *call)
{
	admin_read(call, propose_next);
}

static void has_key(struct admin_call *call)
{
	if (call->flow.err)
		admin_fail(
			call, call->flow.err,
			"cannot restore second factors, DKIM keys or backends' "
			"passwords: " SEALING_UNAVAILABLE);
	else
		admin_read_index(call, advance);
}

void admin_restore_records(struct admin_call *call)
{
	admin_new_state(call, sizeof(struct restoring), fini);
	go_to(call, 0);
	if (records_have_secret(json_object_get(call->args, "records")))
		admin_start(call, sealing_wait.steps, sealing_wait.count,
			    has_key);
	else
		admin_read_index(call, advance);
}
