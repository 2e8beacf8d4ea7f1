/*
 * The features (feature.h) whose clients speak HTTP. They log in as the users
 * of the IMAP clients, so user moves concern them too.
 */
#ifndef TEST_SIM_WEB_WEB_H
#define TEST_SIM_WEB_WEB_H

#include "../feature.h"

extern const struct sim_feature feature_dav;
extern const struct sim_feature feature_invitations;
extern const struct sim_feature feature_jmap;

#endif
