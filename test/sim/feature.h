/*
 * Features: clients and rules that only some seeds have.
 *
 * A feature is one row of the table in feature.c. It draws from a random
 * stream of its own, and a seed without it runs as if it did not exist. Seeds
 * up to FEATURES_PLAIN have none, so the seeds in test/MUTANTS.md keep their
 * meaning. With a script, only its lines "with NAME" count. `murdersim --with
 * NAME` adds a feature to every seed.
 */
#ifndef TEST_SIM_FEATURE_H
#define TEST_SIM_FEATURE_H

#include "base/buf.h"
#include "world.h"

#define FEATURES_PLAIN 1000
#define FEATURES_OLD_LEVEL 26
#define FEATURES_WITH "with "

/*
 * The callbacks, in the order of a run; each may be NULL. They run in the
 * world, and a violation ends the run (fail.h). A process runs one seed, so a
 * feature can keep its state in static variables.
 */
struct sim_feature {
	const char *name;
	unsigned percent; /* of the seeds above FEATURES_PLAIN */
	/* The cluster was founded by a release of FEATURES_OLD_LEVEL. */
	bool starts_old;
	/* The cluster has frontends, unless its shape is forced. */
	bool has_frontends;

	/* Appends ",knob=value" for MURDER_TUNE. A script's knobs win. */
	void (*tune)(uint64_t seed, struct buf *tune);
	/* The same for the storm alone. These knobs win over all others. */
	void (*tune_storm)(uint64_t seed, struct buf *tune);
	/* No node runs yet: adds listeners and settings to world->nodes. */
	void (*configure)(struct world *world, struct random *random);
	/*
	 * The cluster is settled and has had no fault: adds users and their
	 * data. It may wait (world_ask, world_await).
	 */
	void (*prepare)(struct world *world);
	/* The storm begins and lasts about `ms`: starts clients. No waiting. */
	void (*begin)(struct world *world, uint32_t ms);
	/* Every 20 virtual ms while anything waits, from `begin` on. */
	void (*step)(struct world *world);
	/* The faults are over: clients begin no new operation. No waiting. */
	void (*stop)(struct world *world);
	/* No operation is under way. Must hold within a minute of `stop`. */
	bool (*is_done)(struct world *world);
	/* The cluster is whole again: every operation must succeed. May wait.
	 */
	void (*heal)(struct world *world);
	/* All is quiet, and replicas are equal: the final reading. May wait. */
	void (*judge)(struct world *world);
};

/* Every seed gets this feature. False: no such name. */
bool features_force(const char *name);

/* Chooses those of a seed. False: the script names an unknown one. */
bool features_choose(uint64_t seed, struct slice script);

/* Does one of them need an old cluster? */
bool features_start_old(void);

/* Or one with frontends? */
bool features_have_frontends(void);

/* Appends a line "with NAME" for each chosen feature. */
void features_write(struct buf *script);

/* Each calls that callback of the chosen features. */
void features_tune(uint64_t seed, struct buf *tune);
void features_tune_storm(uint64_t seed, struct buf *tune);
void features_configure(struct world *world);
void features_prepare(struct world *world);
void features_begin(struct world *world, uint32_t ms);
void features_step(struct world *world);
void features_stop(struct world *world);
void features_await(struct world *world); /* is_done, or the run fails */
void features_heal(struct world *world);
void features_judge(struct world *world);

#endif
