/* See feature.h. */
#include "base/feature/feature.h"

static const struct {
	uint32_t level;
	const char *refusal;
} features[] = {
#define FEATURE(name, level, what)                              \
	{ level, "feature level " #level " is needed for " what \
		 ": " FEATURE_ADVICE },
#include "base/feature/features.def"
#undef FEATURE
};

uint32_t feature_level(enum feature feature)
{
	return features[feature].level;
}

const char *feature_refusal(enum feature feature)
{
	return features[feature].refusal;
}
