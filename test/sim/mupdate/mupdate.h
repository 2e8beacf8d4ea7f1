/*
 * The feature (feature.h) whose clients are the backends of a Cyrus murder.
 */
#ifndef TEST_SIM_MUPDATE_MUPDATE_H
#define TEST_SIM_MUPDATE_MUPDATE_H

#include "../feature.h"

extern const struct sim_feature feature_mupdate;

#endif
