/*
 * The file <data>/log_end (log_end.h): two records in blocks of their own, so
 * that a torn write of one leaves the other.
 *
 *      0  the position up to which the log was durable
 *   4096  the position at which it was found damaged; 0: it was not;
 *         DISCARDED: only the directory's entries are gone
 *
 * A record is {log id, position, checksum}. One that is absent, damaged or of
 * another log reads as 0, and so claims nothing.
 */
#include "node/core/log_end.h"

#include <inttypes.h>

#include "base/digest.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pack.h"

#define DURABLE_AT 0
#define DAMAGED_AT 4096
#define DISCARDED UINT64_MAX
#define FILE_SIZE 8192
#define FIELDS_SIZE 16
#define RECORD_SIZE (FIELDS_SIZE + 8)

struct log_end {
	struct disk *disk;
	const char *data;
	int fd; /* -1: not open */
	uint64_t log_id;
	uint64_t opened_at; /* the end of the log at the start */
	bool failed;        /* the writer's: the position is no longer kept */

	enum replica_log_end found;
	bool only_directory;
	struct buf place;
	const char *place_text;
};

static uint64_t checksum_of(const uint8_t *fields)
{
	const struct slice piece = slice_of(fields, FIELDS_SIZE);

	return xxh3_pieces(&piece, 1);
}

static uint64_t record_read(const struct log_end *end, uint64_t at)
{
	uint8_t record[RECORD_SIZE] = { 0 };
	struct unpack in = unpack_of(slice_of(record, sizeof(record)));
	uint64_t position;

	if (end->disk->read(end->disk, end->fd, at, record, sizeof(record)) ||
	    unpack_u64(&in) != end->log_id)
		return 0;
	position = unpack_u64(&in);
	return unpack_u64(&in) == checksum_of(record) ? position : 0;
}

static enum err record_write(const struct log_end *end, uint64_t at,
			     uint64_t position)
{
	struct buf record = { 0 };
	struct slice piece;
	enum err err;

	pack_u64(&record, end->log_id);
	pack_u64(&record, position);
	pack_u64(&record, checksum_of(record.data));
	piece = buf_slice(&record);
	err = end->disk->write(end->disk, end->fd, at, &piece, 1);
	buf_fini(&record);
	return err;
}

static enum err record_store(const struct log_end *end, uint64_t at,
			     uint64_t position)
{
	enum err err = record_write(end, at, position);

	return err ? err : end->disk->sync(end->disk, end->fd);
}

/* ---- opening ---- */

static enum err file_open(struct log_end *end)
{
	struct disk *disk = end->disk;
	struct buf path = { 0 };
	enum err err;
	int fd;

	buf_printf(&path, "%s/log_end", end->data);
	err = disk->open(disk, buf_cstr(&path), DISK_CREATE, &fd);
	buf_fini(&path);
	if (err)
		return err;
	end->fd = fd;
	err = disk->allocate(disk, fd, FILE_SIZE);
	return err ? err : disk->sync_dir(disk, end->data);
}

/* The damage is stored before the position goes back, which hides it. */
static enum err judge(struct log_end *end, const struct wal_tail *tail)
{
	uint64_t durable = record_read(end, DURABLE_AT);
	enum err err = ERR_NONE;

	if (durable > tail->end) {
		end->found = REPLICA_LOG_DAMAGED;
		buf_printf(&end->place, "%s/wal/%s, offset %" PRIu64, end->data,
			   tail->file, tail->offset);
		err = record_store(end, DAMAGED_AT, tail->end);
	} else if (record_read(end, DAMAGED_AT) != 0) {
		end->found = REPLICA_LOG_DAMAGED;
		end->only_directory = record_read(end, DAMAGED_AT) == DISCARDED;
		buf_printf(&end->place, "%s/wal, found at an earlier start",
			   end->data);
	} else if (tail->remains) {
		end->found = REPLICA_LOG_TORN;
		buf_printf(&end->place, "%s/wal/%s, offset %" PRIu64, end->data,
			   tail->file, tail->offset);
	}
	end->place_text = buf_cstr(&end->place);
	return err ? err : record_store(end, DURABLE_AT, tail->end);
}

static enum err opened(void *arg, const struct wal_tail *tail)
{
	struct log_end *end = arg;
	enum err err = file_open(end);

	end->log_id = tail->log_id;
	end->opened_at = tail->end;
	if (!err)
		err = judge(end, tail);
	if (end->found == REPLICA_LOG_DAMAGED)
		LOG_ERROR("%s: the end of the log is damaged, and writes that "
			  "were acknowledged are lost on this node; its "
			  "replicas do not vote until they have caught up from "
			  "other nodes; check the disk",
			  end->place_text);
	else if (end->found == REPLICA_LOG_TORN)
		LOG_WARN("%s: the last batch of the log is incomplete and is "
			 "dropped; this is expected after a power failure, "
			 "otherwise check the disk",
			 end->place_text);
	/* A full disk must not keep a node from starting and making room. */
	if (err == ERR_FULL && end->found != REPLICA_LOG_DAMAGED) {
		end->failed = true;
		return ERR_NONE;
	}
	return err;
}

/* ---- running ---- */

static void durable(void *arg, uint64_t position)
{
	struct log_end *end = arg;

	if (end->failed || record_write(end, DURABLE_AT, position) == ERR_NONE)
		return;
	end->failed = true;
	LOG_WARN("cannot write %s/log_end: until the next start, damage to the "
		 "end of the log may be mistaken for a torn write",
		 end->data);
}

enum err log_end_set_lost(struct log_end *end, const char *why,
			  bool only_directory)
{
	end->only_directory = only_directory && !log_end_may_lack_mail(end);
	end->found = REPLICA_LOG_DAMAGED;
	buf_clear(&end->place);
	buf_printf(&end->place, "%s/wal: %s", end->data, why);
	end->place_text = buf_cstr(&end->place);
	LOG_ERROR("%s; this node's replicas do not vote until they have caught "
		  "up from other nodes",
		  end->place_text);
	return record_store(end, DAMAGED_AT,
			    end->only_directory ? DISCARDED
						: end->opened_at + 1);
}

void log_end_settle(struct log_end *end)
{
	if (end->found == REPLICA_LOG_DAMAGED &&
	    record_store(end, DAMAGED_AT, 0) != ERR_NONE)
		LOG_WARN("cannot write %s/log_end: the next start will report "
			 "the damage again",
			 end->data);
}

enum replica_log_end log_end_found(const struct log_end *end)
{
	return end->found;
}

bool log_end_may_lack_mail(const struct log_end *end)
{
	return end->found == REPLICA_LOG_DAMAGED && !end->only_directory;
}

const char *log_end_place(const struct log_end *end)
{
	return end->place_text;
}

/* ---- life ---- */

struct log_end *log_end_new(struct disk *disk, const char *data)
{
	struct log_end *end = mem_zalloc(1, sizeof(*end));

	end->disk = disk;
	end->data = data;
	end->fd = -1;
	end->place_text = "";
	return end;
}

struct wal_witness log_end_witness(struct log_end *end)
{
	return (struct wal_witness){
		.arg = end,
		.opened = opened,
		.durable = durable,
	};
}

void log_end_free(struct log_end **endp)
{
	struct log_end *end = *endp;

	*endp = NULL;
	if (!end)
		return;
	if (end->fd >= 0) {
		/* If it fails, the position is only older than it could be. */
		(void)!end->disk->sync(end->disk, end->fd);
		end->disk->close(end->disk, end->fd);
	}
	buf_fini(&end->place);
	mem_free(end);
}
