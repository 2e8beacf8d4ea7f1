/*
 * The features that wait for a feature level (docs/design/versions.md). Code
 * with a node asks node_has. A state machine, or a core that is given a level,
 * asks level_has.
 */
#ifndef BASE_FEATURE_FEATURE_H
#define BASE_FEATURE_FEATURE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * The level of the previous release. Below it a node only replays and
 * replicates, and links refuse a program.
 */
#define SERVING_FLOOR 26u

/* Do all members know a command of this level, in a cluster at `level`? */
static inline bool level_admits(uint32_t level, uint32_t command_level)
{
	return command_level <= SERVING_FLOOR || command_level <= level;
}

/* The values are no levels, and are never stored or sent. */
enum feature {
#define FEATURE(name, level, what) FEATURE_##name,
#include "base/feature/features.def"
#undef FEATURE
};

/* The first level that has the feature. */
uint32_t feature_level(enum feature feature);

/* May a cluster, group or program at `level` use the feature? */
static inline bool level_has(uint32_t level, enum feature feature)
{
	return level >= feature_level(feature);
}

#endif
