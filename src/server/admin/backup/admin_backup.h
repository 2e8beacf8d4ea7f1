/*
 * What the requests of backup and restore share.
 */
#ifndef SERVER_BACKUP_ADMIN_BACKUP_H
#define SERVER_BACKUP_ADMIN_BACKUP_H

#include "server/admin/admin_call.h"

/* The group of the argument "mailbox", or else "group". False: it has failed.
 */
must_use bool admin_backup_group(struct admin_call *call, uint32_t *group_r);

#endif
