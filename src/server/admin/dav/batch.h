/*
 * The request "dav.put" is followed by "size" bytes: objects, each written with
 * pack_bytes. murderctl ends a batch when it reaches either of these limits.
 *
 * "names" has the resource's name for each object. With an entry in "etags" the
 * object replaces that version, and an empty object deletes it. The result's
 * "names" has the resource that holds each object's UID.
 */
#ifndef SERVER_ADMIN_DAV_BATCH_H
#define SERVER_ADMIN_DAV_BATCH_H

#define ADMIN_DAV_BATCH_COUNT 256
#define ADMIN_DAV_BATCH_BYTES ((size_t)4 << 20)

#endif
