/*
 * Clients and sessions of one master, joined by queues that are cut at any
 * place: a backend writes what it knows the outcome of, and a slave has in the
 * end what the master has.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/random.h"
#include "fake_master.h"
#include "mupdate/caller.h"
#include "scene.h"
#include "../../support/drivers.h"

#define WRITES 300

static const struct caller_config caller_config = {
	.user = "murder",
	.password = "pass",
	.answer_timeout_ms = 30000,
	.heartbeat_ms = 10000,
};

struct joint {
	struct caller_port port;
	struct caller *caller;
	struct fake_port session_port;
	struct mupdate_session *session;
	struct random *random;

	/* the slave */
	bool follows;
	struct caller_call update;
	struct caller_call sync;
	struct fake_master copy;

	/* the backend */
	struct caller_call writes[WRITES];
	unsigned asked;
	unsigned answered;
	unsigned unknown;
};

/* ---- what a client hears ---- */

static void hear_starttls(struct caller_port *port unused_arg)
{
	cr_assert_fail("nobody has asked for it");
}

/* User n changes in its n-th write, in a way that tells which it was. */
static void write_next(struct joint *j)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "user.%03u", j->asked);
	mupdate_caller_write(j->caller, 0, &j->writes[j->asked++],
			     MUPDATE_ACTIVATE, slice_str(name),
			     SLICE_LIT("be1!default"), SLICE_LIT("a\tlr\t"));
}

static void hear_ready(struct caller_port *port)
{
	struct joint *j = container_of(port, struct joint, port);

	if (j->follows)
		mupdate_caller_update(j->caller, 0, &j->update);
	else
		write_next(j);
}

static void hear_record(struct caller_port *port, struct caller_call *call,
			const void *data)
{
	const struct mupdate_record *record = data;
	struct joint *j = container_of(port, struct joint, port);

	cr_assert_eq(call, &j->update);
	(void)fake_master_write(&j->copy, MUPDATE_DELETE, record->name,
				SLICE_NONE, SLICE_NONE);
	if (record->state != MUPDATE_GONE)
		(void)fake_master_write(
			&j->copy,
			record->state == MUPDATE_ACTIVE ? MUPDATE_ACTIVATE
							: MUPDATE_RESERVE,
			record->name, record->location, record->acl);
}

static void hear_done(struct caller_port *port, struct caller_call *call,
		      struct slice text unused_arg)
{
	struct joint *j = container_of(port, struct joint, port);

	if (call == &j->update || call == &j->sync)
		return;
	cr_assert_eq(call, &j->writes[j->answered + j->unknown]);
	if (call->err)
		j->unknown++;
	else
		j->answered++;
	while (caller_takes(j->caller) && j->asked < WRITES &&
	       random_range(j->random, 1, 3) > 1)
		write_next(j);
}

/* ---- the wire ---- */

static void joint_init(struct joint *j, struct fake_master *master,
		       struct random *random)
{
	static const struct mupdate_transport transport = { .tls = false };

	*j = (struct joint){
		.port = { .starttls = hear_starttls,
			  .ready = hear_ready,
			  .record = hear_record,
			  .done = hear_done },
		.random = random,
	};
	fake_master_init(&j->copy);
	fake_port_init(&j->session_port, master);
	j->session = mupdate_session_new(&scene_config, &j->session_port.port,
					 &transport, 0);
	j->caller = caller_new(&mupdate_caller_protocol, &caller_config,
			       &j->port, 0);
}

static void joint_fini(struct joint *j)
{
	caller_lost(j->caller, ERR_CLOSED);
	caller_free(&j->caller);
	if (j->session_port.asked)
		fake_port_answer(&j->session_port, j->session, 0);
	mupdate_session_free(&j->session);
	fake_master_fini(&j->copy);
}

/* Some octets each way, perhaps an answer. False: nothing is left to do. */
static bool move(struct joint *j)
{
	struct buf *up = &j->caller->out;
	struct buf *down = mupdate_session_output(j->session);
	bool asked = j->session_port.asked != NULL;
	bool busy = asked || up->len || down->len;

	if (asked && random_range(j->random, 1, 2) == 1)
		fake_port_answer(&j->session_port, j->session, 0);
	buf_drop(up, mupdate_session_feed(
			     j->session, 0,
			     slice_first(buf_slice(up),
					 random_range(j->random, 1, 99))));
	buf_drop(down,
		 caller_feed(j->caller, 0,
			     slice_first(buf_slice(down),
					 random_range(j->random, 1, 99))));
	mupdate_session_sent(j->session, 0);
	return busy;
}

Test(mupdate_caller_session, a_slave_has_what_the_master_has)
{
	for (uint64_t seed = 0; seed < 30; seed++) {
		struct random_seeded random;
		struct fake_master master;
		struct joint slave;
		struct joint backend;

		random_seeded_init(&random, seed);
		fake_master_init(&master);
		master.chunk = 7;
		joint_init(&slave, &master, &random.random);
		joint_init(&backend, &master, &random.random);
		slave.follows = true;
		while (backend.answered < WRITES) {
			(void)move(&backend);
			if (random_range(&random.random, 1, 2) == 1)
				(void)move(&slave);
			if (random_range(&random.random, 1, 20) == 1)
				mupdate_session_changed(slave.session, 0);
			if (backend.asked == backend.answered &&
			    backend.asked > 0 && backend.asked < WRITES)
				write_next(&backend);
		}
		while (move(&slave))
			continue;
		mupdate_caller_sync(slave.caller, 0, &slave.sync);
		while (move(&slave))
			continue;
		cr_assert(fake_master_same(&master, &slave.copy));
		joint_fini(&slave);
		joint_fini(&backend);
		fake_master_fini(&master);
	}
}

/* Of what a lost connection has left, the master may have some. */
Test(mupdate_caller_session, a_backend_knows_what_it_does_not_know)
{
	for (uint64_t seed = 0; seed < 300; seed++) {
		struct random_seeded random;
		struct fake_master master;
		struct joint backend;
		uint64_t moves;

		random_seeded_init(&random, seed);
		fake_master_init(&master);
		joint_init(&backend, &master, &random.random);
		moves = random_range(&random.random, 1, 500);
		while (moves-- > 0)
			(void)move(&backend);
		caller_lost(backend.caller, ERR_CLOSED);
		cr_assert_eq(backend.answered + backend.unknown, backend.asked);
		cr_assert_geq(master.index, backend.answered);
		cr_assert_leq(master.index, backend.asked);
		joint_fini(&backend);
		fake_master_fini(&master);
	}
}
