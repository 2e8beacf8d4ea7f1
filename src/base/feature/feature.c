/* See feature.h. */
#include "base/feature/feature.h"

static const uint32_t levels[] = {
#define FEATURE(name, level, what) level,
#include "base/feature/features.def"
#undef FEATURE
};

uint32_t feature_level(enum feature feature)
{
	return levels[feature];
}
