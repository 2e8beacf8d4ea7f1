/*
 * The request for a wipe and the nodes' reports (wipe_setting.h).
 */
#include "cluster/directory/members/wipe_setting.h"

#include <inttypes.h>
#include <string.h>

#include "cluster/directory/directory_apply.h"

#define REPORT_NAME DIRECTORY_REPORT_PREFIX "wiped.%" PRIu32
#define OWED_MARK "<"

void wipe_report_encode(uint32_t node, const struct wipe_report *report,
			struct buf *name, struct buf *value)
{
	buf_printf(name, REPORT_NAME, node);
	buf_printf(value, "%.*s %" PRIu64, SLICE_FMT(report->token),
		   report->index);
	if (report->reason.len > 0)
		buf_printf(value, " %.*s", SLICE_FMT(report->reason));
}

/* Without a report, the token is empty. */
static struct wipe_report report_of(struct store_txn *txn, uint32_t node)
{
	struct wipe_report report = { 0 };
	struct buf name = { 0 };
	struct slice value;

	buf_printf(&name, REPORT_NAME, node);
	if (directory_setting_find(txn, buf_slice(&name), &value)) {
		report.token = slice_cut(&value, ' ');
		if (!slice_to_u64(slice_cut(&value, ' '), UINT64_MAX,
				  &report.index))
			report = (struct wipe_report){ 0 };
		report.reason = value;
	}
	buf_fini(&name);
	return report;
}

bool wipe_wanted(struct store_txn *txn, struct slice *token_r)
{
	return directory_setting_find(txn, SLICE_LIT(WIPE_SETTING), token_r);
}

struct slice wipe_owed(struct store_txn *txn, uint32_t node)
{
	struct wipe_report report = report_of(txn, node);
	struct slice token;

	if (!wipe_wanted(txn, &token))
		return SLICE_NONE;
	if (report.reason.len > 0)
		return report.token;
	if (slice_has_prefix(report.token, SLICE_LIT(OWED_MARK)))
		return slice_from(report.token, strlen(OWED_MARK));
	return slice_eq(token, report.token) ? SLICE_NONE : token;
}

bool wipe_is_due(struct store_txn *txn, uint32_t node)
{
	return wipe_owed(txn, node).len > 0;
}

bool wipe_has_served(struct store_txn *txn, uint32_t node, uint64_t index,
		     struct slice *reason_r)
{
	struct wipe_report report = report_of(txn, node);

	*reason_r = report.reason;
	return report.token.len > 0 && report.index >= index &&
	       report.reason.len == 0;
}

bool wipe_next_unserved(struct directory_walk *walk, uint64_t index,
			struct directory_member *member_r,
			struct slice *reason_r)
{
	while (directory_member_next(walk, member_r))
		if (member_r->state != DIRECTORY_MEMBER_REMOVED &&
		    !wipe_has_served(walk->txn, member_r->node, index,
				     reason_r))
			return true;
	return false;
}

/* A node that is down cannot record since when it is due. */
static void keep_owed(struct directory_apply *a, uint32_t node)
{
	struct wipe_report report = report_of(a->txn, node);
	struct slice owed = wipe_owed(a->txn, node);
	struct buf name = { 0 };
	struct buf value = { 0 };

	if (owed.len == 0 || report.reason.len > 0)
		return;
	report.token = slice_str(
		arena_printf(a->arena, OWED_MARK "%.*s", SLICE_FMT(owed)));
	wipe_report_encode(node, &report, &name, &value);
	if (value.len <= DIRECTORY_SETTING_VALUE_MAX)
		directory_setting_write(a,
					arena_slice(a->arena, buf_slice(&name)),
					buf_slice(&value));
	buf_fini(&name);
	buf_fini(&value);
}

void wipe_put_request(struct directory_apply *a, struct slice token)
{
	struct directory_member member;
	struct directory_walk walk;
	struct buf nodes = { 0 };

	directory_member_walk(&walk, a->txn);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED)
			buf_add(&nodes, &member.node, sizeof(member.node));
	directory_walk_end(&walk);
	for (size_t at = 0; at < nodes.len; at += sizeof(member.node)) {
		memcpy(&member.node, nodes.data + at, sizeof(member.node));
		keep_owed(a, member.node);
	}
	buf_fini(&nodes);
	directory_setting_write(a, SLICE_LIT(WIPE_SETTING), token);
}

static bool has_due_peer(struct store_txn *txn,
			 const struct directory_group *group, uint32_t node)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].node != node &&
		    wipe_is_due(txn, group->replicas[i].node))
			return true;
	return false;
}

/*
 * A replica may catch up from the log of a peer that has not wiped, and so get
 * the deleted text. A node that joins a wiped cluster has nothing to wipe.
 */
void wipe_note_replica(struct directory_apply *a,
		       const struct directory_group *group,
		       const struct directory_replica *added)
{
	struct wipe_report report = { .index = a->at->index };
	struct buf name = { 0 };
	struct buf value = { 0 };

	if (!wipe_wanted(a->txn, &report.token))
		return;
	wipe_report_encode(added->node, &report, &name, &value);
	if (has_due_peer(a->txn, group, added->node))
		directory_setting_write(
			a, arena_slice(a->arena, buf_slice(&name)), SLICE_NONE);
	else if (group->group == 0 &&
		 added->raft_id == directory_raft_id(added->node, 1))
		directory_setting_write(a,
					arena_slice(a->arena, buf_slice(&name)),
					buf_slice(&value));
	buf_fini(&name);
	buf_fini(&value);
}
