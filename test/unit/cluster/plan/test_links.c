#include <criterion/criterion.h>

#include "cluster/plan/links/link_report.h"
#include "cluster/plan/links/link_safety.h"

/* ---- the verdict on one link ---- */

struct watch {
	struct link_judge judge;
	struct link_facts facts;
	uint64_t now_ms;
};

/* Rounds for that long; returns the last verdict. */
static enum link_state pass(struct watch *watch, uint64_t ms)
{
	uint64_t end_ms = watch->now_ms + ms;

	link_judge_update(&watch->judge, &watch->facts, watch->now_ms);
	while (watch->now_ms < end_ms) {
		watch->now_ms += 100;
		link_judge_update(&watch->judge, &watch->facts, watch->now_ms);
	}
	return watch->judge.state;
}

static struct watch working(void)
{
	struct watch watch = {
		.facts = { .up = true, .carries = true, .start = 1 },
		.now_ms = 1000000,
	};

	cr_assert_eq(pass(&watch, 1000), LINK_WORKS);
	return watch;
}

static void lose(struct watch *watch, bool peer_agrees)
{
	watch->facts.up = false;
	watch->facts.carries = false;
	watch->facts.peer_runs = peer_agrees;
	watch->facts.peer_agrees = peer_agrees;
}

static void redial(struct watch *watch)
{
	watch->facts = (struct link_facts){
		.up = true,
		.carries = true,
		.start = watch->facts.start,
		.mishaps = watch->facts.mishaps + 2,
	};
}

Test(links, a_silent_peer_is_no_fault_of_the_link)
{
	struct watch watch = working();

	for (unsigned i = 0; i < 2 * LINK_BLIPS_MAX; i++) {
		lose(&watch, false);
		cr_assert_eq(pass(&watch, LINK_REDIAL_MS / 2), LINK_WORKS);
		cr_assert_eq(pass(&watch, LINK_AGREE_MS), LINK_DOWN);
		watch.facts.peer_agrees = true; /* the partition heals */
		cr_assert_eq(pass(&watch, 500), LINK_DOWN);
		redial(&watch);
		cr_assert_eq(pass(&watch, 1000), LINK_WORKS);
	}
}

Test(links, a_stalled_link_is_down_at_once)
{
	struct watch watch = working();

	watch.facts.carries = false;
	cr_assert_eq(pass(&watch, 0), LINK_DOWN);
}

Test(links, a_link_that_comes_and_goes_stays_faulty)
{
	struct watch watch = working();

	for (unsigned i = 0; i < 10; i++) {
		lose(&watch, true);
		cr_assert_eq(pass(&watch, 3000), LINK_BROKEN);
		redial(&watch);
		cr_assert_eq(pass(&watch, LINK_HOLD_MS - 100), LINK_RECOVERING);
	}
	cr_assert_eq(pass(&watch, 100), LINK_WORKS);
}

Test(links, each_relapse_lengthens_the_hold_until_it_is_forgotten)
{
	struct watch watch = working();
	uint64_t hold_ms = LINK_HOLD_MS;

	for (unsigned i = 0; i < 30; i++) {
		lose(&watch, true);
		(void)pass(&watch, 1000);
		redial(&watch);
		cr_assert_eq(pass(&watch, hold_ms - 100), LINK_RECOVERING);
		cr_assert_eq(pass(&watch, 100), LINK_WORKS);
		if (hold_ms < LINK_HOLD_MAX_MS)
			hold_ms += LINK_HOLD_STEP_MS;
	}
	(void)pass(&watch, LINK_RELAPSE_MS);
	lose(&watch, true);
	(void)pass(&watch, 1000);
	redial(&watch);
	cr_assert_eq(pass(&watch, LINK_HOLD_MS), LINK_WORKS);
}

Test(links, frequent_redials_blame_the_link_and_rare_ones_do_not)
{
	struct watch watch = working();

	for (unsigned i = 0; i < 2 * LINK_BLIPS_MAX; i++) {
		redial(&watch);
		cr_assert_eq(pass(&watch, LINK_BLIP_WINDOW_MS), LINK_WORKS);
	}
	for (unsigned i = 1; i < LINK_BLIPS_MAX; i++) {
		redial(&watch);
		cr_assert_eq(pass(&watch, 4000), LINK_WORKS);
	}
	for (unsigned i = 0; i < 10; i++) {
		redial(&watch);
		cr_assert_eq(pass(&watch, 4000), LINK_RECOVERING);
	}
}

Test(links, a_restart_of_the_peer_clears_the_link)
{
	struct watch watch = working();

	lose(&watch, true);
	cr_assert_eq(pass(&watch, 3000), LINK_BROKEN);
	lose(&watch, false);
	cr_assert_eq(pass(&watch, 3000), LINK_DOWN);
	redial(&watch);
	watch.facts.start++;
	cr_assert_eq(pass(&watch, 0), LINK_WORKS);
}

Test(links, a_restarted_peer_that_still_misses_the_link_blames_nothing)
{
	struct watch watch = working();

	lose(&watch, false);
	cr_assert_eq(pass(&watch, LINK_REDIAL_MS), LINK_DOWN);
	watch.facts.start++;
	watch.facts.up = watch.facts.peer_agrees = true;
	cr_assert_eq(pass(&watch, 0), LINK_DOWN);
	redial(&watch);
	cr_assert_eq(pass(&watch, 0), LINK_WORKS);
}

/* ---- what may fail ---- */

#define NODES 5

struct mesh {
	struct plan_member members[NODES];
	struct link_report reports[NODES];
	struct plan_cluster cluster;
};

/* One letter of `zones` for each node. */
static void mesh_init(struct mesh *mesh, const char *zones)
{
	unsigned count = (unsigned)strlen(zones);

	*mesh = (struct mesh){ .cluster = { .members = mesh->members,
					    .member_count = count } };
	plan_limits_init(&mesh->cluster.limits);
	for (unsigned i = 0; i < count; i++) {
		struct link_report *report = &mesh->reports[i];

		mesh->members[i].node = i + 1;
		mesh->members[i].state = DIRECTORY_MEMBER_ACTIVE;
		mesh->members[i].zone = slice_of(zones + i, 1);
		for (unsigned j = 0; j < count; j++)
			if (j != i)
				report->links[report->count++].node = j + 1;
	}
}

/* `a` is the lower node. */
static void set_link(struct mesh *mesh, unsigned a, unsigned b,
		     enum link_state state)
{
	mesh->reports[a - 1].links[b - 2].state = state;
	mesh->reports[b - 1].links[a - 1].state = state;
	mesh->members[a - 1].links = &mesh->reports[a - 1];
	mesh->members[b - 1].links = &mesh->reports[b - 1];
}

Test(links, one_node_fewer_may_fail_than_a_broken_link_has_detours)
{
	struct mesh mesh;

	mesh_init(&mesh, "aaaaa");
	cr_assert_eq(link_safety_may_fail(&mesh.cluster), UINT32_MAX);
	set_link(&mesh, 1, 2, LINK_BROKEN);
	cr_assert_eq(link_safety_may_fail(&mesh.cluster), 2);
	set_link(&mesh, 1, 3, LINK_RECOVERING);
	cr_assert_eq(link_safety_may_fail(&mesh.cluster), 1);
	set_link(&mesh, 2, 4, LINK_DOWN);
	cr_assert_eq(link_safety_may_fail(&mesh.cluster), 0);
}

Test(links, the_links_of_a_dead_node_do_not_count)
{
	struct mesh mesh;
	struct link_faults faults;

	mesh_init(&mesh, "aaa");
	set_link(&mesh, 1, 3, LINK_DOWN);
	mesh.members[2].silent_ms = PLAN_NEVER;
	mesh.members[2].links = NULL;
	cr_assert_eq(link_safety_may_fail(&mesh.cluster), UINT32_MAX);
	faults = link_safety_faults(&mesh.cluster, &mesh.members[0]);
	cr_assert(faults.certain == 0 && faults.possible == 0);

	mesh.members[1].links = &mesh.reports[1]; /* node 2 reaches it */
	faults = link_safety_faults(&mesh.cluster, &mesh.members[0]);
	cr_assert(faults.certain == 0 && faults.possible == 1);
}

Test(links, a_link_that_one_end_blames_counts_for_both)
{
	struct mesh mesh;

	mesh_init(&mesh, "aaa");
	set_link(&mesh, 1, 2, LINK_RECOVERING);
	set_link(&mesh, 1, 3, LINK_RECOVERING);
	mesh.members[0].links = NULL; /* it was isolated, and blames none */
	for (unsigned i = 0; i < 3; i++) {
		struct link_faults faults =
			link_safety_faults(&mesh.cluster, &mesh.members[i]);

		cr_assert_eq(faults.certain, i == 0 ? 2 : 1);
		cr_assert_eq(faults.possible, faults.certain);
	}
}

Test(links, a_node_whose_report_does_not_arrive_is_judged_by_its_peers)
{
	struct mesh mesh;
	struct link_faults faults;

	mesh_init(&mesh, "aaaa");
	set_link(&mesh, 1, 2, LINK_BROKEN);
	set_link(&mesh, 1, 3, LINK_DOWN);
	mesh.members[0].links = NULL;
	faults = link_safety_faults(&mesh.cluster, &mesh.members[0]);
	cr_assert(faults.certain == 1 && faults.possible == 2);
}

Test(links, only_the_last_detour_of_a_link_is_needed)
{
	struct mesh mesh;
	uint32_t ends[2];

	mesh_init(&mesh, "aaaa");
	set_link(&mesh, 1, 2, LINK_BROKEN);
	for (uint32_t node = 1; node <= 4; node++)
		cr_assert_not(
			link_safety_needs_node(&mesh.cluster, node, ends));
	set_link(&mesh, 2, 4, LINK_BROKEN);
	for (uint32_t node = 1; node <= 4; node++)
		cr_assert_eq(link_safety_needs_node(&mesh.cluster, node, ends),
			     node == 3);
	cr_assert(ends[0] == 1 && ends[1] == 2);
}

Test(links, a_zone_that_joins_two_others_must_not_fail)
{
	struct mesh mesh;

	mesh_init(&mesh, "aabbc");
	for (unsigned a = 1; a <= 2; a++)
		for (unsigned b = 3; b <= 4; b++)
			set_link(&mesh, a, b, LINK_BROKEN);
	cr_assert(link_safety_needs_zone(&mesh.cluster, SLICE_LIT("c")));
	cr_assert_not(link_safety_needs_zone(&mesh.cluster, SLICE_LIT("a")));
}

Test(links, a_report_is_decoded_as_it_was_encoded)
{
	struct link_report report = {
		.unserved = LINK_UNSERVED_ALL,
		.links = { { 300, LINK_RECOVERING }, { 2, LINK_WORKS } },
		.count = 2,
	};
	struct link_report decoded;
	struct buf out = { 0 };

	link_report_encode(&report, &out);
	cr_assert_eq(link_report_decode(buf_slice(&out), &decoded), ERR_NONE);
	cr_assert_eq(decoded.unserved, LINK_UNSERVED_ALL);
	cr_assert_eq(link_report_find(&decoded, 300)->state, LINK_RECOVERING);
	cr_assert_null(link_report_find(&decoded, 3));
	out.data[out.len - 1] = LINK_RECOVERING + 1;
	cr_assert_eq(link_report_decode(buf_slice(&out), &decoded),
		     ERR_INVALID);
	buf_fini(&out);
}
