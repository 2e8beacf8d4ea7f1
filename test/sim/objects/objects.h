/*
 * The feature "objects": the cluster has a bucket, and mail is old at once.
 */
#ifndef TEST_SIM_OBJECTS_H
#define TEST_SIM_OBJECTS_H

#include "../feature.h"

extern const struct sim_feature feature_objects;

#endif
