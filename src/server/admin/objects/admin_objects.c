/*
 * `murderctl objects status` and `objects resume`.
 */
#include "server/admin/objects/admin_objects.h"

#include <inttypes.h>

#include "base/slice_set.h"
#include "node/core/cluster_clock.h"
#include "server/objects/identity.h"
#include "server/objects/object_query.h"
#include "server/objects/standing.h"

/* So long after its RESERVE, an object may still be on its way. */
#define UPLOAD_MS (3600 * 1000)

bool admin_needs_bucket(struct admin_call *call)
{
	return call->node->objects ||
	       admin_fail(call, ERR_CANNOT,
			  "this node lacks the setting `objects`; run the "
			  "command on one that has it");
}

/* ---- status ---- */

struct survey {
	struct standing standing;
	struct group_numbers groups;
	size_t at; /* in `groups` */
	struct object_query page;
	struct object_id after;
	struct slice_set shared; /* objects that another group may list too */
	struct standing_list keys;
	uint64_t key_objects[STANDING_LIST_MAX];
	struct mailgroup_object_totals totals;
	uint64_t dead;
	uint64_t former;
	uint64_t skipped; /* groups, with the argument "partial" */
	json_t *result;
};

enum {
	BEGIN,
	LIST,
	COUNT
};

static void count_key(struct survey *survey, uint64_t key, uint64_t objects)
{
	standing_list_add(&survey->keys, key);
	for (size_t i = 0; i < survey->keys.count; i++)
		if (survey->keys.at[i] == key)
			survey->key_objects[i] += objects;
}

static bool is_counted(struct survey *survey, const struct object_id *id,
		       bool may_be_shared)
{
	const struct slice name = slice_of(id, sizeof(*id));

	return may_be_shared ? !slice_set_add(&survey->shared, name)
			     : slice_set_has(&survey->shared, name);
}

static void count_object(struct survey *survey,
			 const struct mailgroup_object *object, uint64_t now_ms)
{
	const bool is_coming =
		object->size == 0 && object->dead_since_ms + UPLOAD_MS > now_ms;

	survey->totals.live_bytes += object->live_bytes;
	survey->totals.live_bodies += object->live_bodies;
	if (object->live_bodies == 0) {
		count_key(survey, object->key, is_coming);
		survey->dead += object->size > 0;
		return;
	}
	if (is_counted(survey, &object->id, object->live_bytes < object->size))
		return;
	count_key(survey, object->key, 1);
	survey->totals.objects++;
	survey->totals.bytes += object->size;
	survey->former += object->id.owner != survey->standing.prefix;
}

static json_t *hex_json(uint64_t number)
{
	char text[sizeof(number) * 2 + 1];

	snprintf(text, sizeof(text), "%016" PRIx64, number);
	return json_string(text);
}

static json_t *keys_json(struct survey *survey, struct store_txn *txn)
{
	struct standing_list first = { .count = 0 };
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list keys;
	json_t *items = json_array();

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		standing_keys(txn, member.node, &keys);
		if (!standing_needs_keys(&member) || keys.count == 0)
			continue;
		standing_list_add(&first, keys.at[0]);
		for (size_t i = 0; i < keys.count; i++)
			count_key(survey, keys.at[i], 0);
	}
	directory_walk_end(&walk);
	for (size_t i = 0; i < survey->keys.count; i++) {
		const uint64_t key = survey->keys.at[i];
		const bool encrypts = standing_list_has(&first, key);
		const bool is_needed = encrypts || survey->key_objects[i] > 0;
		struct buf lacking = { 0 };

		standing_check_key(txn, key, &lacking);
		field_append(items, FIELDS("key", hex_json(key), "objects",
					   survey->key_objects[i], "encrypts",
					   encrypts, "needed", is_needed,
					   "missing_on", buf_slice(&lacking)));
		buf_fini(&lacking);
	}
	return items;
}

static const char *state_of(const struct standing *standing, const json_t *keys)
{
	const json_t *key;
	const char *state = "off";

	if (standing->is_muted)
		return "copy";
	if (standing_is_in_doubt(standing))
		return "moved";
	if (standing->is_recalled)
		return "recalled";
	if (standing_has_twin(standing))
		return "twin";
	FIELD_EACH (keys, key) {
		if (!field_flag(key, "encrypts"))
			continue;
		if (*field_string(key, "missing_on"))
			return "key_missing";
		state = "on";
	}
	return state;
}

static void add_pause(struct flow *flow, struct store_txn *txn)
{
	const struct survey *survey = admin_state(flow);
	const struct standing_losses losses = standing_losses(txn);
	struct buf *why = admin_buf(flow->owner);

	if (survey->standing.prefixes.count > 0 &&
	    !standing_refusal(&survey->standing) &&
	    (standing_may_have_diverged(flow->node, txn, why) ||
	     standing_awaits_lost(flow->node, &losses, why)))
		field_set(survey->result, "deletion_paused", buf_slice(why));
}

static void add_doubters(struct flow *flow, struct store_txn *txn)
{
	const struct survey *survey = admin_state(flow);
	struct buf *names = admin_buf(flow->owner);

	if (field_is(survey->result, "state", "on"))
		bucket_identity_doubters(flow->node, txn, names);
	if (names->len > 0)
		field_set(survey->result, "identity_missing_on",
			  buf_slice(names));
}

static enum err make_result(struct flow *flow, struct store_txn *txn)
{
	struct survey *survey = admin_state(flow);
	const struct settings_objects *settings =
		&flow->node->settings->objects;
	const struct standing *standing = &survey->standing;
	json_t *keys = keys_json(survey, txn);
	json_t *former = json_array();

	for (size_t i = 0; i < standing->prefixes.count; i++)
		if (standing->prefixes.at[i] != standing->prefix)
			field_append(former,
				     hex_json(standing->prefixes.at[i]));
	survey->result = admin_keep(
		flow->owner,
		FIELDS("state", state_of(standing, keys), "prefix",
		       hex_json(standing->prefix), "bodies",
		       survey->totals.live_bodies, "objects",
		       survey->totals.objects, "bytes", survey->totals.bytes,
		       "live_bytes", survey->totals.live_bytes, "dead_objects",
		       survey->dead, "former_prefixes", former,
		       "former_objects", survey->former, "reclaims",
		       standing->reclaims, "keys", keys));
	if (settings->bucket.url) {
		field_set(survey->result, "url", settings->bucket.url);
		field_set(survey->result, "after_ms", settings->after_ms);
	}
	admin_shortfall(flow->owner, "skipped", survey->skipped,
			"the totals leave out unavailable mail groups");
	if (survey->skipped > 0)
		field_set(survey->result, "skipped", survey->skipped);
	add_pause(flow, txn);
	add_doubters(flow, txn);
	return ERR_NONE;
}

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct survey *survey = admin_state(flow);

	standing_read(flow->node, txn, &survey->standing);
	group_numbers_read(&survey->groups, txn);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	return flow_read_directory(flow, read_directory, LIST);
}

static struct flow_next list(struct flow *flow)
{
	struct survey *survey = admin_state(flow);

	if (survey->at == survey->groups.count)
		return flow_end(flow, flow_read(flow, 0, make_result));
	return object_query_list(flow, &survey->page,
				 survey->groups.at[survey->at], &survey->after,
				 OBJECT_QUERY_ROWS, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct survey *survey = admin_state(flow);
	const struct object_query *page = &survey->page;
	const uint64_t now_ms = node_time_ms(flow->node);

	if (flow->err && admin_given(flow->owner, "partial")) {
		survey->skipped++;
		survey->at++;
		survey->after = (struct object_id){ 0 };
		return flow_go(flow, LIST);
	}
	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot read group %u: %s; see `murderctl "
				    "status`",
				    survey->groups.at[survey->at],
				    err_text(flow->err));
	for (size_t i = 0; i < page->object_count; i++) {
		count_object(survey, &page->objects[i], now_ms);
		survey->after = page->objects[i].id;
	}
	if (!page->more) {
		survey->at++;
		survey->after = (struct object_id){ 0 };
	}
	return flow_go(flow, LIST);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(LIST) },
	[LIST] = { "list a group's objects", list, THEN(COUNT) },
	[COUNT] = { "count them", count, THEN(LIST), TAKES_ERRORS },
};

static void finish(struct admin_call *call)
{
	const struct survey *survey = call->state;

	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the directory: %s",
			   err_text(call->flow.err));
	else
		admin_ok(call, json_incref(survey->result));
}

static void survey_fini(struct admin_call *call)
{
	struct survey *survey = call->state;

	group_numbers_fini(&survey->groups);
	object_query_fini(&survey->page);
	slice_set_fini(&survey->shared);
}

void admin_objects_status(struct admin_call *call)
{
	admin_new_state(call, sizeof(struct survey), survey_fini);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

/* ---- resume ---- */

static void end_recall(struct admin_call *call)
{
	admin_put_setting(call, STANDING_RECALLED, SLICE_NONE,
			  "cannot resume the uploads", admin_done);
}

void admin_objects_resume(struct admin_call *call)
{
	struct buf *prefixes = admin_buf(call);
	struct standing standing;

	standing_read(call->node, call->txn, &standing);
	if (standing.is_muted) {
		admin_fail(call, ERR_CANNOT, "cannot resume: %s",
			   standing_refusal(&standing));
	} else if (standing_is_in_doubt(&standing)) {
		standing_encode_prefixes(&standing, prefixes);
		admin_put_setting(call, STANDING_PREFIXES, buf_slice(prefixes),
				  "cannot resume the uploads", end_recall);
	} else {
		end_recall(call);
	}
}
