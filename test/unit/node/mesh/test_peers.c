#include <criterion/criterion.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/feature/feature.h"
#include "base/mem.h"
#include "io/net/sockaddr.h"
#include "io/tls/tls.h"
#include "peers_rig.h"
#include "node/mesh/peers_internal.h"

/* Nodes 1 and 2, linked. */
static void two(struct peers_rig *rig, struct box **a_r, struct box **b_r)
{
	peers_rig_init(rig);
	*a_r = box_start(rig, 1);
	*b_r = box_start(rig, 2);
	peers_rig_introduce(rig);
	AWAIT(rig, linked(*a_r, *b_r));
}

Test(peers, two_nodes_link_and_frames_go_both_ways)
{
	struct peers_link_status link;
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	box_send(a, 2, 10);
	box_send(b, 1, 300000);
	box_send(a, 2, 5000000);
	AWAIT(&rig, SEEN(b->frames) == 2 && SEEN(a->frames) == 1);
	AWAIT(&rig, SEEN(a->sent) == 2 && SEEN(b->sent) == 1);
	cr_assert(SEEN(b->octets) == 5000010 && SEEN(a->octets) == 300000);
	cr_assert(a->frames_bad == 0 && b->frames_bad == 0);
	link = box_link(a, 2, PEER_LOG);
	cr_assert(link.since_ms > 0);
	cr_assert(link.octets_out > 5000000 && link.octets_in > 300000);
	if (link.dials)
		cr_assert_str_eq(link.address, b->row.addresses[0]);
	cr_assert_str_eq(link.software, "Murder test");
	cr_assert(box_link(b, 1, PEER_LOG).dials != link.dials);
	peers_rig_fini(&rig);
}

Test(peers, a_frame_to_nobody_is_unavailable)
{
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	box_send(a, 3, 10);
	AWAIT(&rig, SEEN(a->unsent) == 1);
	box_stop(b);
	AWAIT(&rig, !box_link(a, 2, PEER_LOG).up);
	box_send(a, 2, 10);
	AWAIT(&rig, SEEN(a->unsent) == 2);
	cr_assert(a->sent == 0);
	peers_rig_fini(&rig);
}

/* Of a link that has stood for a while, also who is dialled by the other. */
Test(peers, who_has_ended_is_missed_at_once_on_both_sides)
{
	struct peers_rig rig;
	struct box *a, *b;

	fault_set_tune("stood_ms=0,dial_lag_ms=3600000");
	two(&rig, &a, &b);
	cr_assert(SEEN(a->gone) == 0 && SEEN(b->gone) == 0);
	box_stop(a);
	AWAIT(&rig, SEEN(b->gone) > 0);
	box_restart(a);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b));
	box_stop(b);
	AWAIT(&rig, SEEN(a->gone) > 0);
	peers_rig_fini(&rig);
	fault_set_tune(NULL);
}

static void tell_health(void *arg)
{
	struct box *box = arg;

	peers_tell(box->peers, 0, SLICE_LIT("health"));
}

Test(peers, three_nodes_link_each_with_each_and_hear_what_is_told_to_all)
{
	struct peers_rig rig;
	struct box *a, *b, *c;

	two(&rig, &a, &b);
	c = box_start(&rig, 3);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, c) && linked(b, c) && linked(a, b));
	on_log(b, tell_health, b);
	AWAIT(&rig, SEEN(a->told) == 1 && SEEN(c->told) == 1);
	cr_assert(b->told == 0);
	peers_rig_fini(&rig);
}

/* ---- who is not let in ---- */

Test(peers, a_node_with_another_key_than_its_row_is_not_linked)
{
	struct peers_member rows[2];
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	rows[0] = a->row;
	rows[1] = b->row;
	rows[1].keys[0].octets[0] ^= 1;
	box_knows(a, rows, 2);
	box_knows(b, rows, 2);
	await_error(a, 2, PEER_LOG, "the server's key is not the expected one");
	await_error(a, 2, PEER_BULK,
		    "the server's key is not the expected one");
	rows[1] = b->row;
	rows[0].keys[0].octets[0] ^= 1;
	/* b first: with a's new rows and its own old ones, both keys fit */
	box_knows(b, rows, 2);
	await_error(b, 1, PEER_LOG, "the server's key is not the expected one");
	await_error(b, 1, PEER_BULK,
		    "the server's key is not the expected one");
	box_knows(a, rows, 2);
	await_error(a, 2, PEER_LOG,
		    "refused by the peer: the key does not match the member "
		    "record of node 1");
	await_error(a, 2, PEER_BULK, "refused by the peer: the key does");
	cr_assert(a->up[PEER_LOG] == 0 && b->up[PEER_BULK] == 0);
	peers_rig_fini(&rig);
}

Test(peers, a_node_of_another_cluster_is_not_linked)
{
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	peers_set_self(a->peers, "c9", 1, 1);
	peers_rig_introduce(&rig);
	await_error(a, 2, PEER_LOG,
		    "node 1 belongs to cluster c9, node 2 to cluster c1");
	peers_set_self(a->peers, "c1", 1, 1);
	AWAIT(&rig, linked(a, b));
	peers_rig_fini(&rig);
}

Test(peers, who_is_no_active_member_is_not_linked)
{
	struct peers_member rows[2];
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	rows[0] = a->row;
	rows[1] = b->row;
	box_knows(a, rows, 2);
	box_knows(b, rows + 1, 1);
	await_error(a, 2, PEER_LOG, "node 1 is not an active member");
	cr_assert(SEEN(a->strange) > 0);
	rows[0].active = false;
	box_knows(b, rows, 2);
	await_error(a, 2, PEER_BULK, "node 1 was removed from the cluster");
	cr_assert(b->up[PEER_LOG] == 0 && b->up[PEER_BULK] == 0);
	rows[0].active = true;
	box_knows(b, rows, 2);
	AWAIT(&rig, linked(a, b));
	peers_rig_fini(&rig);
}

Test(peers, an_address_of_another_member_or_of_none_is_told)
{
	struct peers_rig rig;
	struct box *a, *b, *c;

	fault_set_tune("dial_lag_ms=3600000"); /* node 3 does not dial */
	two(&rig, &a, &b);
	c = box_start(&rig, 3);
	memcpy(c->row.addresses[0], b->row.addresses[0],
	       sizeof(c->row.addresses[0]));
	peers_rig_introduce(&rig);
	/* The key tells it before anything is said. */
	await_error(a, 3, PEER_LOG, "the server's key is not the expected one");
	(void)snprintf(c->row.addresses[0], PEERS_ADDRESS_MAX, "nonsense");
	peers_rig_introduce(&rig);
	await_error(a, 3, PEER_LOG, "\"nonsense\" is not a valid address");
	/* All addresses are tried. */
	c->row.address_count = 2;
	(void)snprintf(c->row.addresses[1], PEERS_ADDRESS_MAX, "127.0.0.1:%u",
		       c->port);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, c) && linked(b, c));
	peers_rig_fini(&rig);
	fault_set_tune(NULL);
}

/* ---- dialling again ---- */

/* The lowest of all numbers that it may give. */
struct lowest {
	struct random random;
	unsigned asked;
};

static void lowest_fill(struct random *random, void *out, size_t len)
{
	struct lowest *lowest = container_of(random, struct lowest, random);

	memset(out, 0, len);
	__atomic_add_fetch(&lowest->asked, 1, __ATOMIC_SEQ_CST);
}

/* Whether somebody has connected; he is sent away. */
static bool turned_away(int listener)
{
	int fd = accept(listener, NULL, NULL);

	return fd >= 0 && close(fd) == 0;
}

/*
 * The pause doubles each time, and at least half of it stays: 25, 50, 100, 200
 * and 400 ms before the sixth attempt. Two links are dialled, so of 12 attempts
 * six are for one of them.
 */
Test(peers, who_cannot_be_reached_is_dialled_less_and_less_often)
{
	struct lowest lowest = { .random.fill = lowest_fill };
	struct peers_member rows[2];
	unsigned attempts = 0;
	uint64_t start_ms;
	struct peers_rig rig;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

	cr_assert(listen(fd, 16) == 0); /* on a free port */
	peers_rig_init(&rig);
	rig.random = &lowest.random;
	rows[0] = rows[1] = box_start(&rig, 1)->row;
	rows[1].node = 2;
	(void)snprintf(rows[1].addresses[0], PEERS_ADDRESS_MAX, "127.0.0.1:%u",
		       sockaddr_local_port(fd));
	start_ms = rig_now_ms(&rig);
	box_knows(&rig.box[1], rows, 2);
	AWAIT(&rig, (attempts += turned_away(fd)) == 12);
	cr_assert_geq(rig_now_ms(&rig) - start_ms, 775);
	cr_assert_geq(SEEN(lowest.asked), 10, "the pauses are not by chance");
	peers_rig_fini(&rig);
	(void)close(fd);
}

/* ---- coming and going ---- */

static void cut(void *arg)
{
	struct peers_side *side = arg;

	peers_socket_abort(side->peer[0]->conn, ERR_IO);
}

Test(peers, links_that_were_cut_come_again)
{
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	on_log(a, cut, &a->peers->log);
	on_bulk(b, cut, &b->peers->bulk);
	AWAIT(&rig, SEEN(a->up[PEER_LOG]) == 2 && SEEN(b->up[PEER_BULK]) == 2);
	AWAIT(&rig, linked(a, b));
	cr_assert(SEEN(a->down[PEER_LOG]) == 1 && b->down[PEER_LOG] == 1);
	box_send(a, 2, 100);
	AWAIT(&rig, SEEN(b->frames) == 1);
	peers_rig_fini(&rig);
}

Test(peers, a_node_that_has_started_again_is_linked_again)
{
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	for (unsigned i = 0; i < 2; i++) { /* who is dialled, who dials */
		struct box *box = i == 0 ? b : a;

		box_stop(box);
		box_restart(box);
		peers_rig_introduce(&rig);
		AWAIT(&rig, linked(a, b));
		box_send(a, 2, 100);
		AWAIT(&rig, SEEN(b->frames) == i + 1);
	}
	peers_rig_fini(&rig);
}

static void forget_conn(void *arg)
{
	struct peers_peer *peer = ((struct peers_side *)arg)->peer[0];

	/* As if its end had never been heard of: the peer dials anew. */
	peer->conn->peer = NULL;
	peer->conn = NULL;
	timer_set(io_loop_timers(peer->side->loop), &peer->redial, 0);
}

Test(peers, a_newer_link_takes_the_place_of_an_older_one)
{
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	on_log(a, forget_conn, &a->peers->log);
	AWAIT(&rig, SEEN(b->up[PEER_LOG]) == 2);
	await_error(b, 1, PEER_LOG, "replaced by a new link");
	AWAIT(&rig, linked(a, b));
	peers_rig_fini(&rig);
}

Test(peers, a_member_that_was_removed_is_cut_at_once)
{
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	box_knows(b, &b->row, 1);
	AWAIT(&rig,
	      SEEN(b->down[PEER_LOG]) == 1 && SEEN(b->down[PEER_BULK]) == 1);
	await_error(a, 2, PEER_LOG, "node 1 is not an active member");
	cr_assert(SEEN(b->up[PEER_LOG]) == 1);
	box_send(b, 1, 10);
	AWAIT(&rig, SEEN(b->unsent) == 1);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b));
	peers_rig_fini(&rig);
}

#ifdef ENABLE_FAULTS
/* Is a frame taken that is sent to it behind its removal? */
static bool removed_one_gets_a_frame(void)
{
	struct peers_member row;
	struct peers_rig rig;
	struct box *a, *b;
	bool got;

	two(&rig, &a, &b);
	row = a->row;
	row.active = false;
	box_knows(b, &row, 1);
	box_send(b, 1, 10);
	AWAIT(&rig, SEEN(b->unsent) == 1 || SEEN(a->frames) == 1);
	got = SEEN(a->frames) == 1;
	peers_rig_fini(&rig);
	return got;
}

Test(peers, M39_a_removed_node_that_keeps_its_links_is_caught)
{
	cr_assert_not(removed_one_gets_a_frame());
	fault_set_mutant("M39");
	cr_assert(removed_one_gets_a_frame());
	fault_set_mutant(NULL);
}
#endif

Test(peers, a_key_is_changed_without_a_restart)
{
	struct peers_rig rig;
	struct box *a, *b;
	struct buf cert = { 0 };
	struct buf key = { 0 };
	struct buf why = { 0 };
	const char *name = "box";

	two(&rig, &a, &b);
	buf_printf(&cert, "%s/cert.pem", b->dir);
	buf_printf(&key, "%s/key.pem", b->dir);
	cr_assert(
		!io_tls_selfsigned(buf_cstr(&cert), buf_cstr(&key), &name, 1));
	b->row.key_count = 2;
	cr_assert(!io_tls_key_hash(buf_cstr(&cert), &why, &b->row.keys[1]));
	peers_rig_introduce(&rig);
	cr_assert(!peers_reload_key(b->peers, &why));
	cr_assert(linked(a, b) && a->down[PEER_LOG] == 0);
	/* The old hash goes: links with the old key as well. */
	b->row.key_count = 1;
	b->row.keys[0] = b->row.keys[1];
	peers_rig_introduce(&rig);
	AWAIT(&rig, SEEN(a->up[PEER_LOG]) == 2 && SEEN(a->up[PEER_BULK]) == 2);
	await_error(a, 2, PEER_LOG, "the key of node 2 was revoked");
	AWAIT(&rig, linked(a, b));
	buf_fini(&cert);
	buf_fini(&key);
	buf_fini(&why);
	peers_rig_fini(&rig);
}

/* ---- streams ---- */

#define KIND 5

/* Both ends of a stream from one box to another. */
struct flow {
	struct box *from;
	struct box *to;
	struct peer_stream *out;
	struct peer_stream *in;
	uint64_t total;
	uint64_t sent; /* atomic, as what follows */
	uint64_t got;
	uint64_t stall_at; /* the reader's loop stops there; 0: nowhere */
	bool hold;         /* the reader takes nothing */
	bool finished;
	bool out_closed;
	bool in_closed;
	enum err out_err;
};

static void flow_write(struct flow *flow)
{
	static const uint8_t octets[65536];

	while (flow->sent < flow->total) {
		struct slice part = slice_of(octets, sizeof(octets));
		size_t took;

		part = slice_first(part, flow->total - flow->sent);
		took = peer_stream_write(flow->out, part);
		__atomic_add_fetch(&flow->sent, took, __ATOMIC_SEQ_CST);
		if (took < part.len)
			return;
	}
	peer_stream_finish(flow->out);
}

static size_t flow_octets(struct peer_stream *stream, struct slice in)
{
	struct flow *flow = peer_stream_owner(stream);

	if (SEEN(flow->hold))
		return 0;
	__atomic_add_fetch(&flow->got, in.len, __ATOMIC_SEQ_CST);
	while (SEEN(flow->stall_at) && flow->got >= SEEN(flow->stall_at))
		sched_yield();
	return in.len;
}

static void flow_room(struct peer_stream *stream)
{
	flow_write(peer_stream_owner(stream));
}

static void flow_finished(struct peer_stream *stream)
{
	struct flow *flow = peer_stream_owner(stream);

	__atomic_store_n(&flow->finished, true, __ATOMIC_SEQ_CST);
	peer_stream_finish(stream);
}

static void out_closed(struct peer_stream *stream, enum err err,
		       struct slice text unused_arg)
{
	struct flow *flow = peer_stream_owner(stream);

	flow->out_err = err;
	__atomic_store_n(&flow->out_closed, true, __ATOMIC_SEQ_CST);
}

static void in_closed(struct peer_stream *stream, enum err err unused_arg,
		      struct slice text unused_arg)
{
	struct flow *flow = peer_stream_owner(stream);

	__atomic_store_n(&flow->in_closed, true, __ATOMIC_SEQ_CST);
}

static const struct peer_stream_ops out_ops = {
	.octets = flow_octets,
	.room = flow_room,
	.closed = out_closed,
};

static const struct peer_stream_ops in_ops = {
	.octets = flow_octets,
	.finished = flow_finished,
	.closed = in_closed,
};

static void flow_accept(void *arg, struct peer_stream *stream,
			struct slice head)
{
	struct flow *flow = arg;

	cr_assert(slice_eq(head, SLICE_LIT("flow")));
	__atomic_store_n(&flow->in, stream, __ATOMIC_SEQ_CST);
	peer_stream_adopt(stream, &in_ops, flow);
}

static void flow_open(void *arg)
{
	struct flow *flow = arg;

	flow->out =
		peer_stream_open(peers_bulk(flow->from->peers), flow->to->node,
				 KIND, SLICE_LIT("flow"), &out_ops, flow);
	cr_assert(flow->out);
	flow_write(flow);
}

static void flow_listen(void *arg)
{
	struct flow *flow = arg;
	struct peer_bulk *bulk = peers_bulk(flow->to->peers);

	bulk->accept(bulk, KIND, flow_accept, flow);
}

static void flow_begin(struct flow *flow, struct box *from, struct box *to,
		       uint64_t total)
{
	flow->from = from;
	flow->to = to;
	flow->total = total;
	on_bulk(to, flow_listen, flow);
	on_bulk(from, flow_open, flow);
}

static void flow_resume(void *arg)
{
	struct flow *flow = arg;

	flow->hold = false;
	peer_stream_resume(flow->in);
}

/* The receiver's bulk loop stands still until each frame has arrived. */
Test(peers, frames_pass_at_once_beside_a_stream_of_50_mb)
{
	enum {
		TOTAL = 50 * 1000 * 1000,
		STEP = 4 * 1000 * 1000
	};
	struct flow flow = { .stall_at = STEP };
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	flow_begin(&flow, b, a, TOTAL);
	for (unsigned frames = 1; frames <= TOTAL / STEP; frames++) {
		AWAIT(&rig, SEEN(flow.got) >= SEEN(flow.stall_at));
		box_send(b, 1, 200);
		AWAIT(&rig, SEEN(a->frames) == frames);
		__atomic_add_fetch(&flow.stall_at, STEP, __ATOMIC_SEQ_CST);
	}
	AWAIT(&rig, SEEN(flow.out_closed));
	cr_assert(flow.out_err == ERR_NONE && flow.got == TOTAL);
	peers_rig_fini(&rig);
}

Test(peers, a_slow_reader_holds_its_writer_back)
{
	struct flow flow = { .hold = true };
	struct peers_rig rig;
	struct box *a, *b;
	uint64_t sent;

	two(&rig, &a, &b);
	flow_begin(&flow, a, b, 5 * 1000 * 1000);
	AWAIT(&rig, SEEN(flow.sent) == PEER_WINDOW + PEER_ROOM);
	AWAIT(&rig, SEEN(flow.in));
	/* A frame there and back: whatever could have moved has moved. */
	box_send(a, 2, 10);
	AWAIT(&rig, SEEN(b->frames) == 1);
	sent = SEEN(flow.sent);
	cr_assert(sent == PEER_WINDOW + PEER_ROOM && SEEN(flow.got) == 0);
	on_bulk(b, flow_resume, &flow);
	AWAIT(&rig, SEEN(flow.out_closed) && SEEN(flow.in_closed));
	cr_assert(flow.got == 5 * 1000 * 1000 && flow.out_err == ERR_NONE);
	peers_rig_fini(&rig);
}

#ifdef ENABLE_FAULTS
struct blocker {
	struct task task;
	struct executor *loop;
	bool blocks; /* atomic, as `ends` */
	bool ends;
};

static void block_bulk(struct task *task)
{
	struct blocker *blocker = container_of(task, struct blocker, task);
	char name[16] = "";

	(void)prctl(PR_GET_NAME, name);
	if (strcmp(name, "bulk") != 0) { /* a guest must go on reading */
		task_post(blocker->loop, task, block_bulk);
		return;
	}
	__atomic_store_n(&blocker->blocks, true, __ATOMIC_SEQ_CST);
	while (!SEEN(blocker->ends))
		sched_yield();
}

Test(peers, a_socket_loop_stops_reading_until_the_bulk_loop_goes_on)
{
	enum {
		FLOWS = 24,
		TOTAL = 2 * PEER_WINDOW
	};
	struct flow flows[FLOWS] = { { 0 } };
	struct blocker blocker = { 0 };
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 3);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b));
	for (unsigned i = 0; i < FLOWS; i++)
		flows[i] = (struct flow){ .from = a, .to = b, .total = TOTAL };
	on_bulk(b, flow_listen, &flows[0]);
	blocker.loop = io_loop_executor(peers_bulk_loop(b->peers));
	task_post(blocker.loop, &blocker.task, block_bulk);
	AWAIT(&rig, SEEN(blocker.blocks));
	for (unsigned i = 0; i < FLOWS; i++)
		on_bulk(a, flow_open, &flows[i]);
	AWAIT(&rig,
	      fault_probe_hits("links: a socket loop waits for the bulk loop"));
	__atomic_store_n(&blocker.ends, true, __ATOMIC_SEQ_CST);
	for (unsigned i = 0; i < FLOWS; i++) {
		AWAIT(&rig, SEEN(flows[i].out_closed));
		cr_assert_eq(flows[i].out_err, ERR_NONE);
	}
	cr_assert_eq(SEEN(flows[0].got), (uint64_t)FLOWS * TOTAL);
	peers_rig_fini(&rig);
}
#endif

static void cut_link_ends_streams(bool at_sender)
{
	struct flow flow = { .hold = true };
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	flow_begin(&flow, a, b, 5 * 1000 * 1000);
	AWAIT(&rig, SEEN(flow.sent) == PEER_WINDOW + PEER_ROOM);
	AWAIT(&rig, SEEN(flow.in));
	on_bulk(at_sender ? a : b, cut, &(at_sender ? a : b)->peers->bulk);
	AWAIT(&rig, SEEN(flow.out_closed) && SEEN(flow.in_closed));
	cr_assert(flow.out_err == ERR_UNAVAILABLE);
	AWAIT(&rig, linked(a, b));
	peers_rig_fini(&rig);
}

Test(peers, a_cut_link_ends_its_streams)
{
	cut_link_ends_streams(false);
	cut_link_ends_streams(true);
}

Test(peers, it_stops_in_the_middle_of_everything)
{
	struct flow flow = { .hold = true };
	struct peers_rig rig;
	struct box *a, *b;

	two(&rig, &a, &b);
	flow_begin(&flow, a, b, 5 * 1000 * 1000);
	for (unsigned i = 0; i < 10; i++)
		box_send(a, 2, 3000000);
	box_stop(a);
	cr_assert(SEEN(flow.out_closed));
	cr_assert(a->sent + a->unsent == 10);
	peers_rig_fini(&rig);
}

/* As a query does, which asks the next replica when its stream ends. */
static void ask_node_3(struct peer_stream *stream, enum err err,
		       struct slice text)
{
	struct flow *flow = peer_stream_owner(stream);

	cr_assert(!peer_stream_open(peers_bulk(flow->from->peers), 3, KIND,
				    SLICE_LIT("flow"), &out_ops, flow));
	out_closed(stream, err, text);
}

static void open_and_ask_on(void *arg)
{
	static const struct peer_stream_ops ops = { .octets = flow_octets,
						    .closed = ask_node_3 };
	struct flow *flow = arg;

	cr_assert(peer_stream_open(peers_bulk(flow->from->peers),
				   flow->to->node, KIND, SLICE_LIT("flow"),
				   &ops, flow));
}

/* Node 1 forgets nodes 3 and 2, in this order, under a stream to node 2. */
static void forget_under_a_stream(bool by_stopping)
{
	struct flow flow = { .hold = true };
	struct peers_member rows[2];
	struct peers_rig rig;

	peers_rig_init(&rig);
	flow.from = box_start(&rig, 1);
	flow.to = box_start(&rig, 2);
	rows[0] = box_start(&rig, 3)->row;
	rows[1] = flow.to->row;
	box_knows(flow.from, rows, 2);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(flow.from, flow.to));
	on_bulk(flow.to, flow_listen, &flow);
	on_bulk(flow.from, open_and_ask_on, &flow);
	AWAIT(&rig, SEEN(flow.in));
	if (by_stopping)
		box_stop(flow.from);
	else
		box_knows(flow.from, &flow.from->row, 1);
	AWAIT(&rig, SEEN(flow.out_closed));
	peers_rig_fini(&rig);
}

Test(peers, a_stream_that_ends_with_a_stop_finds_no_freed_peer)
{
	forget_under_a_stream(true);
}

Test(peers, a_stream_that_ends_with_a_removal_finds_no_freed_peer)
{
	forget_under_a_stream(false);
}

/* ---- forwarding ---- */

/* Nodes 1 and 2 dial only node 3, and reach each other through it. */
static void through_a_third(struct peers_rig *rig, bool second_expects_it)
{
	peers_rig_init(rig);
	for (uint32_t node = 1; node <= 3; node++) {
		bool indirect = node == 1 || second_expects_it;
		struct peers_routes routes = {
			.at = { { .node = 3, .dials = true },
				{ .node = 3 - node,
				  .indirect = indirect,
				  .via = 3 } },
			.count = node == 3 ? 0 : 2,
		};

		peers_set_routes(box_start(rig, node)->peers, &routes);
	}
	peers_rig_introduce(rig);
	AWAIT(rig, linked(&rig->box[1], &rig->box[3]) &&
			   linked(&rig->box[2], &rig->box[3]));
}

Test(peers, a_third_node_forwards_frames_and_streams)
{
	struct flow flow = { .hold = true };
	struct peers_rig rig;
	struct box *a = &rig.box[1], *b = &rig.box[2], *third = &rig.box[3];

	through_a_third(&rig, true);
	cr_assert(peers_may_reach(a->peers, 2));
	box_send(a, 2, 300000);
	on_log(b, tell_health, b);
	AWAIT(&rig, SEEN(b->frames) == 1 && SEEN(a->told) == 1 &&
			    SEEN(third->told) == 1);
	cr_assert(b->frames_bad == 0 && SEEN(third->frames) == 0);

	flow_begin(&flow, a, b, 5 * 1000 * 1000);
	AWAIT(&rig, SEEN(flow.sent) > PEER_WINDOW + PEER_ROOM && SEEN(flow.in));
	cr_assert(SEEN(flow.sent) <= 2 * (PEER_WINDOW + PEER_ROOM));
	cr_assert(peer_stream_node(flow.in) == 1);
	cr_assert(peer_stream_node(flow.out) == 2);
	on_bulk(b, flow_resume, &flow);
	AWAIT(&rig, SEEN(flow.out_closed) && SEEN(flow.in_closed));
	cr_assert(flow.got == 5 * 1000 * 1000 && flow.out_err == ERR_NONE);
	cr_assert(box_link(a, 2, PEER_LOG).since_ms == 0);
	peers_rig_fini(&rig);
}

Test(peers, a_forwarded_stream_ends_with_any_of_its_nodes)
{
	for (unsigned victim = 1; victim <= 3; victim++) {
		struct flow flow = { .hold = true };
		struct peers_rig rig;

		through_a_third(&rig, true);
		flow_begin(&flow, &rig.box[1], &rig.box[2], 5 * 1000 * 1000);
		AWAIT(&rig, SEEN(flow.in));
		box_stop(&rig.box[victim]);
		AWAIT(&rig, SEEN(flow.out_closed) && SEEN(flow.in_closed));
		cr_assert(flow.out_err == ERR_UNAVAILABLE);
		peers_rig_fini(&rig);
	}
}

Test(peers, a_frame_is_dropped_unless_its_path_was_announced)
{
	struct peers_rig rig;
	struct box *a = &rig.box[1], *b = &rig.box[2], *third = &rig.box[3];

	through_a_third(&rig, false);
	box_send(a, 2, 10);
	box_send(a, 3, 10);
	AWAIT(&rig, SEEN(third->frames) == 1);
	box_send(third, 2, 20); /* after the forwarded one */
	AWAIT(&rig, SEEN(b->frames) > 0);
	cr_assert(SEEN(b->octets) == 20);
	peers_rig_fini(&rig);
}

static void set_detour(struct box *box, uint32_t to, uint32_t via)
{
	struct peers_routes routes = {
		.at = { { .node = to, .dials = true, .via = via } },
		.count = 1,
		.others = { .dials = true },
	};

	peers_set_routes(box->peers, &routes);
}

struct blockade {
	struct task task;
	unsigned begun;
	unsigned lifted;
};

static void block(struct task *task)
{
	struct blockade *blockade = container_of(task, struct blockade, task);

	__atomic_store_n(&blockade->begun, 1, __ATOMIC_SEQ_CST);
	while (!SEEN(blockade->lifted))
		sched_yield();
}

Test(peers, a_frame_on_a_detour_does_not_arrive_after_later_ones)
{
	struct peers_rig rig;
	struct box *a = &rig.box[1], *b = &rig.box[2], *third = &rig.box[3];
	struct blockade blockade = { .begun = 0 };

	peers_rig_init(&rig);
	for (uint32_t node = 1; node <= 3; node++)
		set_detour(box_start(&rig, node), 0, 0);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b) && linked(a, third) && linked(b, third));
	set_detour(a, 2, 3);
	box_send(a, 2, 1);
	AWAIT(&rig, SEEN(b->octets) == 1);

	task_post(io_loop_executor(third->log), &blockade.task, block);
	AWAIT(&rig, SEEN(blockade.begun));
	box_send(a, 2, 10); /* waits at the third node */
	box_send(a, 3, 10);
	set_detour(a, 2, 0);
	box_send(a, 2, 100);
	AWAIT(&rig, SEEN(b->octets) == 101);
	__atomic_store_n(&blockade.lifted, 1, __ATOMIC_SEQ_CST);
	AWAIT(&rig, SEEN(third->frames) == 1);
	box_send(third, 2, 1000); /* after the forwarded one */
	AWAIT(&rig, SEEN(b->octets) > 1000);
	cr_assert_eq(SEEN(b->octets), 1101);
	peers_rig_fini(&rig);
}

/* ---- joining ---- */

struct joining {
	struct peers_join join;
	bool done;
};

static void joined(struct peers_join *join)
{
	struct joining *joining = join->owner;

	__atomic_store_n(&joining->done, true, __ATOMIC_SEQ_CST);
}

static void ask_to_join(struct joining *joining, struct box *from,
			struct box *to, const struct sha256 *pin)
{
	*joining = (struct joining){ 0 };
	joining->join = (struct peers_join){
		.address = to->row.addresses[0],
		.pin = pin,
		.ask = SLICE_LIT("token"),
		.home = io_loop_executor(from->rig->home),
		.owner = joining,
	};
	peers_join(from->peers, &joining->join, joined);
	AWAIT(from->rig, SEEN(joining->done));
}

Test(peers, a_node_that_joins_asks_and_is_answered_under_its_key)
{
	struct sha256 wrong = { { 1 } };
	struct joining joining;
	struct peers_rig rig;
	struct box *a, *b;
	struct buf want = { 0 };

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	peers_set_self(b->peers, "", 0, 0);
	ask_to_join(&joining, b, a, &a->row.keys[0]);
	cr_assert(joining.join.err == ERR_NONE, "%s", joining.join.text);
	buf_add_str(&want, "welcome: token");
	buf_add(&want, b->row.keys[0].octets, SHA256_SIZE);
	cr_assert(slice_eq(buf_slice(&joining.join.answer), buf_slice(&want)));
	buf_fini(&joining.join.answer);
	buf_fini(&want);

	ask_to_join(&joining, b, a, &wrong);
	cr_assert(joining.join.err == ERR_UNAVAILABLE);
	cr_assert_str_eq(joining.join.text,
			 "the server's key is not the expected one");
	cr_assert(SEEN(a->asks) == 1);

	/* the other way round: who is no member cannot be asked */
	ask_to_join(&joining, a, b, &b->row.keys[0]);
	cr_assert(joining.join.err == ERR_UNAVAILABLE);
	cr_assert(strstr(joining.join.text, "not a cluster member"));
	peers_rig_fini(&rig);
}

Test(peers, who_may_not_join_is_told_why)
{
	struct joining joining;
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	a->refuse_joins = "the token was used before";
	ask_to_join(&joining, b, a, &a->row.keys[0]);
	cr_assert(joining.join.err == ERR_UNAVAILABLE);
	cr_assert_str_eq(joining.join.text,
			 "refused by the peer: the token was used before");
	(void)snprintf(a->row.addresses[0], PEERS_ADDRESS_MAX, "nonsense");
	ask_to_join(&joining, b, a, &a->row.keys[0]);
	cr_assert(joining.join.err == ERR_INVALID);
	box_stop(a);
	(void)snprintf(a->row.addresses[0], PEERS_ADDRESS_MAX, "127.0.0.1:%u",
		       a->port);
	ask_to_join(&joining, b, a, &a->row.keys[0]);
	cr_assert(joining.join.err == ERR_UNAVAILABLE);
	cr_assert_str_eq(joining.join.text, "Connection refused");
	peers_rig_fini(&rig);
}
