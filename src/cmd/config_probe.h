/*
 * `murderd --check`: tries on this machine what the settings name outside the
 * file: data directory, certificates, password file, listen addresses.
 */
#ifndef CMD_CONFIG_PROBE_H
#define CMD_CONFIG_PROBE_H

#include "node/settings/settings.h"

/*
 * Calls `fault` for each of the completed `settings` that would keep murderd
 * from starting. Calls `warn` where the setting may be right all the same: this
 * user lacks a permission, or another program has the address now. An address
 * in use is not reported while a murderd runs on the data directory. Blocks;
 * leaves no file behind.
 */
void config_probe(const struct settings *settings, settings_fault *fault,
		  settings_fault *warn, void *arg);

#endif
