/*
 * Who has another configuration than his group is parked (replica_marker.c).
 */
#include <criterion/criterion.h>

#include "raft/replica/frame.h"
#include "raft/replica/libraft/message.h"
#include "raft/replica/replica_impl.h"
#include "../member_cluster.h"

static struct rc *cluster_of(uint64_t seed)
{
	const struct rc_options options = { seed, 3, 3, 1 };
	struct rc *rc = rc_new(&options);

	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	rc_run(rc, 500);
	return rc;
}

static void write_one(struct rc *rc, unsigned node)
{
	struct rc_op op;

	rc_write(&op, rc, node, 0, 0, NULL);
	rc_wait(rc, &op, 5000);
	cr_expect_eq(op.err, ERR_NONE);
	rc_op_fini(&op);
}

static void expect_parked(struct rc *rc, unsigned node, const char *why)
{
	const struct rc_member *member = &rc->nodes[node].members[0];

	cr_assert_not_null(member->parked);
	cr_expect_str_eq(member->parked, why);
	for (unsigned i = 1; i < 3; i++)
		write_one(rc, (node + i) % 3);
	rc_free(rc);
}

/* Raft forgets who votes. It is found out before the log is cut behind that. */
Test(marker, a_configuration_that_is_not_of_the_log_parks)
{
	struct rc *rc = cluster_of(1);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	unsigned node = (leader + 1) % 3;
	struct raft *raft = &rc->nodes[node].members[0].replica->raft;

	raft_set_snapshot_threshold(raft, 5);
	write_one(rc, leader);
	cr_expect_null(rc->nodes[node].members[0].parked);
	raft->configuration.servers[leader].role = RAFT_STANDBY;
	for (unsigned i = 0; i < 10; i++)
		write_one(rc, leader);
	rc_run(rc, 1000);
	expect_parked(rc, node, "its configuration does not match its log");
}

/* The node `watched` learns of commits only with entries. */
static bool lose_notices(struct rc *rc, const struct rc_frame *frame)
{
	struct raft_message message;
	enum frame_kind kind;
	struct slice fields;
	bool is_notice;

	if (frame->to != rc->watched ||
	    frame_open(frame->octets, &kind, &fields) || kind != FRAME_RAFT ||
	    message_decode(fields, &message))
		return false;
	is_notice = message.type == RAFT_IO_APPEND_ENTRIES &&
		    message.append_entries.n_entries == 0;
	message_fini(&message);
	return is_notice;
}

/* A follower has one uncommitted change, and is writing the next. */
Test(marker, two_changes_in_a_row_park_no_slow_follower)
{
	struct compat_view view;
	struct replica *replica;
	unsigned slow;
	struct mc mc;
	int leader;

	mc_init(&mc, 1, 5, 3);
	cr_assert(mc_settle(&mc, 60000));
	mc.frozen = true;
	leader = rc_leader(mc.rc, 0, 5000);
	slow = (unsigned)(leader + 1) % 3;
	replica = mc_member(&mc, slow)->replica;
	mc.rc->watch = lose_notices;
	mc.rc->watched = slow;
	(void)mc_begin(&mc, REPLICA_ADD, 3, REPLICA_SPARE);
	do {
		mc_step(&mc);
		replica_view(replica, &view);
	} while (view.conf_uncommitted_index == 0);
	mc.rc->nodes[slow].writer_stalls = true;
	while (mc.under_way || !list_empty(&mc.open))
		mc_step(&mc);
	cr_assert_eq(mc_do(&mc, REPLICA_ADD, 4, REPLICA_SPARE), ERR_NONE);
	mc_run(&mc, 20);
	replica_view(replica, &view);
	cr_assert_gt(confs_last(&replica->io.confs)->index, view.last_stored);
	cr_assert(COMPAT_COWSQL || view.last_applied < view.last_stored);
	cr_expect(replica_marker_may_be_put(replica, &view));
	mc.rc->nodes[slow].writer_stalls = false;
	mc_fini(&mc);
}

/* The leader's newest marker, as raft would send it. */
static void send_marker(struct rc *rc, unsigned from, unsigned to)
{
	struct replica *leader = rc->nodes[from].members[0].replica;
	struct raft_message message;
	struct compat_view view;
	struct buf data = { 0 };
	struct buf frame = { 0 };

	replica_view(leader, &view);
	replica_marker_encode(leader, &view, &data);
	compat_message_init(&message, RAFT_IO_INSTALL_SNAPSHOT);
	message.install_snapshot.term = view.term;
	message.install_snapshot.last_index = view.last_applied;
	message.install_snapshot.last_term = view.term;
	message.install_snapshot.conf_index = view.conf_index;
	message.install_snapshot.conf = *compat_conf(&leader->raft);
	message.install_snapshot.data.base = data.data;
	message.install_snapshot.data.len = data.len;
	frame_begin(&frame, FRAME_RAFT);
	message_encode(&message, &frame);
	replica_receive(rc->nodes[to].members[0].replica, rc_raft_id(from),
			buf_slice(&frame));
	buf_fini(&data);
	buf_fini(&frame);
}

Test(marker, a_leader_with_another_configuration_at_the_same_index_parks)
{
	struct rc *rc = cluster_of(2);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	unsigned node = (leader + 1) % 3;
	struct replica *replica = rc->nodes[node].members[0].replica;
	struct conf_item *item = &replica->io.confs.items[0];

	write_one(rc, leader);
	send_marker(rc, leader, node);
	rc_run(rc, 100);
	cr_expect_null(rc->nodes[node].members[0].parked, "it is the same");
	item->octets.data[9]++; /* the first server's id */
	send_marker(rc, leader, node);
	rc_run(rc, 100);
	expect_parked(rc, node,
		      "its configuration differs from the leader's at the same "
		      "index");
}
