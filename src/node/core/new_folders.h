/*
 * The setting default_folders: its check, and its use in commands.
 */
#ifndef NODE_NEW_FOLDERS_H
#define NODE_NEW_FOLDERS_H

#include "cluster/directory/default_folders.h"
#include "node/core/settings.h"

struct node;

/*
 * The folders for a command that creates an account; none below
 * FEATURE_DEFAULT_FOLDERS. The names borrow from the node's settings.
 * Any thread.
 */
struct default_folders new_folders(const struct node *node);

/* Reports names that no folder can have, and names that are given twice. */
void new_folders_check(const struct settings *settings, settings_fault *fault,
		       void *arg);

#endif
