/*
 * The file `committed` is seldom synced, and the log makes up for that.
 */
#include <stdio.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "../replica_cluster.h"
#include "raft/replica/replica_impl.h"

#define SYNCED_MS 1500
#define GAP_MS 300
#define WRITES 20

static struct replica *replica_at(struct rc *rc, unsigned node)
{
	return rc->nodes[node].members[0].replica;
}

static void propose(struct rc *rc, unsigned node, uint16_t kind)
{
	struct rc_op op;

	rc_propose(&op, rc, node, 0, kind);
	rc_wait(rc, &op, 5000);
	cr_assert_eq(op.answers, 1);
	cr_assert_eq(op.err, ERR_NONE);
	rc_op_fini(&op);
}

struct bench {
	struct rc *rc;
	unsigned leader;
	unsigned follower;
	uint64_t synced; /* the index before the last writes */
	struct buf path; /* of the follower's file */
	uint8_t old[64]; /* what it had at that index */
	size_t old_size;
};

static struct bench busy(void)
{
	const struct rc_options options = { 1, 3, 3, 1 };
	struct bench b = { .rc = rc_new(&options) };
	FILE *file;

	cr_assert_geq(rc_leader(b.rc, 0, 5000), 0);
	rc_run(b.rc, SYNCED_MS);
	b.leader = (unsigned)rc_leader(b.rc, 0, 0);
	b.follower = (b.leader + 1) % 3;
	propose(b.rc, b.leader, COMMAND_FEATURE_LEVEL);
	propose(b.rc, b.leader, RC_WRITE);
	rc_run(b.rc, SYNCED_MS);
	b.synced = replica_applied(replica_at(b.rc, b.follower));
	buf_printf(&b.path, "%s/committed", replica_at(b.rc, b.follower)->path);
	cr_assert_not_null(file = fopen(buf_cstr(&b.path), "r"));
	b.old_size = fread(b.old, 1, sizeof(b.old), file);
	cr_assert_eq(fclose(file), 0);
	for (unsigned i = 0; i < WRITES; i++) {
		propose(b.rc, b.leader, RC_WRITE);
		rc_run(b.rc, GAP_MS);
	}
	return b;
}

static void end(struct bench *b)
{
	buf_fini(&b->path);
	rc_free(b->rc);
}

Test(commit_hint, is_synced_only_when_no_entry_follows)
{
	struct bench b = busy();
	const struct commit_hint *hint = &replica_at(b.rc, b.follower)->hint;

	cr_expect_eq(hint->record.last, b.synced + WRITES);
	cr_expect_eq(hint->sync.record.last, b.synced);
	rc_run(b.rc, SYNCED_MS);
	cr_expect_eq(hint->sync.record.last, b.synced + WRITES);
	end(&b);
}

Test(commit_hint, a_deleted_file_comes_back)
{
	struct bench b = busy();

	cr_assert_eq(unlink(buf_cstr(&b.path)), 0);
	rc_run(b.rc, SYNCED_MS);
	cr_expect_eq(access(buf_cstr(&b.path), F_OK), 0);
	end(&b);
}

/* The file is beside the tables, and so not on the simulated disk. */
Test(commit_hint, a_power_cut_leaves_only_the_last_entry_in_doubt)
{
	struct bench b = busy();
	const struct replica *replica;
	FILE *file;

	rc_node_crash(&b.rc->nodes[b.follower], DISK_SIM_DROP);
	cr_assert_not_null(file = fopen(buf_cstr(&b.path), "w"));
	cr_assert_eq(fwrite(b.old, 1, b.old_size, file), b.old_size);
	cr_assert_eq(fclose(file), 0);
	rc_node_start(&b.rc->nodes[b.follower]);
	replica = replica_at(b.rc, b.follower);
	cr_expect_eq(replica->hint.record.last, b.synced);
	cr_expect_eq(replica->hint.proven.last, b.synced + WRITES - 1);
	cr_expect_eq(replica->check.index, b.synced + WRITES - 1);
	end(&b);
}

Test(commit_hint, an_entry_without_a_majority_is_not_taken_for_committed)
{
	struct bench b = busy();
	struct rc_op ops[3];

	rc_isolate(b.rc, b.leader);
	for (unsigned i = 0; i < 3; i++) {
		rc_propose(&ops[i], b.rc, b.leader, 0, RC_WRITE);
		rc_run(b.rc, 50);
	}
	rc_node_crash(&b.rc->nodes[b.leader], DISK_SIM_DROP);
	for (unsigned i = 0; i < 3; i++) {
		rc_op_bury(&ops[i]);
		rc_op_fini(&ops[i]);
	}
	rc_node_start(&b.rc->nodes[b.leader]);
	cr_expect_eq(replica_at(b.rc, b.leader)->hint.proven.last,
		     b.synced + WRITES);
	end(&b);
}
