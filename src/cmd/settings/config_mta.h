/*
 * Whether listen.lmtp and mta.trusted_networks let an MTA deliver.
 *
 * This is for `murderd --check`. A node starts regardless: it serves its users,
 * defers the mail, and `status` names the MTA.
 */
#ifndef CMD_CONFIG_MTA_H
#define CMD_CONFIG_MTA_H

#include "node/settings/settings.h"

/* Reports the addresses of listen.lmtp at which an MTA would be refused. */
void config_check_mta(const struct settings *settings, settings_fault *fault,
		      settings_fault *warn, void *arg);

#endif
