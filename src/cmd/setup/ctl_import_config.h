/*
 * The conversion that `murderctl import-config` and `setup --import` share.
 */
#ifndef CMD_SETUP_CTL_IMPORT_CONFIG_H
#define CMD_SETUP_CTL_IMPORT_CONFIG_H

#include "cmd/ctl_command.h"
#include "setup/convert.h"

/* Zeroed, it is empty. */
struct conversion {
	struct conf conf;
	struct draft draft;
	json_t *skipped; /* the list not_mapped */
	json_t *refused; /* a step for each value that murderd would refuse */
};

/* Reads a file; "-" is standard input. False: the reason was printed. */
bool conversion_add_file(struct conversion *conversion, const char *path);

/* Fills the draft with settings that murderd accepts. False: as above. */
bool conversion_run(struct conversion *conversion);

/* Sets the keys not_mapped and steps of `result`. */
void conversion_report(const struct conversion *conversion, json_t *result);

/* Prints the same on standard error. */
void conversion_print(const struct conversion *conversion);

/* Frees all of it. */
void conversion_fini(struct conversion *conversion);

#endif
