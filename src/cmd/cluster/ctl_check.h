/*
 * `murderctl status --check`: one line and an exit status, as Nagios and its
 * relatives expect of a plugin.
 */
#ifndef CMD_CTL_CHECK_H
#define CMD_CTL_CHECK_H

/* Each prints the line and returns the exit status. */

/* Asks the daemon at this admin socket. */
int ctl_check(const char *socket);

/* The check could not be made. */
int ctl_check_unknown(const char *why);

#endif
