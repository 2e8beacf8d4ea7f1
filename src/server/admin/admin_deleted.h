/*
 * The admin commands for deleted mailboxes, whose mail is kept for
 * store.keep_deleted.
 */
#ifndef SERVER_ADMIN_DELETED_H
#define SERVER_ADMIN_DELETED_H

#include "server/admin/admin_call.h"

admin_step admin_mailbox_deleted;
admin_step admin_mailbox_undelete;
admin_step admin_mailbox_purge;

#endif
