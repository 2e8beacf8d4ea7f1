/*
 * Random murders whose mailboxes have messages. Three backends (backend.h)
 * reconcile with one master at the same time, in every mode, while people work,
 * put back old copies and break the master's list; some backends do not answer,
 * and each may die between any two things that it does.
 *
 * Whatever happens,
 *   - a body that a user could reach keeps a copy that can be had again, unless
 *     people have deleted it;
 *   - a mailbox that somebody has is reached when people rest.
 *
 * What a step looks at and writes is what reconciling_names.c does.
 * Mutants, and a backend that deletes as Cyrus's does, show that this can fail.
 */
#include "server/migration/federation/reconciling_impl.h"

#include <criterion/criterion.h>

#include "backend.h"
#include "base/attr.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/random.h"
#include "../../../support/drivers.h"

#define SERVERS 3
#define RUNS 2 /* of a backend at once: its own, and one by hand */
#define NAMES 4
#define STEPS 500
#define SEEDS 60

static const char *const servers[SERVERS] = { "be1", "be2", "be3" };
static const char *const names[NAMES] = { "a", "b", "c", "d" };

/* Of the two groups that each backend has. */
static const char *const locations[] = { "be1!g1", "be1!g2", "be2!g1",
					 "be2!g2", "be3!g1", "be3!g2" };

/* What a look has to see next. */
enum look {
	LOOK_HERE,
	LOOK_MASTER,
	LOOK_AGAIN
};

/* One name, as one run of a backend reconciles it. */
struct work {
	unsigned server;
	unsigned name;
	struct reconcile_side side;
	struct reconcile_way way;
	struct arena arena;
	bool busy;
	uint64_t id; /* of the mailbox here */

	enum look look;
	enum mupdate_state before;
	struct mupdate_record master;
};

struct murder {
	struct random *random;
	bool deletes; /* a copy too many, instead of keeping it */
	struct backend backends[SERVERS];
	struct slice server_names[SERVERS];
	bool answers[SERVERS];
	struct mupdate_record master[NAMES];
	struct work works[SERVERS][RUNS][NAMES];
	bool rests;   /* nobody else works, and nothing fails */
	bool changed; /* something, since it was judged */

	unsigned bodies;   /* that were ever sent */
	uint64_t wanted;   /* of them: some user could reach it */
	bool alive[NAMES]; /* by the last word of people somebody has it */
	bool lost;         /* what must not be */
};

static unsigned draw(struct murder *m, unsigned count)
{
	return (unsigned)random_range(m->random, 0, count - 1);
}

/* ---- what is where ---- */

static enum directory_state state_at(struct murder *m, unsigned server,
				     unsigned name)
{
	return dir_mailbox(&m->backends[server].dir, names[name]).state;
}

static bool is_free(struct murder *m, unsigned server, unsigned name)
{
	return dir_id(&m->backends[server].dir, names[name]) == 0;
}

static bool serves(struct murder *m, unsigned server, unsigned name)
{
	return !is_free(m, server, name) &&
	       state_at(m, server, name) == DIRECTORY_ACTIVE;
}

static unsigned server_of(const struct mupdate_record *record)
{
	for (unsigned s = 0; s < SERVERS; s++)
		if (slice_has_prefix(record->location, slice_str(servers[s])))
			return s;
	PANIC("location");
}

static bool is_reached(struct murder *m, unsigned name)
{
	const struct mupdate_record *record = &m->master[name];

	return record->state == MUPDATE_ACTIVE &&
	       serves(m, server_of(record), name);
}

/* In service, or hidden until its backend has looked again. */
static bool somebody_has(struct murder *m, unsigned name)
{
	for (unsigned s = 0; s < SERVERS; s++)
		if (!is_free(m, s, name) &&
		    state_at(m, s, name) != DIRECTORY_QUARANTINED)
			return true;
	return false;
}

/* Whom the master names. */
static struct backend *home_of(struct murder *m, unsigned name)
{
	return &m->backends[server_of(&m->master[name])];
}

static uint64_t bodies_reached(struct murder *m, unsigned name)
{
	return is_reached(m, name)
		       ? backend_bodies(home_of(m, name), names[name])
		       : 0;
}

/* After each step: what users have, and what nobody has any more. */
static void judge(struct murder *m)
{
	uint64_t kept = 0;

	if (!m->changed)
		return;
	m->changed = false;
	for (unsigned n = 0; n < NAMES; n++) {
		m->wanted |= bodies_reached(m, n);
		for (unsigned s = 0; s < SERVERS; s++)
			kept |= backend_bodies(&m->backends[s], names[n]);
	}
	m->lost = m->lost || (m->wanted & ~kept) != 0;
}

/* ---- the master ---- */

static struct slice keep_location(struct slice location)
{
	for (size_t i = 0; i < ARRAY_LEN(locations); i++)
		if (slice_eq(location, slice_str(locations[i])))
			return slice_str(locations[i]);
	PANIC("location");
}

static void master_put(struct murder *m, unsigned name,
		       enum mupdate_state state, struct slice location)
{
	m->changed = true;
	m->master[name] = (struct mupdate_record){
		.state = state,
		.name = slice_str(names[name]),
		.location = keep_location(location),
		.acl = SLICE_LIT(BACKEND_ACL),
	};
}

static struct mupdate_record here(struct murder *m, unsigned server,
				  unsigned name, struct arena *arena,
				  uint64_t *id_r)
{
	struct mupdate_record record;

	*id_r = reconciling_find(machine_ask(&m->backends[server].dir.m),
				 slice_str(names[name]), arena, &record);
	return record;
}

static void activate(struct murder *m, unsigned server, unsigned name)
{
	struct arena arena = { 0 };
	uint64_t id;

	master_put(m, name, MUPDATE_ACTIVE,
		   here(m, server, name, &arena, &id).location);
	arena_fini(&arena);
}

/* ---- people ---- */

static uint64_t new_body(struct murder *m)
{
	return m->bodies < BACKEND_BODIES ? 1ull << m->bodies++ : 0;
}

/* A new mailbox; or one that the master does not hear of. */
static void people_create(struct murder *m, unsigned server, unsigned name)
{
	bool is_new = m->master[name].state == MUPDATE_GONE;

	if (!is_free(m, server, name) || (!is_new && draw(m, 2) == 0))
		return;
	backend_create(&m->backends[server], names[name], new_body(m));
	if (is_new)
		activate(m, server, name);
}

static void people_send(struct murder *m, unsigned server unused_arg,
			unsigned name)
{
	if (is_reached(m, name))
		backend_append(home_of(m, name), names[name], new_body(m));
}

static void people_expunge(struct murder *m, unsigned server unused_arg,
			   unsigned name)
{
	uint64_t bodies = bodies_reached(m, name);

	if (bodies == 0)
		return;
	m->wanted &= ~(bodies & -bodies);
	backend_expunge(home_of(m, name), names[name],
			(unsigned)__builtin_ctzll(bodies));
}

static void people_delete(struct murder *m, unsigned server unused_arg,
			  unsigned name)
{
	if (!is_reached(m, name))
		return;
	m->wanted &= ~bodies_reached(m, name);
	backend_delete(home_of(m, name), names[name]);
	m->master[name].state = MUPDATE_GONE;
}

/* As XFER does it; or a copy out of a backup, which stays. */
static void people_copy(struct murder *m, unsigned to, unsigned name)
{
	struct backend *from;

	if (!is_reached(m, name) || !is_free(m, to, name))
		return;
	from = home_of(m, name);
	backend_create(&m->backends[to], names[name],
		       backend_bodies(from, names[name]));
	if (draw(m, 2) == 0)
		return;
	activate(m, to, name);
	backend_delete(from, names[name]);
}

/* murderctl mailbox quarantine, or restore */
static void people_put_away(struct murder *m, unsigned server, unsigned name)
{
	struct backend *backend = &m->backends[server];

	if (!is_free(m, server, name))
		MUST(backend_quarantine(
			     backend, dir_id(&backend->dir, names[name]),
			     draw(m, 3) ? DIRECTORY_BRING_BACK
					: DIRECTORY_KEEP_AWAY) == ERR_NONE);
}

/* A database that is put back, a command by hand. */
static void people_break_the_master(struct murder *m,
				    unsigned server unused_arg, unsigned name)
{
	master_put(m, name, (enum mupdate_state)draw(m, 3),
		   slice_str(locations[draw(m, ARRAY_LEN(locations))]));
}

static void people_work(struct murder *m)
{
	static void (*const ways[])(struct murder * m, unsigned server,
				    unsigned name) = {
		people_create,   people_send,
		people_send,     people_expunge,
		people_delete,   people_copy,
		people_copy,     people_put_away,
		people_put_away, people_break_the_master,
	};
	unsigned name = draw(m, NAMES);

	ways[draw(m, ARRAY_LEN(ways))](m, draw(m, SERVERS), name);
	m->alive[name] = somebody_has(m, name);
	m->changed = true;
}

/* ---- backends ---- */

static void step_look(struct murder *m, struct work *work)
{
	struct mupdate_record now;
	uint64_t id;

	switch (work->look) {
	case LOOK_HERE:
		now = here(m, work->server, work->name, &work->arena, &id);
		if (now.state == MUPDATE_GONE && id != 0) {
			work->id = id;
			reconcile_resume(&work->way);
		}
		work->before = now.state;
		work->look = LOOK_MASTER;
		break;
	case LOOK_MASTER:
		work->master = m->master[work->name];
		work->look = LOOK_AGAIN;
		break;
	case LOOK_AGAIN:
		now = here(m, work->server, work->name, &work->arena, &id);
		if (id != 0)
			work->id = id;
		work->look = LOOK_HERE;
		reconcile_looked(&work->way, work->before, &now, &work->master);
		break;
	}
}

/* The master lets nobody take away what is another's. */
static enum err step_write(struct murder *m, struct work *work)
{
	struct mupdate_record *record = &m->master[work->name];
	bool is_other = record->state != MUPDATE_GONE &&
			server_of(record) != work->server;
	uint64_t id;
	struct mupdate_record now =
		here(m, work->server, work->name, &work->arena, &id);

	if (now.state != work->way.step.here.state)
		return ERR_STALE;
	if (work->way.todo == RECONCILE_TO_DELETE) {
		if (is_other)
			return ERR_DENIED;
		record->state = MUPDATE_GONE;
		m->changed = true;
		return ERR_NONE;
	}
	if (work->way.todo == RECONCILE_TO_RESERVE && is_other)
		return ERR_EXISTS;
	master_put(m, work->name,
		   work->way.todo == RECONCILE_TO_RESERVE ? MUPDATE_RESERVED
							  : MUPDATE_ACTIVE,
		   now.location);
	return ERR_NONE;
}

static enum reconcile_proof ask(struct murder *m, unsigned server,
				unsigned name)
{
	const struct reconcile_word word = {
		.has_it = serves(m, server, name),
		.shows_hidden = m->rests || draw(m, 4) > 0,
	};

	return m->answers[server] ? reconcile_weigh(&word)
				  : RECONCILE_NO_ANSWER;
}

static void step_quarantine(struct murder *m, struct work *work,
			    enum directory_quarantine_how how)
{
	struct backend *backend = &m->backends[work->server];

	m->changed = true;
	if (m->deletes && how == DIRECTORY_HIDE) {
		if (!is_free(m, work->server, work->name))
			backend_delete(backend, names[work->name]);
		work->way.todo = RECONCILE_TO_END;
		return;
	}
	reconcile_done(&work->way, backend_quarantine(backend, work->id, how));
}

/*
 * A copy is kept away in the same step as it is proved to be one too many: what
 * people do with the other one between the two, they may as well do later.
 */
static void step_prove(struct murder *m, struct work *work)
{
	reconcile_proved(&work->way,
			 ask(m, server_of(&work->way.step.master), work->name));
	if (work->way.todo == RECONCILE_TO_KEEP)
		step_quarantine(m, work, DIRECTORY_CONFIRM);
}

static void step(struct murder *m, struct work *work)
{
	switch (work->way.todo) {
	case RECONCILE_TO_LOOK:
		step_look(m, work);
		break;
	case RECONCILE_TO_PROVE:
		step_prove(m, work);
		break;
	case RECONCILE_TO_CONFIRM:
		reconcile_confirmed(&work->way, draw(m, 2) == 0);
		break;
	case RECONCILE_TO_RESERVE:
	case RECONCILE_TO_ACTIVATE:
	case RECONCILE_TO_DELETE:
		reconcile_done(&work->way, step_write(m, work));
		break;
	case RECONCILE_TO_HIDE:
		step_quarantine(m, work, DIRECTORY_HIDE);
		break;
	case RECONCILE_TO_SHOW:
		step_quarantine(m, work, DIRECTORY_BRING_BACK);
		break;
	case RECONCILE_TO_KEEP:
		PANIC("it was proved just now");
	case RECONCILE_TO_END:
		work->busy = false;
		break;
	}
}

static void begin(struct murder *m, struct work *work)
{
	arena_fini(&work->arena);
	*work = (struct work){
		.server = work->server,
		.name = work->name,
		.side = {
			.servers = &m->server_names[work->server],
			.server_count = 1,
		},
		.busy = true,
	};
	if (!m->rests) {
		work->side.mode = (enum reconcile_mode)draw(m, 3);
		work->side.dry = draw(m, 5) == 0;
		work->side.asks = draw(m, 5) == 0;
	}
	reconcile_begin(&work->way, &work->side);
}

static void go_on(struct murder *m, struct work *work)
{
	if (!work->busy)
		begin(m, work);
	if (!m->rests && draw(m, 50) == 0 &&
	    work->way.todo != RECONCILE_TO_SHOW &&
	    work->way.todo != RECONCILE_TO_END)
		reconcile_lost(&work->way); /* the master hangs up */
	else
		step(m, work);
}

/* What was deleted there is purged, and its bodies are swept. */
static void time_passes(struct murder *m, unsigned server)
{
	backend_tidy(&m->backends[server]);
	m->changed = true;
}

/* It comes back at once, and knows what is in its states. */
static void server_die(struct murder *m, unsigned server)
{
	for (unsigned r = 0; r < RUNS; r++)
		for (unsigned n = 0; n < NAMES; n++)
			m->works[server][r][n].busy = false;
}

/* ---- lives ---- */

static struct murder *murder_new(struct random *random, bool deletes)
{
	struct murder *m = mem_zalloc(1, sizeof(*m));

	m->random = random;
	m->deletes = deletes;
	for (unsigned s = 0; s < SERVERS; s++) {
		m->server_names[s] = slice_str(servers[s]);
		m->answers[s] = draw(m, 4) > 0;
		backend_open(&m->backends[s], servers[s]);
		for (unsigned i = 0; i < RUNS * NAMES; i++) {
			struct work *work = &m->works[s][i / NAMES][i % NAMES];

			work->server = s;
			work->name = i % NAMES;
		}
	}
	return m;
}

static void murder_free(struct murder **mp)
{
	struct murder *m = *mp;

	*mp = NULL;
	for (unsigned s = 0; s < SERVERS; s++) {
		for (unsigned i = 0; i < RUNS * NAMES; i++)
			arena_fini(&m->works[s][i / NAMES][i % NAMES].arena);
		backend_close(&m->backends[s]);
	}
	mem_free(m);
}

/* Some have mailboxes, some of these are in quarantine, and the master errs. */
static void fill(struct murder *m)
{
	for (unsigned n = 0; n < NAMES; n++) {
		people_break_the_master(m, 0, n);
		for (unsigned s = 0; s < SERVERS; s++)
			if (draw(m, 2)) {
				backend_create(&m->backends[s], names[n],
					       new_body(m) | new_body(m));
				people_put_away(m, s, n);
			}
		m->alive[n] = somebody_has(m, n);
	}
}

/* Nobody else works, and all answer: one round after the other. */
static void come_to_rest(struct murder *m)
{
	m->rests = true;
	for (unsigned s = 0; s < SERVERS; s++) {
		m->answers[s] = true;
		server_die(m, s);
	}
	for (unsigned round = 0; round < 4; round++)
		for (unsigned s = 0; s < SERVERS; s++)
			for (unsigned n = 0; n < NAMES; n++)
				do
					go_on(m, &m->works[s][0][n]);
				while (m->works[s][0][n].busy);
	judge(m);
	for (unsigned n = 0; n < NAMES; n++)
		m->lost = m->lost || (m->alive[n] && !is_reached(m, n));
}

static void live(struct murder *m)
{
	fill(m);
	for (unsigned i = 0; i < STEPS; i++) {
		unsigned server = draw(m, SERVERS);

		if (draw(m, 12) == 0)
			people_work(m);
		else if (draw(m, 30) == 0)
			server_die(m, server);
		else if (draw(m, 50) == 0)
			time_passes(m, server);
		else if (draw(m, 100) == 0)
			m->answers[server] = draw(m, 4) > 0;
		else
			go_on(m,
			      &m->works[server][draw(m, RUNS)][draw(m, NAMES)]);
		judge(m);
	}
	come_to_rest(m);
}

static bool loses(uint64_t seed, bool deletes)
{
	struct random_seeded random;
	struct murder *m;
	bool lost;

	random_seeded_init(&random, seed);
	m = murder_new(&random.random, deletes);
	live(m);
	lost = m->lost;
	murder_free(&m);
	return lost;
}

Test(reconcile, no_body_loses_its_last_copy)
{
	for (uint64_t seed = 0; seed < SEEDS; seed++)
		cr_assert_not(loses(seed, false), "seed %d", (int)seed);
}

static void expect_loss(bool deletes)
{
	uint64_t seed = 0;

	while (seed < SEEDS && !loses(seed, deletes))
		seed++;
	cr_assert_lt(seed, SEEDS);
}

/* As Cyrus's ctl_mboxlist does. */
Test(reconcile, who_deletes_copies_loses_bodies)
{
	expect_loss(true);
}

#ifdef ENABLE_FAULTS

static void expect_caught(const char *mutant)
{
	fault_set_mutant(mutant);
	expect_loss(false);
	fault_set_mutant(NULL);
}

Test(reconcile, M59_a_copy_that_was_hidden_before_a_death_is_caught)
{
	expect_caught("M59");
}

Test(reconcile, M60_a_copy_that_leaves_for_none_is_caught)
{
	expect_caught("M60");
}

#endif
