/*
 * Recognizes and records a probe (probe.h). Its Message-ID has a random id,
 * which `murderctl cutover` has written to the directory before sending it.
 */
#include "server/protocols/lmtp/probe.h"

#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/flow/flow.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/protocols/lmtp/alias_retry.h"
#include "server/protocols/lmtp/forward.h"

struct probe {
	struct flow flow;
	struct lmtp_link *link;
	struct lmtp_ask_deliver *ask;
	struct slice setting; /* in the arena of the request */
};

enum {
	YIELD,
	RECORD
};

/* The session must not get its answer inside the request. */
static struct flow_next yield(struct flow *flow)
{
	return flow_delay(flow, 1, RECORD);
}

static struct flow_next record(struct flow *flow)
{
	const struct probe *probe = flow->owner;
	const struct directory_setting_put put = {
		.name = probe->setting,
		.value = SLICE_LIT(MOVE_PROBE_SEEN),
	};
	enum err err = directory_setting_put_encode(&put, flow_command(flow));

	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[YIELD] = { "leave the session", yield, THEN(RECORD) },
	[RECORD] = { "record the probe", record, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a probe message", steps);

static void answer(struct flow *flow)
{
	struct probe *probe = flow->owner;
	struct lmtp_ask_deliver *ask = probe->ask;
	struct lmtp_link *link = probe->link;
	struct log_event event;

	for (size_t i = 0; i < ask->count; i++)
		ask->deliveries[i].err = flow->err ? ERR_UNAVAILABLE : ERR_NONE;
	client_event(&link->dialog.head.client, "probe", &event);
	log_event_text(&event, "recipient", ask->deliveries[0].address);
	log_event_text(&event, "message_id", ask->message_id);
	log_event_write(&event, LOG_LEVEL_INFO);
	mem_free(probe);
	alias_retry_end(link);
	dialog_answer(&link->dialog, &ask->ask);
}

/* The setting of the probe with this Message-ID; empty if there is none. */
static struct slice find_setting(const struct node *node,
				 const struct lmtp_ask_deliver *ask)
{
	struct slice id = ask->message_id;
	struct store_txn *txn;
	struct slice setting;
	struct slice value;
	bool found;

	if (slice_cut_end(&id, '>'))
		id = slice_from(id, id.len > 0);
	if (!slice_has_suffix(id, SLICE_LIT(MOVE_PROBE_SUFFIX)) ||
	    slice_find(id, '@') != MOVE_PROBE_ID_BYTES ||
	    !node_read_begin(node, 0, &txn))
		return SLICE_NONE;
	setting = slice_str(arena_printf(
		ask->ask.arena, MOVE_SETTING_NOTE MOVE_NOTE_PROBE "%.*s",
		SLICE_FMT(slice_first(id, MOVE_PROBE_ID_BYTES))));
	found = directory_setting_find(txn, setting, &value);
	store_end(&txn);
	return found ? setting : SLICE_NONE;
}

bool probe_take(struct lmtp_link *link, struct lmtp_ask_deliver *ask)
{
	struct slice setting = find_setting(link->loop->node, ask);
	struct probe *probe;

	if (setting.len == 0)
		return false;
	forward_upload_abort(&link->port, ask->upload);
	probe = mem_zalloc(1, sizeof(*probe));
	probe->link = link;
	probe->ask = ask;
	probe->setting = setting;
	flow_init(&probe->flow, link->loop->node, link->loop->io, probe);
	flow_start(&probe->flow, &table, answer);
	return true;
}
