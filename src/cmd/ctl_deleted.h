/*
 * Results of `mailbox deleted`, `mailbox undelete` and `mailbox purge` as text.
 */
#ifndef CMD_CTL_DELETED_H
#define CMD_CTL_DELETED_H

#include <jansson.h>

void ctl_print_deleted(const json_t *result);
void ctl_print_undeleted(const json_t *result);
void ctl_print_purged(const json_t *result);

#endif
