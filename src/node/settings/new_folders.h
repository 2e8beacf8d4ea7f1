/*
 * The setting default_folders: its check, and its use in commands.
 */
#ifndef NODE_NEW_FOLDERS_H
#define NODE_NEW_FOLDERS_H

#include "cluster/directory/mailboxes/default_folders.h"
#include "node/settings/settings.h"

/*
 * The folders for a command that creates an account. The names borrow from the
 * settings. Any thread.
 */
struct default_folders new_folders(const struct settings *settings);

/* Reports names that no folder can have, and names that are given twice. */
void new_folders_check(const struct settings *settings, settings_fault *fault,
		       void *arg);

#endif
