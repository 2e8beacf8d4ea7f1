/*
 * Which of two nodes dials, and what happens when both do.
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/fault.h"
#include "io/net/sockaddr.h"
#include "peers_rig.h"
#include "node/mesh/peers_internal.h"

/* A port that accepts connections and never answers; returns its socket. */
static int point_at_silence(struct peers_member *row)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	cr_assert(listen(fd, 16) == 0);
	(void)snprintf(row->addresses[0], PEERS_ADDRESS_MAX, "127.0.0.1:%u",
		       sockaddr_local_port(fd));
	return fd;
}

static void expect_frames_pass(struct box *a, struct box *b)
{
	unsigned at_a = SEEN(a->frames), at_b = SEEN(b->frames);

	box_send(a, b->node, 100);
	box_send(b, a->node, 100);
	AWAIT(a->rig, SEEN(a->frames) > at_a && SEEN(b->frames) > at_b);
}

static void link_although_moved(uint32_t moved)
{
	struct peers_rig rig;
	struct box *a, *b;
	int fd;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	fd = point_at_silence(&rig.box[moved].row);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b));
	expect_frames_pass(a, b);
	cr_assert(box_link(&rig.box[moved], 3 - moved, PEER_LOG).dials);
	cr_assert(box_link(&rig.box[moved], 3 - moved, PEER_BULK).dials);
	peers_rig_fini(&rig);
	(void)close(fd);
}

Test(peers_dial, the_lower_id_links_from_a_new_address)
{
	link_although_moved(1);
}

Test(peers_dial, the_higher_id_links_from_a_new_address)
{
	link_although_moved(2);
}

Test(peers_dial, two_that_have_moved_link_by_a_given_address)
{
	for (uint32_t named = 0; named <= 2; named += 2) {
		struct peers_member real;
		struct peers_rig rig;
		struct box *a, *b;
		int fds[2];

		peers_rig_init(&rig);
		a = box_start(&rig, 1);
		b = box_start(&rig, 2);
		real = b->row;
		fds[0] = point_at_silence(&a->row);
		fds[1] = point_at_silence(&b->row);
		peers_rig_introduce(&rig);
		peers_try_address(a->peers, named,
				  slice_str(real.addresses[0]));
		AWAIT(&rig, linked(a, b));
		peers_rig_fini(&rig);
		(void)close(fds[0]);
		(void)close(fds[1]);
	}
}

static void cut(void *arg)
{
	struct peers_side *side = arg;

	peers_socket_abort(side->peer[0]->conn, ERR_IO);
}

struct census {
	struct peers_side *side;
	unsigned connections;
};

static void count_connections(void *arg)
{
	struct census *census = arg;

	census->connections += SEEN(census->side->peers->moving);
	LIST_FOREACH (&census->side->conns, it)
		census->connections++;
}

/* Connections move from the bulk side to the log side, so none is missed. */
static unsigned connections_of(struct box *box)
{
	struct census census = { .side = &box->peers->bulk };

	on_bulk(box, count_connections, &census);
	census.side = &box->peers->log;
	on_log(box, count_connections, &census);
	return census.connections;
}

/* After a lost log link both nodes dial at the same instant. */
Test(peers_dial, crossing_dials_make_exactly_one_link)
{
	struct peers_rig rig;
	struct box *a, *b;

	fault_set_tune("stood_ms=0,dial_lag_ms=0");
	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	peers_rig_introduce(&rig);
	for (unsigned round = 1; round <= 40; round++) {
		struct box *cutter = round % 2 ? a : b;

		AWAIT(&rig, SEEN(a->up[PEER_LOG]) >= round &&
				    SEEN(b->up[PEER_LOG]) >= round &&
				    linked(a, b));
		expect_frames_pass(a, b);
		/* The losing dial would be accepted after the next cut. */
		AWAIT(&rig, connections_of(a) == 2 && connections_of(b) == 2);
		cr_assert_eq(SEEN(a->up[PEER_LOG]), round);
		cr_assert_eq(SEEN(b->up[PEER_LOG]), round);
		on_log(cutter, cut, &cutter->peers->log);
	}
	cr_assert(SEEN(a->up[PEER_BULK]) == 1 && SEEN(b->up[PEER_BULK]) == 1);
	peers_rig_fini(&rig);
	fault_set_tune(NULL);
}

/* Dials again while the other node still has the link. */
static void forget_link(void *arg)
{
	struct peers_peer *peer = ((struct peers_side *)arg)->peer[0];

	peer->conn->peer = NULL;
	peer->conn = NULL;
	timer_set(io_loop_timers(peer->side->loop), &peer->redial, 0);
}

Test(peers_dial, the_higher_id_replaces_a_link_only_after_a_restart)
{
	struct peers_rig rig;
	struct box *a, *b;

	peers_rig_init(&rig);
	a = box_start(&rig, 1);
	b = box_start(&rig, 2);
	peers_rig_introduce(&rig);
	AWAIT(&rig, linked(a, b));
	on_log(b, forget_link, &b->peers->log);
	await_error(b, 1, PEER_LOG, "there is another link");
	cr_assert_eq(SEEN(a->up[PEER_LOG]), 1);
	peers_set_self(b->peers, b->cluster, 2, b->start + 1);
	AWAIT(&rig, SEEN(a->up[PEER_LOG]) == 2 && SEEN(b->up[PEER_LOG]) == 2);
	expect_frames_pass(a, b);
	peers_rig_fini(&rig);
}
