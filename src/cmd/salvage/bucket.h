/*
 * Reads the placed bodies of a stopped node from the bucket that its
 * configuration file names. It only sends GET requests.
 */
#ifndef CMD_SALVAGE_BUCKET_H
#define CMD_SALVAGE_BUCKET_H

#include "cluster/mailgroup/objects/mailgroup_objects.h"

struct salvage_bucket;

/* Reads nothing yet. `config` is borrowed; NULL is the default file. */
struct salvage_bucket *salvage_bucket_new(const char *config);
void salvage_bucket_free(struct salvage_bucket **bucketp);

/*
 * Replaces `out` by the body. `object` is the one that `place` names.
 *
 * ERR_CORRUPT: the object is absent or altered. ERR_UNAVAILABLE: the setting,
 * the key or the store is lacking; the reason is printed once.
 */
must_use enum err salvage_bucket_read(struct salvage_bucket *bucket,
				      const struct mailgroup_object *object,
				      const struct mailgroup_place *place,
				      struct buf *out);

#endif
