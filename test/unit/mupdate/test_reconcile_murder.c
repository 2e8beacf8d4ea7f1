/*
 * Random murders: several servers reconcile with one master at the same time,
 * while people make, delete and move mailboxes and break the master's list, and
 * some servers do not answer, or die and come back. Each thing that a server
 * does or looks at is a step of its own, and anybody may come between two.
 *
 * Whatever happens, reconciliation never takes away the last copy of a mailbox,
 * nor the one that clients reach; and when people rest, each mailbox is reached
 * in the end. Mutants show that this can fail.
 */
#include <criterion/criterion.h>

#include "base/panic.h"
#include "base/random.h"
#include "mupdate/reconcile.h"
#include "../../support/drivers.h"

#define SERVERS 3
#define NAMES 6
#define STEPS 400
#define SEEDS 5000

static const char *const locations[SERVERS] = { "be1!p", "be2!p", "be3!p" };

enum copy {
	COPY_NONE,
	COPY_ACTIVE,
	COPY_HIDDEN, /* in quarantine, until the server looks again */
	COPY_KEPT,   /* it has, and it stays there */
};

enum flaw {
	FLAW_NONE,
	FLAW_TRUSTS,  /* nobody asks the other server */
	FLAW_ONCE,    /* a copy is hidden without a second look */
	FLAW_FORGETS, /* who has died does not know that he has to look */
	FLAW_ANYBODY, /* the master lets everybody delete, as Cyrus's does */
};

/* One name, as one server reconciles it. */
struct work {
	struct reconcile_way way;
	bool busy;
	bool asked; /* the master, in this look */
	enum mupdate_state before;
	struct mupdate_record master; /* what it has said */
};

struct murder {
	struct random *random;
	enum flaw flaw;
	struct slice servers[SERVERS];
	struct reconcile_side sides[SERVERS];
	enum copy copies[SERVERS][NAMES];
	bool answers[SERVERS];
	struct mupdate_record master[NAMES];
	struct work works[SERVERS][NAMES];
	/* The last word of people on a name: somebody has a copy; reaches it */
	bool alive[NAMES];
	bool reached[NAMES];
	bool unsteady; /* connections break */
	unsigned lost; /* what must not be */
};

static const char *const names[NAMES] = { "a", "b", "c", "d", "e", "f" };

static unsigned draw(struct murder *m, unsigned count)
{
	return (unsigned)random_range(m->random, 0, count - 1);
}

/* ---- what is where ---- */

static struct mupdate_record record_at(unsigned server, unsigned name,
				       enum mupdate_state state)
{
	return (struct mupdate_record){
		.state = state,
		.name = slice_str(names[name]),
		.location = slice_str(locations[server]),
	};
}

static struct mupdate_record here(const struct murder *m, unsigned server,
				  unsigned name)
{
	bool active = m->copies[server][name] == COPY_ACTIVE;

	return record_at(server, name, active ? MUPDATE_ACTIVE : MUPDATE_GONE);
}

static unsigned server_of(const struct mupdate_record *record)
{
	for (unsigned s = 0; s < SERVERS; s++)
		if (slice_eq(record->location, slice_str(locations[s])))
			return s;
	PANIC("location");
}

static bool has_active(const struct murder *m, unsigned name)
{
	for (unsigned s = 0; s < SERVERS; s++)
		if (m->copies[s][name] == COPY_ACTIVE)
			return true;
	return false;
}

static bool is_reached(const struct murder *m, unsigned name)
{
	const struct mupdate_record *record = &m->master[name];

	return record->state == MUPDATE_ACTIVE &&
	       m->copies[server_of(record)][name] == COPY_ACTIVE;
}

/* A copy is hidden, and the server has not yet looked a second time. */
static bool is_being_hidden(const struct murder *m, unsigned name)
{
	for (unsigned s = 0; s < SERVERS; s++)
		if (m->copies[s][name] == COPY_HIDDEN)
			return true;
	return false;
}

/* ---- people ---- */

static void people_have_spoken(struct murder *m, unsigned name)
{
	m->alive[name] = has_active(m, name) || is_being_hidden(m, name);
	m->reached[name] = is_reached(m, name);
}

static void people_create(struct murder *m, unsigned server, unsigned name)
{
	if (m->master[name].state != MUPDATE_GONE ||
	    m->copies[server][name] != COPY_NONE)
		return;
	m->copies[server][name] = COPY_ACTIVE;
	m->master[name] = record_at(server, name, MUPDATE_ACTIVE);
}

static void people_delete(struct murder *m, unsigned name)
{
	if (!is_reached(m, name))
		return;
	m->copies[server_of(&m->master[name])][name] = COPY_NONE;
	m->master[name].state = MUPDATE_GONE;
}

/* As XFER does it. */
static void people_move(struct murder *m, unsigned to, unsigned name)
{
	if (!is_reached(m, name) || m->copies[to][name] != COPY_NONE)
		return;
	m->copies[server_of(&m->master[name])][name] = COPY_NONE;
	m->copies[to][name] = COPY_ACTIVE;
	m->master[name] = record_at(to, name, MUPDATE_ACTIVE);
}

/* A database that is put back, a command by hand. */
static void people_break_the_master(struct murder *m, unsigned name)
{
	m->master[name] = record_at(draw(m, SERVERS), name,
				    (enum mupdate_state)draw(m, 3));
}

static void people_work(struct murder *m)
{
	unsigned name = draw(m, NAMES);
	unsigned server = draw(m, SERVERS);

	switch (draw(m, 5)) {
	case 0:
		people_create(m, server, name);
		break;
	case 1:
		people_delete(m, name);
		break;
	case 2:
		people_move(m, server, name);
		break;
	case 3:
		people_break_the_master(m, name);
		break;
	default:
		m->answers[server] = draw(m, 4) > 0;
		return;
	}
	people_have_spoken(m, name);
}

/* ---- servers ---- */

/* The master's answer: what is another server's, only that may take away. */
static enum err master_write(struct murder *m, unsigned server, unsigned name,
			     enum reconcile_todo todo)
{
	struct mupdate_record *record = &m->master[name];
	bool is_other =
		record->state != MUPDATE_GONE && server_of(record) != server;
	bool was_here =
		m->works[server][name].way.step.here.state == MUPDATE_ACTIVE;

	if (was_here != (m->copies[server][name] == COPY_ACTIVE))
		return ERR_STALE;
	if (todo == RECONCILE_TO_RESERVE && record->state != MUPDATE_GONE)
		return ERR_DENIED;
	if (todo == RECONCILE_TO_DELETE && is_other && m->flaw != FLAW_ANYBODY)
		return ERR_DENIED;
	*record = record_at(server, name,
			    todo == RECONCILE_TO_DELETE    ? MUPDATE_GONE
			    : todo == RECONCILE_TO_RESERVE ? MUPDATE_RESERVED
							   : MUPDATE_ACTIVE);
	return ERR_NONE;
}

/* Three steps: here, the master, here again. */
static void step_look(struct murder *m, unsigned server, unsigned name)
{
	struct work *work = &m->works[server][name];
	struct mupdate_record now = here(m, server, name);

	if (!work->asked && work->master.state == MUPDATE_GONE &&
	    work->master.name.len == 0) {
		work->before = now.state;
		work->master.name = now.name;
	} else if (!work->asked) {
		work->master = m->master[name];
		work->asked = true;
	} else {
		struct mupdate_record master = work->master;

		work->asked = false;
		work->master = (struct mupdate_record){ 0 };
		reconcile_looked(&work->way, work->before, &now, &master);
	}
}

static enum reconcile_proof ask(const struct murder *m, unsigned server,
				unsigned name)
{
	if (m->flaw == FLAW_TRUSTS)
		return RECONCILE_HAS_IT;
	if (!m->answers[server])
		return RECONCILE_NO_ANSWER;
	return m->copies[server][name] == COPY_ACTIVE ? RECONCILE_HAS_IT
						      : RECONCILE_HAS_NOT;
}

static void hide(struct murder *m, unsigned server, unsigned name,
		 struct work *work)
{
	if (m->copies[server][name] == COPY_ACTIVE)
		m->copies[server][name] = COPY_HIDDEN;
	reconcile_done(&work->way, m->copies[server][name] == COPY_HIDDEN
					   ? ERR_NONE
					   : ERR_NOTFOUND);
	if (m->flaw != FLAW_ONCE)
		return;
	m->copies[server][name] = COPY_KEPT;
	work->way.todo = RECONCILE_TO_END;
}

static void show(struct murder *m, unsigned server, unsigned name,
		 struct work *work)
{
	if (m->copies[server][name] == COPY_HIDDEN)
		m->copies[server][name] = COPY_ACTIVE;
	reconcile_done(&work->way, ERR_NONE);
}

/*
 * With the second look: what people do with the other copy between the two,
 * they may as well have done later.
 */
static void keep(struct murder *m, unsigned server, unsigned name,
		 struct work *work)
{
	if (work->way.todo != RECONCILE_TO_KEEP)
		return;
	m->copies[server][name] = COPY_KEPT;
	reconcile_done(&work->way, ERR_NONE);
}

static void server_step(struct murder *m, unsigned server, unsigned name)
{
	struct work *work = &m->works[server][name];

	switch (work->way.todo) {
	case RECONCILE_TO_LOOK:
		step_look(m, server, name);
		break;
	case RECONCILE_TO_PROVE:
		reconcile_proved(
			&work->way,
			ask(m, server_of(&work->way.step.master), name));
		keep(m, server, name, work);
		break;
	case RECONCILE_TO_CONFIRM:
		reconcile_confirmed(&work->way, draw(m, 2) == 0);
		break;
	case RECONCILE_TO_RESERVE:
	case RECONCILE_TO_ACTIVATE:
	case RECONCILE_TO_DELETE:
		reconcile_done(&work->way,
			       master_write(m, server, name, work->way.todo));
		break;
	case RECONCILE_TO_HIDE:
		hide(m, server, name, work);
		break;
	case RECONCILE_TO_SHOW:
		show(m, server, name, work);
		break;
	case RECONCILE_TO_KEEP:
		PANIC("prove has done it");
	case RECONCILE_TO_END:
		work->busy = false;
		break;
	}
}

/* It comes back at once, and knows what is on its disk. */
static void server_die(struct murder *m, unsigned server)
{
	for (unsigned n = 0; n < NAMES; n++) {
		m->works[server][n].busy = false;
		if (m->flaw == FLAW_FORGETS &&
		    m->copies[server][n] == COPY_HIDDEN)
			m->copies[server][n] = COPY_KEPT;
	}
}

/* Its connection may break. */
static bool is_at_the_master(const struct reconcile_way *way)
{
	return way->todo != RECONCILE_TO_SHOW && way->todo != RECONCILE_TO_END;
}

/* One step of one server, and what it must not have done. */
static void server_work(struct murder *m, unsigned server, unsigned name)
{
	struct work *work = &m->works[server][name];

	if (!work->busy) {
		*work = (struct work){ .busy = true };
		reconcile_begin(&work->way, &m->sides[server]);
		if (m->copies[server][name] == COPY_HIDDEN)
			reconcile_resume(&work->way);
	}
	if (m->unsteady && draw(m, 50) == 0 && is_at_the_master(&work->way))
		reconcile_lost(&work->way);
	else
		server_step(m, server, name);
	if (is_being_hidden(m, name))
		return;
	m->lost += m->alive[name] && !has_active(m, name);
	m->lost += m->reached[name] && !is_reached(m, name);
	m->reached[name] = is_reached(m, name);
}

/* ---- runs ---- */

static void murder_init(struct murder *m, struct random *random, enum flaw flaw)
{
	*m = (struct murder){ .random = random,
			      .flaw = flaw,
			      .unsteady = true };
	for (unsigned s = 0; s < SERVERS; s++) {
		m->answers[s] = draw(m, 4) > 0;
		m->servers[s] = slice_first(slice_str(locations[s]), 3);
		m->sides[s] = (struct reconcile_side){
			.servers = &m->servers[s],
			.server_count = 1,
			.asks = draw(m, 4) == 0,
		};
	}
	for (unsigned n = 0; n < NAMES; n++) {
		people_break_the_master(m, n);
		for (unsigned s = 0; s < SERVERS; s++)
			m->copies[s][n] = draw(m, 2) ? COPY_ACTIVE : COPY_NONE;
		people_have_spoken(m, n);
	}
}

/* Nobody else works, and all answer: one round after the other. */
static void come_to_rest(struct murder *m)
{
	m->unsteady = false;
	for (unsigned s = 0; s < SERVERS; s++) {
		m->answers[s] = true;
		m->sides[s].asks = false;
	}
	for (unsigned round = 0; round < 4; round++)
		for (unsigned s = 0; s < SERVERS; s++)
			for (unsigned n = 0; n < NAMES; n++)
				do
					server_work(m, s, n);
				while (m->works[s][n].busy);
}

static unsigned copies_of(const struct murder *m, unsigned name)
{
	unsigned count = 0;

	for (unsigned s = 0; s < SERVERS; s++)
		count += m->copies[s][name] == COPY_ACTIVE;
	return count;
}

/* Returns how much was lost. */
static unsigned live(uint64_t seed, enum flaw flaw)
{
	struct random_seeded random;
	struct murder m;

	random_seeded_init(&random, seed);
	murder_init(&m, &random.random, flaw);
	for (unsigned step = 0; step < STEPS; step++)
		if (draw(&m, 10) == 0)
			people_work(&m);
		else if (draw(&m, 100) == 0)
			server_die(&m, draw(&m, SERVERS));
		else
			server_work(&m, draw(&m, SERVERS), draw(&m, NAMES));
	come_to_rest(&m);
	if (flaw != FLAW_NONE && flaw != FLAW_ANYBODY)
		return m.lost;
	for (unsigned n = 0; n < NAMES; n++) {
		cr_assert_eq(is_reached(&m, n), m.alive[n], "seed %d: %s",
			     (int)seed, names[n]);
		cr_assert_eq(copies_of(&m, n), m.alive[n] ? 1 : 0,
			     "seed %d: %s", (int)seed, names[n]);
	}
	return m.lost;
}

Test(mupdate_reconcile, no_mailbox_loses_its_last_copy)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++)
		cr_assert_eq(live(seed, FLAW_NONE), 0, "seed %d", (int)seed);
}

static bool is_noticed(enum flaw flaw)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++)
		if (live(seed, flaw) > 0)
			return true;
	return false;
}

Test(mupdate_reconcile, a_copy_would_be_lost_without_asking)
{
	cr_assert(is_noticed(FLAW_TRUSTS));
}

Test(mupdate_reconcile, a_copy_would_be_lost_without_a_second_look)
{
	cr_assert(is_noticed(FLAW_ONCE));
}

Test(mupdate_reconcile, a_copy_would_be_lost_with_the_server_that_hides_it)
{
	cr_assert(is_noticed(FLAW_FORGETS));
}

/* For a while; the next reconciliation finds it (reconcile.h). */
Test(mupdate_reconcile, a_master_that_lets_anybody_delete_loses_names)
{
	cr_assert(is_noticed(FLAW_ANYBODY));
}
