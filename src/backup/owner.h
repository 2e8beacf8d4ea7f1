/*
 * Who may add to a backup and prune it (docs/design/copies.md).
 *
 * A site that was restored or moved cannot know whether the old one is dead,
 * nor can that one when it boots. So neither displaces the other: each keeps
 * its history (sites.h) until an operator takes the backup over. `info` is the
 * result of "backup.info".
 */
#ifndef BACKUP_OWNER_H
#define BACKUP_OWNER_H

#include "backup/archive.h"

/*
 * May this cluster add a snapshot? If so, gives the keys for its file in
 * *keys_r. False: the reason was printed.
 */
must_use bool owner_admit(struct archive *archive, const json_t *info,
			  bool takes_over, json_t **keys_r);

/* Snapshots, as keys, that do not count for --keep. */
struct owner_others {
	json_t *reserved; /* they stay, as another site may need them */
	json_t *ousted;   /* of histories that have ended */
};

/*
 * Which snapshots a prune must treat apart. `info` is NULL without a daemon.
 * False, with a message: it may delete nothing. Free both sets in either case.
 */
must_use bool owner_lets_prune(struct archive *archive, const json_t *info,
			       bool takes_over, struct owner_others *others_r);

/* As keys, the snapshots outside the history of the youngest site. */
json_t *owner_forks(struct archive *archive);

/* The cluster's time, or later: no snapshot that exists now is after it. */
uint64_t owner_now_ms(struct archive *archive, const json_t *info);

#endif
