/*
 * Reads the settings of standing.h.
 */
#include "server/objects/standing.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/fault.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "server/copies/detacher.h"
#include "server/health/troubles.h"
#include "server/objects/job.h"
#include "server/core/conn/server.h"
#include "store/bodies/body_filter.h"

#define HEX_DIGITS 16
#define DIGEST_FACTOR 65537 /* odd, and above any node id */

bool standing_list_has(const struct standing_list *list, uint64_t value)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->at[i] == value)
			return true;
	return false;
}

void standing_list_add(struct standing_list *list, uint64_t value)
{
	if (list->count < STANDING_LIST_MAX && !standing_list_has(list, value))
		list->at[list->count++] = value;
}

void standing_add_object(struct standing_list *list, const struct object_id *id)
{
	struct unpack in = unpack_of(slice_of(id->random, sizeof(id->random)));

	MUST(list->count + STANDING_OBJECT_VALUES <= STANDING_LIST_MAX);
	list->at[list->count++] = id->owner;
	list->at[list->count++] = unpack_u64(&in);
	list->at[list->count++] = unpack_u64(&in);
}

struct object_id standing_object_at(const struct standing_list *list, size_t at)
{
	struct object_id id = { .owner = list->at[at] };
	struct buf random = { 0 };

	pack_u64(&random, list->at[at + 1]);
	pack_u64(&random, list->at[at + 2]);
	memcpy(id.random, random.data, sizeof(id.random));
	buf_fini(&random);
	return id;
}

void standing_list_encode(const struct standing_list *list, struct buf *out)
{
	for (size_t i = 0; i < list->count; i++)
		buf_printf(out, "%s%016" PRIx64, i ? " " : "", list->at[i]);
}

struct flow_next standing_propose(struct flow *flow, const char *name,
				  const struct standing_list *list,
				  unsigned next)
{
	struct directory_setting_put put = { slice_str(name), SLICE_NONE };
	struct buf value = { 0 };
	enum err err;

	standing_list_encode(list, &value);
	put.value = buf_slice(&value);
	err = directory_setting_put_encode(&put, flow_command(flow));
	buf_fini(&value);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, next);
}

static struct slice setting(struct store_txn *directory, const char *name)
{
	struct slice value;

	return directory_setting_find(directory, slice_str(name), &value)
		       ? value
		       : SLICE_NONE;
}

void standing_list_read(struct store_txn *directory, const char *name,
			struct standing_list *list_r)
{
	struct slice text = setting(directory, name);

	list_r->count = 0;
	while (text.len > 0 && list_r->count < STANDING_LIST_MAX) {
		struct slice word =
			slice_first(slice_cut(&text, ' '), HEX_DIGITS);
		char digits[HEX_DIGITS + 1] = "";

		memcpy(digits, word.data, word.len);
		list_r->at[list_r->count++] = strtoull(digits, NULL, 16);
	}
}

struct standing_name standing_report_name(const char *kind, uint32_t node)
{
	struct standing_name name;

	(void)snprintf(name.text, sizeof(name.text),
		       DIRECTORY_REPORT_PREFIX "%s.%u", kind, node);
	return name;
}

void standing_report(struct store_txn *directory, const char *kind,
		     uint32_t node, struct standing_list *list_r)
{
	standing_list_read(directory, standing_report_name(kind, node).text,
			   list_r);
}

static uint64_t own_prefix(const struct node *node, struct store_txn *directory)
{
	const uint64_t era = detacher_era(node, directory);
	struct buf text = { 0 };
	struct sha256 digest;

	buf_printf(&text, "%s %" PRIu64, node->identity.cluster, era);
	sha256(buf_slice(&text), &digest);
	buf_fini(&text);
	return body_prefix(&digest);
}

void standing_read(const struct node *node, struct store_txn *directory,
		   struct standing *standing_r)
{
	struct standing_list reclaimer;

	standing_r->prefix = own_prefix(node, directory);
	standing_list_read(directory, STANDING_PREFIXES, &standing_r->prefixes);
	standing_r->is_muted =
		node->outbound_off || node->identity.copy_of[0] ||
		setting(directory, COPY_SETTING_OUTBOUND).len > 0;
	standing_r->is_detached = setting(directory, COPY_SETTING_OF).len > 0;
	standing_r->is_recalled = setting(directory, STANDING_RECALLED).len > 0;
	standing_list_read(directory, STANDING_RECLAIMS, &reclaimer);
	standing_r->reclaims =
		standing_list_has(&reclaimer, standing_r->prefix);
	standing_list_read(directory, STANDING_TWIN, &standing_r->twin);
	standing_list_read(directory, STANDING_DISMISSED,
			   &standing_r->dismissed);
}

bool standing_has_twin(const struct standing *standing)
{
	for (size_t i = 0; i < standing->twin.count; i++)
		if (!standing_list_has(&standing->dismissed,
				       standing->twin.at[i]))
			return true;
	return false;
}

void standing_beacons(struct store_txn *directory, uint32_t node,
		      struct standing_list *tokens_r)
{
	char name[DIRECTORY_SETTING_NAME_MAX];

	snprintf(name, sizeof(name), STANDING_BEACONS, node);
	standing_list_read(directory, name, tokens_r);
}

const char *standing_refusal(const struct standing *standing)
{
	if (standing->is_muted)
		return "outbound connections are off, as in a staging copy, so "
		       "nothing is written to the bucket or deleted there";
	if (standing_is_in_doubt(standing))
		return "the cluster was moved or copied, so nothing is written "
		       "to the bucket or deleted there until `murderctl "
		       "objects resume`";
	return NULL;
}

void standing_encode_prefixes(const struct standing *standing, struct buf *out)
{
	struct standing_list list = { { standing->prefix }, 1 };

	for (size_t i = 0; i < standing->prefixes.count; i++)
		standing_list_add(&list, standing->prefixes.at[i]);
	standing_list_encode(&list, out);
}

/* ---- lost nodes ---- */

struct standing_losses standing_losses(struct store_txn *directory)
{
	struct standing_losses losses = { 0 };
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list noted;

	directory_member_walk(&walk, directory);
	while (directory_member_next(&walk, &member)) {
		enum lost_node state = lost_node_get(directory, member.node);

		if (state != LOST_NODE_NONE)
			losses.digest =
				losses.digest * DIGEST_FACTOR + member.node;
		losses.has_returned |= state == LOST_NODE_RETURNED;
	}
	directory_walk_end(&walk);
	standing_list_read(directory, STANDING_LOSSES, &noted);
	if (noted.count == 2 && noted.at[0] == losses.digest)
		losses.noted_ms = noted.at[1];
	return losses;
}

uint64_t standing_grace_ms(void)
{
	return TUNED(object_grace_ms, OBJECT_GRACE_MS);
}

bool standing_awaits_lost(const struct node *node,
			  const struct standing_losses *losses, struct buf *why)
{
	if (losses->has_returned) {
		buf_add_str(why, "a node that was given up as lost has "
				 "returned; see `murderctl status`");
		return true;
	}
	if (losses->digest == 0 ||
	    (losses->noted_ms > 0 &&
	     node_expiry_time_ms(node) >=
		     losses->noted_ms + standing_grace_ms()))
		return false;
	buf_add_str(why, "a node that was given up as lost may still return");
	return true;
}

/* NULL: there is none. */
static const char *doubt_about(const struct node *node, uint32_t member)
{
	struct troubles *troubles = node->server->troubles;
	struct trouble_list list;

	troubles_get(troubles, member, &list);
	for (size_t i = 0; i < list.count; i++)
		if (slice_eq(list.items[i].kind, SLICE_LIT("diverged")))
			return "has diverged";
	if (member == node->identity.node ||
	    troubles_are_known(troubles, member))
		return NULL;
	return "is down or silent";
}

bool standing_may_have_diverged(const struct node *node,
				struct store_txn *directory, struct buf *why)
{
	struct directory_member member;
	struct directory_walk walk;
	const char *doubt = NULL;

	directory_member_walk(&walk, directory);
	while (!doubt && directory_member_next(&walk, &member))
		if (standing_needs_keys(&member))
			doubt = doubt_about(node, member.node);
	if (doubt)
		buf_printf(why, "%.*s %s; see `murderctl status`",
			   SLICE_FMT(member.name), doubt);
	directory_walk_end(&walk);
	return doubt != NULL;
}

/* ---- keys ---- */

void standing_keys(struct store_txn *directory, uint32_t node,
		   struct standing_list *keys_r)
{
	standing_report(directory, STANDING_REPORT_KEYS, node, keys_r);
}

bool standing_needs_keys(const struct directory_member *member)
{
	return member->state != DIRECTORY_MEMBER_REMOVED &&
	       (member->roles & DIRECTORY_ROLE_BACKEND) &&
	       !(member->roles & DIRECTORY_ROLE_WITNESS);
}

bool standing_any_has_key(struct store_txn *directory, uint64_t key)
{
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list keys;
	bool has = false;

	directory_member_walk(&walk, directory);
	while (!has && directory_member_next(&walk, &member)) {
		standing_keys(directory, member.node, &keys);
		has = standing_list_has(&keys, key);
	}
	directory_walk_end(&walk);
	return has;
}

bool standing_check_reports(struct store_txn *directory, const char *kind,
			    uint64_t value, size_t among, struct buf *lacking)
{
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list report;
	const char *separator = "";
	bool is_first = true;

	directory_member_walk(&walk, directory);
	while (directory_member_next(&walk, &member)) {
		if (!standing_needs_keys(&member))
			continue;
		standing_report(directory, kind, member.node, &report);
		if (report.count > among)
			report.count = among;
		is_first &= report.count > 0 && report.at[0] == value;
		if (standing_list_has(&report, value))
			continue;
		buf_printf(lacking, "%s%.*s", separator,
			   SLICE_FMT(member.name));
		separator = ", ";
	}
	directory_walk_end(&walk);
	return is_first;
}
