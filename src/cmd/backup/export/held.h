/*
 * Where an export puts the deleted mail of a user on hold.
 */
#ifndef CMD_BACKUP_EXPORT_HELD_H
#define CMD_BACKUP_EXPORT_HELD_H

#include "cmd/backup/export.h"

/*
 * Gives each of the tree's mailboxes that has "held" a "folder" below one that
 * the user does not have.
 */
void export_name_held(const json_t *tree);

#endif
