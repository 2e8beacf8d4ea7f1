#include <criterion/criterion.h>
#include <string.h>

#include "base/fault.h"
#include "base/feature/feature.h"
#include "peer/link.h"

/* Both ends of a connection, and a clock. */
struct pair {
	struct peer_link_config a_config; /* the dialer's */
	struct peer_link_config b_config;
	struct peer_link a;
	struct peer_link b;
	uint64_t now;
};

static void pair_init(struct pair *pair)
{
	*pair = (struct pair){
		.a_config = {
			.dials = true,
			.kind = PEER_LOG,
			.peer = 2,
			.node = 1,
			.start = 11,
			.feature_level = SERVING_FLOOR,
			.cluster = SLICE_LIT("c1"),
			.software = SLICE_LIT("Murder 1.0"),
		},
		.b_config = {
			.node = 2,
			.start = 22,
			.feature_level = SERVING_FLOOR,
			.cluster = SLICE_LIT("c1"),
			.software = SLICE_LIT("Murder 1.1"),
		},
		.now = 1000000,
	};
}

static void pair_open(struct pair *pair)
{
	peer_link_init(&pair->a, &pair->a_config, pair->now);
	peer_link_init(&pair->b, &pair->b_config, pair->now);
}

static void pair_fini(struct pair *pair)
{
	peer_link_fini(&pair->a);
	peer_link_fini(&pair->b);
}

/* What `from` has to say, in parts; the first event that it causes. */
static enum peer_link_event tell(struct pair *pair, struct peer_link *from,
				 struct peer_link *to, size_t part,
				 struct peer_frame *frame_r)
{
	enum peer_link_event event = PEER_LINK_MORE;

	while (from->out.len > 0 && event == PEER_LINK_MORE) {
		struct slice in = slice_first(buf_slice(&from->out), part);
		size_t len = in.len;

		event = peer_link_feed(to, pair->now, &in, frame_r);
		/* a frame may be borrowed from `out`: leave it there */
		if (event == PEER_LINK_FRAME && from->out.len == len)
			return event;
		buf_drop(&from->out, len - in.len);
	}
	return event;
}

static void pair_up(struct pair *pair, size_t part)
{
	struct peer_frame frame;

	pair_open(pair);
	cr_assert(tell(pair, &pair->a, &pair->b, part, &frame) ==
		  PEER_LINK_HELLO);
	peer_link_accept(&pair->b, pair->now);
	cr_assert(tell(pair, &pair->b, &pair->a, part, &frame) == PEER_LINK_UP);
}

Test(peer_link, both_ends_open_and_know_each_other_in_any_split)
{
	static const size_t parts[] = { 1, 7, 1000 };

	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		struct pair pair;

		pair_init(&pair);
		pair_up(&pair, parts[i]);
		cr_assert(pair.a.state == PEER_LINK_OPEN);
		cr_assert(pair.b.state == PEER_LINK_OPEN);
		cr_assert(pair.b.kind == PEER_LOG && pair.b.peer == 1);
		cr_assert(pair.b.peer_start == 11 && pair.a.peer_start == 22);
		cr_assert(pair.a.version == 1 && pair.b.version == 1);
		cr_assert_str_eq(pair.a.peer_software, "Murder 1.1");
		pair_fini(&pair);
	}
}

Test(peer_link, frames_of_its_kind_pass_and_others_end_it)
{
	struct peer_frame frame = { .type = PEER_GROUP };
	struct peer_frame read;
	struct pair pair;

	pair_init(&pair);
	pair_up(&pair, 1000);
	frame.group.payload = SLICE_LIT("entries");
	peer_link_send(&pair.a, pair.now, &frame);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &read) ==
		  PEER_LINK_FRAME);
	cr_assert(slice_eq(read.group.payload, SLICE_LIT("entries")));
	buf_clear(&pair.a.out);
	frame = (struct peer_frame){ .type = PEER_DATA };
	frame.data.octets = SLICE_LIT("body");
	peer_link_send(&pair.a, pair.now, &frame);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &read) == PEER_LINK_OVER);
	cr_assert_str_eq(pair.b.why,
			 "frame of type 7 is not allowed on this link");
	/* and the other side hears why */
	cr_assert(tell(&pair, &pair.b, &pair.a, 1000, &read) == PEER_LINK_OVER);
	cr_assert_str_eq(pair.a.why, "refused by the peer: frame of type "
				     "7 is not allowed on this link");
	pair_fini(&pair);
}

/* ---- refusals ---- */

static void expect_refusal(struct pair *pair, const char *why)
{
	struct peer_frame frame;
	char told[PEER_TEXT_MAX + 64] = "refused by the peer: ";

	pair_open(pair);
	cr_assert(tell(pair, &pair->a, &pair->b, 1, &frame) == PEER_LINK_OVER);
	cr_assert_str_eq(pair->b.why, why);
	cr_assert(tell(pair, &pair->b, &pair->a, 1, &frame) == PEER_LINK_OVER);
	memcpy(told + strlen(told), why, strlen(why) + 1);
	cr_assert_str_eq(pair->a.why, told);
	pair_fini(pair);
}

Test(peer_link, a_node_of_another_cluster_is_refused_with_both_names)
{
	struct pair pair;

	pair_init(&pair);
	pair.a_config.cluster = SLICE_LIT("c2\n");
	expect_refusal(&pair, "node 1 belongs to cluster c2?, node 2 to "
			      "cluster c1");
}

Test(peer_link, who_means_another_node_is_told_who_answers)
{
	struct pair pair;

	pair_init(&pair);
	pair.a_config.peer = 3;
	expect_refusal(
		&pair,
		"this is node 2, not node 3: check the members' addresses");
}

Test(peer_link, a_kind_of_a_later_release_is_refused)
{
	struct pair pair;

	pair_init(&pair);
	pair.a_config.kind = (enum peer_kind)(PEER_JOIN + 1);
	expect_refusal(&pair,
		       "node 1 wants a link of kind 4, which node 2 does not "
		       "know: upgrade the older one");
}

Test(peer_link, who_has_no_version_in_common_is_told_both_ranges)
{
	struct peer_frame frame = { .type = PEER_HELLO };
	struct peer_frame read;
	struct buf octets = { 0 };
	struct slice in;
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	frame.hello.version_min = 2;
	frame.hello.version_max = 3;
	frame.hello.kind = PEER_LOG;
	frame.hello.node = 1;
	frame.hello.cluster = SLICE_LIT("c1");
	peer_frame_encode(&frame, &octets);
	in = buf_slice(&octets);
	cr_assert(peer_link_feed(&pair.b, pair.now, &in, &read) ==
		  PEER_LINK_OVER);
	cr_assert_str_eq(pair.b.why,
			 "node 1 speaks versions 2 to 3 of the link protocol, "
			 "node 2 speaks 1 to 1: upgrade the older one");
	buf_fini(&octets);
	pair_fini(&pair);
}

Test(peer_link, a_join_needs_no_cluster_but_a_member_to_ask)
{
	struct peer_frame frame = { .type = PEER_ASK };
	struct pair pair;

	pair_init(&pair);
	pair.a_config.kind = PEER_JOIN;
	pair.a_config.node = 0;
	pair.a_config.peer = 0;
	pair.a_config.cluster = SLICE_NONE;
	pair_up(&pair, 1000);
	cr_assert(pair.a.peer == 2 && pair.b.peer == 0);
	cr_assert_str_eq(pair.a.peer_cluster, "c1");
	frame.payload = SLICE_LIT("token");
	peer_link_send(&pair.a, pair.now, &frame);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &frame) ==
		  PEER_LINK_FRAME);
	pair_fini(&pair);
	pair.b_config.node = 0;
	expect_refusal(
		&pair,
		"this node is not a cluster member: contact one that is");
}

Test(peer_link, the_owner_may_refuse_and_the_dialer_hears_why)
{
	struct peer_frame frame;
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &frame) ==
		  PEER_LINK_HELLO);
	peer_link_refuse(&pair.b, "no such member");
	cr_assert(tell(&pair, &pair.b, &pair.a, 1000, &frame) ==
		  PEER_LINK_OVER);
	cr_assert_str_eq(pair.a.why, "refused by the peer: no such member");
	pair_fini(&pair);
}

/* A dialer is not believed: he may be anybody. */
Test(peer_link, who_is_dialled_may_say_that_the_dialer_was_removed)
{
	struct peer_frame frame;
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &frame) ==
		  PEER_LINK_HELLO);
	peer_link_refuse_as(&pair.b, PEER_REMOVED, "node 1 was removed");
	cr_assert(tell(&pair, &pair.b, &pair.a, 1000, &frame) ==
		  PEER_LINK_OVER);
	cr_assert(pair.a.removed);
	pair_fini(&pair);

	pair_init(&pair);
	pair_open(&pair);
	buf_clear(&pair.a.out);
	peer_link_refuse_as(&pair.a, PEER_REMOVED, "node 2 was removed");
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &frame) ==
		  PEER_LINK_OVER);
	cr_assert(!pair.b.removed);
	pair_fini(&pair);
}

Test(peer_link, who_has_no_row_of_the_dialer_yet_says_so)
{
	struct peer_frame frame;
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	cr_assert(tell(&pair, &pair.a, &pair.b, 1000, &frame) ==
		  PEER_LINK_HELLO);
	peer_link_refuse_as(&pair.b, PEER_STRANGER, "who is node 1?");
	cr_assert(tell(&pair, &pair.b, &pair.a, 1000, &frame) ==
		  PEER_LINK_OVER);
	cr_assert(pair.a.stranger && !pair.a.removed);
	cr_assert_str_eq(pair.a.why, "refused by the peer: who is node 1?");
	pair_fini(&pair);
}

Test(peer_link, another_node_in_the_answer_ends_the_link)
{
	struct peer_frame frame = { .type = PEER_HELLO };
	struct buf octets = { 0 };
	struct slice in;
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	frame.hello = (struct peer_hello){
		.version_min = 1,
		.version_max = 1,
		.kind = PEER_LOG,
		.node = 5,
		.cluster = SLICE_LIT("c1"),
	};
	peer_frame_encode(&frame, &octets);
	in = buf_slice(&octets);
	cr_assert(peer_link_feed(&pair.a, pair.now, &in, &frame) ==
		  PEER_LINK_OVER);
	cr_assert_str_eq(pair.a.why, "node 5 answered instead of node 2");
	buf_fini(&octets);
	pair_fini(&pair);
}

/* ---- time ---- */

/* Both tick each second; what the dialer says arrives if `heard`. */
static bool pass(struct pair *pair, unsigned seconds, bool heard)
{
	struct peer_frame frame;

	for (unsigned i = 0; i < seconds; i++) {
		pair->now += PEER_BEAT_MS;
		if (!peer_link_tick(&pair->a, pair->now) ||
		    !peer_link_tick(&pair->b, pair->now))
			return false;
		if (heard)
			cr_assert(tell(pair, &pair->a, &pair->b, 1000,
				       &frame) == PEER_LINK_MORE);
		cr_assert(tell(pair, &pair->b, &pair->a, 1000, &frame) ==
			  PEER_LINK_MORE);
	}
	return true;
}

Test(peer_link, a_quiet_link_lives_by_its_beats_and_dies_without)
{
	struct pair pair;

	pair_init(&pair);
	pair_up(&pair, 1000);
	cr_assert(pass(&pair, 60, true));
	cr_assert(!pass(&pair, 5, false));
	cr_assert_str_eq(pair.b.why, "nothing received for 5000 ms");
	cr_assert(pair.a.state == PEER_LINK_OPEN);
	pair_fini(&pair);
}

Test(peer_link, a_process_that_stood_still_does_not_blame_the_peer)
{
	struct peer_frame frame;
	struct pair pair;

	pair_init(&pair);
	pair_up(&pair, 1000);
	cr_assert(pass(&pair, 2, true));
	pair.now += 60000;
	cr_assert(peer_link_tick(&pair.b, pair.now));
	cr_assert(pass(&pair, 2, true));
	(void)tell(&pair, &pair.a, &pair.b, 1000, &frame);
	cr_assert(!pass(&pair, 5, false));
	pair_fini(&pair);
}

Test(peer_link, what_waited_for_a_process_that_stood_still_is_heard)
{
	struct peer_frame frame;
	struct pair pair;

	pair_init(&pair);
	pair_up(&pair, 1000);
	cr_assert(pass(&pair, 2, true));
	pair.now += 60000;
	cr_assert(peer_link_tick(&pair.a, pair.now));
	(void)tell(&pair, &pair.a, &pair.b, 1000, &frame);
	cr_assert(peer_link_tick(&pair.b, pair.now));
	cr_assert(!pass(&pair, 5, false));
	cr_assert_str_eq(pair.b.why, "nothing received for 5000 ms");
	pair_fini(&pair);
}

Test(peer_link, who_says_no_hello_is_given_up)
{
	struct pair pair;

	pair_init(&pair);
	pair_open(&pair);
	cr_assert(peer_link_tick(&pair.b, pair.now + PEER_HELLO_MS - 1));
	cr_assert(!peer_link_tick(&pair.b, pair.now + PEER_HELLO_MS));
	cr_assert_str_eq(pair.b.why, "timed out waiting for HELLO");
	pair_fini(&pair);
}

Test(peer_link, a_busy_link_sends_no_beats)
{
	struct pair pair;

	pair_init(&pair);
	pair_up(&pair, 1000);
	/* No further PING is sent while one is unanswered. */
	cr_assert(peer_link_tick(&pair.a, pair.now));
	cr_assert(peer_link_tick(&pair.b, pair.now));
	buf_clear(&pair.a.out);
	buf_clear(&pair.b.out);
	pair.now += PEER_BEAT_MS;
	peer_link_said(&pair.a, pair.now - 1);
	cr_assert(peer_link_tick(&pair.a, pair.now));
	cr_assert(pair.a.out.len == 0);
	cr_assert(peer_link_tick(&pair.b, pair.now));
	cr_assert(pair.b.out.len == PEER_HEAD_SIZE);
	pair_fini(&pair);
}

/* ---- round-trip times ---- */

static void sample(struct peer_rtt *rtt, uint64_t at_ms, uint64_t takes_ms)
{
	cr_assert(peer_rtt_begin(rtt, at_ms));
	cr_assert(!peer_rtt_begin(rtt, at_ms + takes_ms));
	peer_rtt_end(rtt, at_ms + takes_ms);
}

Test(peer_rtt, one_slow_sample_widens_the_window_but_not_the_distance)
{
	struct peer_rtt rtt = { 0 };
	uint32_t narrow = peer_rtt_window(&rtt);

	sample(&rtt, 1000, 0);
	sample(&rtt, 2000, 2);
	peer_rtt_end(&rtt, 2500); /* a PONG without a PING */
	cr_assert_eq(peer_rtt_window(&rtt), narrow);
	cr_assert_eq(peer_rtt_minimum_ms(&rtt), 0);
	sample(&rtt, 3000, 200);
	cr_assert_eq(peer_rtt_window(&rtt), 32 * narrow);
	cr_assert_eq(peer_rtt_minimum_ms(&rtt), 1);
	sample(&rtt, 5000, 80);
	sample(&rtt, 6000, 90);
	cr_assert_eq(peer_rtt_minimum_ms(&rtt), 80);
}

Test(peer_rtt, only_a_clear_difference_is_farther)
{
	cr_assert(peer_rtt_is_farther(10, 1));
	cr_assert(!peer_rtt_is_farther(3, 1));
	cr_assert(!peer_rtt_is_farther(90, 80));
	cr_assert(!peer_rtt_is_farther(80, 0));
	cr_assert(!peer_rtt_is_farther(0, 80));
}

/* ---- probes ---- */

static void probing_pair_up(struct pair *pair)
{
	pair_init(pair);
	pair_up(pair, SIZE_MAX);
}

/* A second passes for the dialer. Returns the bytes that it has sent. */
static size_t tick_a(struct pair *pair, bool is_answered)
{
	struct peer_frame frame;
	size_t len;

	pair->now += PEER_BEAT_MS;
	pair->a.heard_ms = pair->now; /* the other direction works */
	cr_assert(peer_link_tick(&pair->a, pair->now));
	len = pair->a.out.len;
	if (is_answered) {
		(void)tell(pair, &pair->a, &pair->b, SIZE_MAX, &frame);
		(void)tell(pair, &pair->b, &pair->a, SIZE_MAX, &frame);
	}
	return len;
}

Test(link, a_link_carries_once_full_packets_have_gone_both_ways)
{
	struct pair pair;
	struct peer_frame frame;

	probing_pair_up(&pair);
	cr_assert(peer_link_carries(&pair.a) && !peer_link_carries(&pair.b));
	(void)tell(&pair, &pair.a, &pair.b, SIZE_MAX, &frame);
	cr_assert(peer_link_carries(&pair.b));
	pair_fini(&pair);
}

Test(link, a_release_below_the_floor_gets_no_link)
{
	for (unsigned old_dials = 0; old_dials < 2; old_dials++) {
		struct pair pair;
		struct peer_frame frame;

		pair_init(&pair);
		(old_dials ? &pair.a_config : &pair.b_config)->feature_level =
			SERVING_FLOOR - 1;
		pair_open(&pair);
		if (tell(&pair, &pair.a, &pair.b, SIZE_MAX, &frame) ==
		    PEER_LINK_HELLO)
			peer_link_accept(&pair.b, pair.now);
		cr_assert_eq(tell(&pair, &pair.b, &pair.a, SIZE_MAX, &frame),
			     PEER_LINK_OVER);
		cr_assert(strstr(pair.a.why, "too old"), "%s", pair.a.why);
		pair_fini(&pair);
	}
}

static bool pads_an_idle_link(void)
{
	struct pair pair;
	size_t largest = 0;

	probing_pair_up(&pair);
	for (unsigned i = 0; i < PEER_PROBE_EVERY; i++) {
		size_t len = tick_a(&pair, true);

		largest = len > largest ? len : largest;
	}
	pair_fini(&pair);
	return largest > 9000;
}

Test(link, small_probes__an_idle_link_is_tried_with_full_packets)
{
	cr_assert(pads_an_idle_link());
#ifdef ENABLE_FAULTS
	fault_set_mutant("small_probes");
	cr_assert_not(pads_an_idle_link());
#endif
}

Test(link, a_late_pong_stalls_a_link_unless_it_is_busy)
{
	struct pair pair;

	probing_pair_up(&pair);
	for (unsigned i = 0; i < 10; i++) {
		pair.a.probe.moved_bytes += PEER_PROBE_BUSY_BYTES;
		(void)tick_a(&pair, false);
	}
	(void)tick_a(&pair, false);
	cr_assert(peer_link_carries(&pair.a));
	(void)tick_a(&pair, false);
	cr_assert_not(peer_link_carries(&pair.a));
	(void)tick_a(&pair, true);
	cr_assert(peer_link_carries(&pair.a));
	pair.a.probe.suspect = true;
	cr_assert_gt(tick_a(&pair, true), PEER_PROBE_SUSPECT_SIZE);
	pair_fini(&pair);
}

Test(link, a_process_that_stood_still_does_not_blame_its_link)
{
	struct pair pair;

	probing_pair_up(&pair);
	(void)tick_a(&pair, false);
	pair.now += 60000;
	(void)tick_a(&pair, false);
	cr_assert(peer_link_carries(&pair.a));
	pair_fini(&pair);
}

Test(link, resent_segments_make_a_link_lossy_unless_it_is_busy)
{
	struct peer_probe probe = { .sample_sent = UINT32_MAX - 9 };

	cr_assert_not(peer_probe_is_lossy(&probe, 20, 4)); /* too few */
	cr_assert_not(peer_probe_is_lossy(&probe, 30, 4));
	cr_assert(peer_probe_is_lossy(&probe, 70, 9));
	probe.moved_bytes += PEER_PROBE_BUSY_BYTES;
	cr_assert_not(peer_probe_is_lossy(&probe, 1070, 309));
}
