/*
 * LOOK, twice a second: does this node lead, and is it time?
 * -> PASSWORD (worker) -> RUN (reconciling.h) -> NOTE (a command) -> LOOK ...
 *
 * Failures: a run that failed is repeated soon, unless people have to look at
 * it. Removals above the limit are never done by this node's own will.
 */
#include "server/migration/federation/reconciler.h"

#include <string.h>

#include "base/digest.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "cluster/directory/directory_command.h"
#include "io/text_file.h"
#include "node/core/admin_string.h"
#include "node/core/node_read.h"
#include "node/flow/flow.h"
#include "server/core/outbound/master_place.h"

#define LOOK_MS 500
#define RETRY_MS 60000 /* after a failure */
#define WHY_MAX 300    /* octets: the row has 4,096 */

/* The directory's setting that has the last result. */
#define SETTING SLICE_LIT("reconcile")

struct reconciler {
	struct node *node;
	struct timer timer;
	bool leads;
	uint64_t next_ms; /* monotonic: the next run */

	struct flow start; /* reads the password */
	struct buf password;
	struct reconciling *run; /* NULL: none is under way */

	struct flow note;
	json_t *result; /* that it stores */
	bool stopped;
};

static uint64_t now_ms(const struct reconciler *reconciler)
{
	return clock_mono_ms(io_loop_clock(reconciler->node->main));
}

/* ---- NOTE ---- */

json_t *reconciler_tally_json(const struct reconciling_tally *tally)
{
	return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:b}", "names",
			 (json_int_t)tally->names, "activated",
			 (json_int_t)tally->activated, "deleted",
			 (json_int_t)tally->deleted, "quarantined",
			 (json_int_t)tally->quarantined, "left",
			 (json_int_t)tally->left, "refused",
			 (json_int_t)tally->refused, "much", (int)tally->much);
}

static struct flow_next store_result(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;
	char *text = json_dumps(reconciler->result, JSON_COMPACT);
	const struct directory_setting_put command = {
		.name = SETTING,
		.value = slice_str(text),
	};
	enum err err =
		directory_setting_put_encode(&command, flow_command(flow));

	free(text); /* tidy: allow free: jansson's memory */
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, FLOW_DONE);
}

static const struct flow_step note_steps[] = {
	{ "store its result", store_result, THEN_END },
};

static const struct flow_table note_table =
	FLOW_TABLE("reconciliation", note_steps);

static void noted(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;

	if (flow->err)
		LOG_WARN("cannot store the result of reconciliation: %s",
			 err_text(flow->err));
	json_decref(reconciler->result);
}

void reconciler_note(struct reconciler *reconciler,
		     const struct reconciling *run, enum err err,
		     const char *why)
{
	struct node *node = reconciler->node;
	json_t *json;

	if (flow_is_active(&reconciler->note) || reconciler->stopped)
		return;
	json = reconciler_tally_json(reconciling_tally(run));
	json_object_set_new(json, "at_ms",
			    json_integer((json_int_t)clock_wall_ms(
				    io_loop_clock(node->main))));
	json_object_set_new(json, "node", json_string(node->identity.name));
	if (err) {
		json_object_set_new(json, "error", json_string(err_name(err)));
		json_object_set_new(
			json, "text",
			admin_string(slice_first(slice_str(why), WHY_MAX)));
	}
	reconciler->result = json;
	flow_start(&reconciler->note, &note_table, noted);
}

json_t *reconciler_last(const struct reconciler *reconciler)
{
	struct store_txn *txn;
	struct slice value;
	json_t *json = NULL;

	if (!node_read_begin(reconciler->node, 0, &txn))
		return NULL;
	if (directory_setting_find(txn, SETTING, &value))
		json = json_loadb((const char *)value.data, value.len, 0, NULL);
	store_end(&txn);
	return json;
}

/* ---- RUN ---- */

/* There may be a million names that the master does not know yet. */
static void tell(void *owner unused_arg, enum reconcile_action action,
		 struct slice sentence)
{
	if (action == RECONCILE_ACTIVATE)
		LOG_DEBUG("reconcile: %.*s", SLICE_FMT(sentence));
	else
		LOG_INFO("reconcile: %.*s", SLICE_FMT(sentence));
}

static void ask(void *owner unused_arg, struct slice sentence unused_arg)
{
	/* It was not ordered to ask. */
}

static void moved(void *owner unused_arg)
{
}

/* What people have to look at is no better in a minute. */
static uint64_t pause_ms(const struct reconciler *reconciler, enum err err)
{
	uint64_t interval = reconciler->node->settings->master_interval_ms;

	return err && err != ERR_LIMIT && interval > RETRY_MS ? RETRY_MS
							      : interval;
}

static void ended(void *owner, enum err err, const char *why)
{
	struct reconciler *reconciler = owner;
	const struct reconciling_tally *tally =
		reconciling_tally(reconciler->run);

	if (err && !reconciler->stopped)
		LOG_WARN("reconcile: %s", why);
	if (tally->activated)
		LOG_INFO("reconcile: %llu names were activated at the master",
			 (unsigned long long)tally->activated);
	if (tally->left || tally->refused)
		LOG_WARN("reconcile: %llu names were left unresolved, %llu "
			 "were refused: review them with `murderctl reconcile "
			 "--dry-run`",
			 (unsigned long long)tally->left,
			 (unsigned long long)tally->refused);
	reconciler->next_ms = now_ms(reconciler) + pause_ms(reconciler, err);
	reconciler_note(reconciler, reconciler->run, err, why);
	reconciling_free(&reconciler->run);
}

static const struct reconciling_ops ops = {
	.tell = tell,
	.ask = ask,
	.moved = moved,
	.ended = ended,
};

/* ---- PASSWORD ---- */

enum err reconciler_password(const char *path, struct buf *out)
{
	struct text_fault fault;

	buf_clear(out);
	fault = text_file_read_secret(path, out);
	return text_fault_err(&fault);
}

static enum err read_file(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;

	return reconciler_password(flow->node->settings->master_password_file,
				   &reconciler->password);
}

static struct flow_next read_password(struct flow *flow)
{
	return flow_on_pool(flow, read_file, FLOW_DONE);
}

static const struct flow_step start_steps[] = {
	{ "read master.password_file", read_password, THEN_END },
};

static const struct flow_table start_table =
	FLOW_TABLE("reconciliation", start_steps);

static void begin(struct flow *flow)
{
	struct reconciler *reconciler = flow->owner;
	const struct settings *settings = reconciler->node->settings;
	struct reconciling_order order = {
		.user = slice_str(settings->master_user),
		.password = buf_slice(&reconciler->password),
		.tls = settings->master_tls,
		.imap_port = (uint16_t)settings->master_imap_port,
	};

	reconciler->next_ms = now_ms(reconciler) + RETRY_MS;
	if (flow->err)
		LOG_ERROR("master.password_file: %s: %s",
			  settings->master_password_file, err_text(flow->err));
	else if (!reconciler->stopped &&
		 !master_place_parse(slice_str(settings->master_address),
				     &order.master))
		reconciler->run = reconciling_new(reconciler->node, &order,
						  &ops, reconciler);
	secret_fini(&reconciler->password);
}

/* ---- LOOK ---- */

static bool is_due(struct reconciler *reconciler)
{
	struct replica_status status;
	bool led = reconciler->leads;

	replica_get_status(node_directory(reconciler->node), &status);
	reconciler->leads = status.leader && !reconciler->node->outbound_off;
	if (!led)
		reconciler->next_ms = 0;
	return reconciler->leads && now_ms(reconciler) >= reconciler->next_ms;
}

static void look(struct timer *timer)
{
	struct reconciler *reconciler =
		container_of(timer, struct reconciler, timer);

	timer_repeat(io_loop_timers(reconciler->node->main), timer, LOOK_MS);
	if (reconciler->run || flow_is_active(&reconciler->start) ||
	    !is_due(reconciler))
		return;
	flow_start(&reconciler->start, &start_table, begin);
}

/* ---- life ---- */

struct reconciler *reconciler_new(struct node *node)
{
	const struct settings *settings = node->settings;
	struct reconciler *reconciler = mem_zalloc(1, sizeof(*reconciler));

	reconciler->node = node;
	flow_init(&reconciler->start, node, node->main, reconciler);
	flow_init(&reconciler->note, node, node->main, reconciler);
	timer_init(&reconciler->timer, look);
	if (settings->master_address && settings->master_interval_ms > 0)
		timer_set(io_loop_timers(node->main), &reconciler->timer,
			  LOOK_MS);
	return reconciler;
}

void reconciler_stop(struct reconciler *reconciler)
{
	reconciler->stopped = true;
	timer_stop(io_loop_timers(reconciler->node->main), &reconciler->timer);
	if (reconciler->run)
		reconciling_stop(reconciler->run);
}

bool reconciler_is_busy(const struct reconciler *reconciler)
{
	return reconciler->run || flow_is_active(&reconciler->start) ||
	       flow_is_active(&reconciler->note);
}

void reconciler_free(struct reconciler **reconcilerp)
{
	struct reconciler *reconciler = *reconcilerp;

	*reconcilerp = NULL;
	mem_free(reconciler);
}
