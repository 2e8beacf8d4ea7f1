/*
 * The features of mail. The file of each states its rules.
 */
#ifndef TEST_SIM_MAIL_FEATURES_H
#define TEST_SIM_MAIL_FEATURES_H

#include "../feature.h"

extern const struct sim_feature feature_copy;
extern const struct sim_feature feature_idle;
extern const struct sim_feature feature_quota;
extern const struct sim_feature feature_served;
extern const struct sim_feature feature_sieve;
extern const struct sim_feature feature_stale;
extern const struct sim_feature feature_upgrade;
extern const struct sim_feature feature_wipe;

#endif
