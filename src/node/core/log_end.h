/*
 * How far the log was durable: the file <data>/log_end, which tells damage to
 * the log's last batch from a torn write (struct wal_witness).
 *
 * The position is written after each sync of the log, without a sync of its
 * own, so it is never ahead of the log. It is exact after a stop or a crash of
 * the process; after a power failure it may be some seconds old. A log that
 * ends before it has lost durable records. That finding is stored too, until
 * all replicas have got over it (raft/replica/loss.h).
 */
#ifndef SERVER_LOG_END_H
#define SERVER_LOG_END_H

#include "base/disk.h"
#include "raft/replica/replica.h"
#include "raft/wal/wal.h"

struct log_end;

/* For wal_open, which fills it. `data` is the data directory; borrowed. */
struct log_end *log_end_new(struct disk *disk, const char *data);
struct wal_witness log_end_witness(struct log_end *end);

/* After the log was closed. NULL is allowed. */
void log_end_free(struct log_end **endp);

/*
 * What wal_open found, and where: "wal/....wal, offset 4096". Constant
 * afterwards.
 */
enum replica_log_end log_end_found(const struct log_end *end);
const char *log_end_place(const struct log_end *end);

/* It is damaged, and not only by discarding the directory's entries. */
bool log_end_may_lack_mail(const struct log_end *end);

/*
 * Before the replicas are opened: the log lacks entries that were acknowledged,
 * wherever it ends. Blocking.
 */
must_use enum err log_end_set_lost(struct log_end *end, const char *why,
				   bool only_directory);

/* No replica abstains any more: the next start is an ordinary one. Blocking. */
void log_end_settle(struct log_end *end);

#endif
