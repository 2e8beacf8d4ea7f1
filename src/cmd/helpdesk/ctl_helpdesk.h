/*
 * What murderctl's commands on users' messages share.
 */
#ifndef CMD_HELPDESK_CTL_HELPDESK_H
#define CMD_HELPDESK_CTL_HELPDESK_H

#include "cmd/ctl_command.h"

/* Runs a command that only reads, and prints its listing and its failures. */
enum ctl_status ctl_helpdesk_read(struct ctl *ctl,
				  const struct ctl_invocation *line,
				  const struct ctl_listing *listing);

#endif
