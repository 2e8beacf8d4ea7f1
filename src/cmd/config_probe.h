/*
 * `murderd --check`: tries on this machine what the settings name outside the
 * file: data directory, certificates, password file, listen addresses.
 */
#ifndef CMD_CONFIG_PROBE_H
#define CMD_CONFIG_PROBE_H

#include "server/settings.h"

/*
 * Calls `fault` for each of the completed `settings` that would keep murderd,
 * run by this user, from starting. An address in use is no fault while a
 * murderd runs on the data directory. Blocks; leaves no file behind.
 */
void config_probe(const struct settings *settings, settings_fault *fault,
		  void *arg);

#endif
