/*
 * The fields of the commands about objects as JSON.
 */
#ifndef CLUSTER_DESCRIBE_OBJECTS_H
#define CLUSTER_DESCRIBE_OBJECTS_H

#include "cluster/mailgroup/objects/objects_command.h"

/* For the table of commands. The errors are those of the decoders. */
enum err describe_object_reserve(struct slice body, struct arena *arena,
				 struct buf *out);
enum err describe_object_place(struct slice body, struct arena *arena,
			       struct buf *out);
enum err describe_object_recall(struct slice body, struct arena *arena,
				struct buf *out);

#endif
