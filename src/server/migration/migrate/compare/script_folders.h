/*
 * Whether the folders that a user's active script files into exist here.
 */
#ifndef SERVER_MIGRATE_SCRIPT_FOLDERS_H
#define SERVER_MIGRATE_SCRIPT_FOLDERS_H

#include "managesieve/download.h"
#include "server/migration/migrate/extras.h"

/*
 * Appends the folders of the active script and of those that it includes, each
 * ended by a 0 byte. It compiles them, so call it on a worker.
 */
void script_folders_collect(const struct download *scripts,
			    struct buf *folders);

/* Reports those that the user will not find. On the main loop. */
void script_folders_check(struct node *node,
			  const struct extras_request *request,
			  struct slice folders, struct finding_set *findings);

#endif
