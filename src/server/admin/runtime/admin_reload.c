/*
 * `murderctl reload`.
 */
#include <inttypes.h>

#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node_read.h"
#include "node/objects/objects.h"
#include "server/admin/admin_call.h"
#include "server/admin/runtime/reloader.h"
#include "server/certificate/served.h"
#include "server/core/conn/server.h"

struct reloading {
	json_t *result;
	const struct key_ring *old_keys; /* of objects; NULL: there are none */
	uint64_t lost_key;               /* one that mail still needs */
	uint64_t lost_bodies;
	uint64_t unread_groups;
};

/* ---- keys that objects.key_file no longer has ---- */

static void count_lost_bodies(struct admin_call *call)
{
	const struct key_ring *keys = objects_keys(call->node->objects);
	struct reloading *state = call->state;

	for (unsigned i = 1; i < call->node->group_count; i++) {
		const struct node_group *group = node_group(call->node, i);
		struct mailgroup_object object = { 0 };
		struct store_txn *txn;

		if (!node_read_begin(call->node, group->number, &txn)) {
			state->unread_groups += group->replica != NULL;
			continue;
		}
		while (mailgroup_object_next(txn, &object.id, &object)) {
			if (object.live_bodies == 0 ||
			    key_ring_find(keys, object.key))
				continue;
			state->lost_key = object.key;
			state->lost_bodies += object.live_bodies;
		}
		state->unread_groups += !node_read_end(&txn);
	}
}

/* Lists them in the result. False: there is none. */
static bool note_dropped_keys(struct admin_call *call)
{
	const struct reloading *state = call->state;
	const struct key_ring *old = state->old_keys;
	json_t *dropped = admin_keep(call, json_array());

	for (size_t i = 0; old && i < old->count; i++) {
		uint64_t id = cipher_key_id(old->ciphers[i]);

		if (!key_ring_find(objects_keys(call->node->objects), id))
			field_append(dropped, json_sprintf("%016" PRIx64, id));
	}
	field_set(state->result, "dropped_keys", json_incref(dropped));
	return json_array_size(dropped) > 0;
}

/* ---- the command ---- */

static void finish(struct admin_call *call)
{
	const struct reloading *state = call->state;

	admin_shortfall(call, "problem_count", state->lost_bodies > 0,
			"objects.key_file lacks the key %016" PRIx64
			", which is in use, so this node cannot read %" PRIu64
			" old messages; put the key back and reload",
			state->lost_key, state->lost_bodies);
	admin_shortfall(
		call, "problem_count", state->unread_groups > 0,
		"a dropped key may be in use: not all mail groups can be read");
	admin_ok(call, json_incref(state->result));
}

static void reloaded(void *owner, const struct reload_report *report)
{
	struct reloading *state = ((struct admin_call *)owner)->state;
	json_t *problems = admin_strings(buf_slice(&report->problems), '\n');
	json_int_t count = (json_int_t)json_array_size(problems);
	const struct admin_call *call = owner;
	struct buf findings = { 0 };

	certificate_describe_served(call->node, IO_TLS_ANY, &findings);
	if (findings.len > 0)
		admin_warn(owner, "%s", buf_cstr(&findings));
	buf_fini(&findings);
	admin_shortfall(owner, "problem_count", (uint64_t)count,
			"the reload is incomplete");
	state->result = admin_keep(
		owner, FIELDS("refused", report->refused, "applied",
			      admin_strings(buf_slice(&report->applied), '\n'),
			      "needs_restart",
			      admin_strings(buf_slice(&report->restart), '\n'),
			      "files", json_incref(report->files), "problems",
			      problems, "problem_count", count));
	if (note_dropped_keys(owner))
		admin_on_pool(owner, count_lost_bodies, finish);
	else
		finish(owner);
}

void admin_reload(struct admin_call *call)
{
	struct reloading *state = admin_new_state(call, sizeof(*state), NULL);

	if (call->node->objects)
		state->old_keys = objects_keys(call->node->objects);
	reloader_start(call->node->server->reloader, reloaded, call);
}
