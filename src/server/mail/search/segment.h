/*
 * A segment of the search index: one immutable file that covers some messages
 * of one mailbox, <data>/search/<mailbox id>/<first UID>-<last UID>.
 *
 * It holds the UIDs that it covers, a fingerprint of each of these messages,
 * and the image of an SQLite database (trigram_table.h). Files are not synced.
 * Every byte is verified when it is read, so damage is always ERR_CORRUPT.
 *
 * All functions block.
 */
#ifndef SERVER_SEARCH_SEGMENT_H
#define SERVER_SEARCH_SEGMENT_H

#include "base/disk.h"
#include "base/uidset.h"
#include "cluster/mailgroup/mailgroup.h"

#define SEGMENT_BLOCK 4096 /* the unit of checksums, and SQLite's page size */
#define SEGMENT_MESSAGES_MAX 16384
#define SEGMENT_TEXT_FOLDER "text" /* beside them: document_text.h */

/* The folder of one mailbox's segments. */
struct segment_folder {
	struct disk *disk;
	const char *root; /* <data>/search */
	uint64_t mailbox;
};

/* What a segment says about itself. */
struct segment_info {
	struct uid_range range; /* may include messages that are not covered */
	struct uidset covered;
	uint64_t built_ms; /* wall clock */
	uint64_t bytes;    /* of the file */
	bool full;         /* it has reached a size limit */
};

struct segment {
	struct segment_info info;
	uint64_t image_bytes;
	struct disk *disk;
	int fd;
	struct buf tables; /* the packed UIDs, then a checksum for each block */
	size_t sums_at;    /* in `tables` */
};

/* Appends the path of the folder, or of the segment with this range. */
void segment_folder_path(const struct segment_folder *folder, struct buf *out);
void segment_path(const struct segment_folder *folder, struct uid_range range,
		  struct buf *out);

/*
 * Fills `ranges` with a struct uid_range for each segment, in rising order.
 * With `tidy`, other files are deleted. A missing folder is empty.
 */
must_use enum err segment_list(const struct segment_folder *folder, bool tidy,
			       struct buf *ranges);

/* Stands for all that decides which text a search sees in a message. */
uint64_t segment_origin(void);

/* Identifies a message and the moment at which it was stored. */
uint64_t segment_fingerprint(const struct mailgroup_row *row);

/* `fingerprints` has a uint64_t for each covered UID. Sets info->bytes. */
must_use enum err segment_write(const struct segment_folder *folder,
				struct segment_info *info,
				struct slice fingerprints, struct slice image);

/* True if this call has deleted the file. */
bool segment_remove(const struct segment_folder *folder,
		    struct uid_range range);

/*
 * ERR_CORRUPT; ERR_VERSION: written in another format or with other libraries;
 * errors of the disk. Call segment_close in any case.
 */
must_use enum err segment_open(struct segment *segment,
			       const struct segment_folder *folder,
			       struct uid_range range);
void segment_close(struct segment *segment);

must_use enum err segment_read_image(const struct segment *segment,
				     uint64_t offset, void *out, size_t len);

/*
 * Checks that the segment describes the messages that the mailbox has now. UIDs
 * are reused only when a node goes back to an earlier state, and then all UIDs
 * above some point are. It is therefore enough to compare the last message.
 *
 * `uids` is a subset of the covered UIDs. On success the segment is right about
 * those that remain in it. ERR_STALE: a UID now names another message.
 */
must_use enum err segment_confirm(const struct segment *segment,
				  struct store_txn *txn, uint64_t mailbox,
				  struct uidset *uids);

#endif
