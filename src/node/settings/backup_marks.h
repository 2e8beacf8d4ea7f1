/*
 * The directory's settings that say what has been backed up. No snapshot has
 * them.
 */
#ifndef NODE_SETTINGS_BACKUP_MARKS_H
#define NODE_SETTINGS_BACKUP_MARKS_H

#define BACKUP_SETTING_LAST "backup.last"     /* Unix seconds */
#define BACKUP_SETTING_ORIGIN "backup.origin" /* the cluster restored from */

/* "TIME HASH": when the last complete snapshot began, and of the address. */
#define BACKUP_SETTING_OFFSITE "backup.offsite"

/* That bucket was compacted for the erasures up to this time, in Unix ms. */
#define BACKUP_SETTING_COMPACTED "backup.offsite.compacted"

#endif
