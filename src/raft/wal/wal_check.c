/*
 * The check of an open log (wal_check.h).
 */
#include "raft/wal/wal_check.h"

#include "base/mem.h"
#include "raft/wal/wal_internal.h"

void wal_check_begin(struct wal_check *check, struct wal *wal)
{
	const size_t size = sizeof(struct wal_segment_head);

	check->wal = wal;
	check->durable = wal->durable;
	LIST_FOREACH (&wal->segments, it)
		buf_add(&check->heads,
			&LIST_ENTRY(it, struct wal_segment, link)->head, size);
	if (wal->next)
		buf_add(&check->heads, &wal->next->head, size);
}

static bool records_are_whole(const struct wal_segment_head *head,
			      struct slice bytes)
{
	uint64_t lsn = head->start + WAL_BLOCK;

	while (lsn - head->start < bytes.len) {
		struct slice rest =
			slice_from(bytes, (size_t)(lsn - head->start));
		struct wal_record record;
		size_t size;

		if (wal_record_decode(rest, head->log_id, lsn, &record, &size))
			return false;
		lsn += size;
		if (record.type == WAL_MARK && record.index > lsn)
			lsn = record.index;
	}
	return true;
}

/* Reads only the durable part, which the writer no longer changes. */
static enum err check_records(const struct wal_check *check,
			      const struct wal_segment_head *head, int fd)
{
	struct disk *disk = check->wal->place.disk;
	uint64_t written = check->durable - head->start;
	size_t len = (size_t)(written < head->size ? written : head->size);
	uint8_t *bytes = mem_alloc(len);
	enum err err = disk->read(disk, fd, 0, bytes, len);

	if (!err && !records_are_whole(head, slice_of(bytes, len)))
		err = ERR_CORRUPT;
	mem_free(bytes);
	return err;
}

static bool is_damaged(const struct wal_check *check,
		       const struct wal_segment_head *head, bool deep)
{
	const struct wal_place *place = &check->wal->place;
	struct wal_segment_head found = { 0 };
	uint64_t size = 0;
	int fd = -1;
	enum err err = wal_file_open(place, head->start, &fd);

	if (!err)
		err = wal_file_read_head(place, fd, &found);
	if (!err)
		err = place->disk->size(place->disk, fd, &size);
	if (!err && (found.log_id != head->log_id ||
		     found.start != head->start || size < head->size))
		err = ERR_CORRUPT;
	if (!err && deep && check->durable > head->start)
		err = check_records(check, head, fd);
	wal_file_close(place, &fd);
	return err == ERR_NOTFOUND || err == ERR_CORRUPT || (deep && err);
}

void wal_check_run(struct wal_check *check, bool deep)
{
	const struct wal_segment_head *heads = (const void *)check->heads.data;
	uint64_t known = check->damaged;

	check->damaged = 0;
	for (size_t i = check->heads.len / sizeof(*heads);
	     i-- > 0 && !check->damaged;)
		if (is_damaged(check, &heads[i],
			       deep || heads[i].start <= known))
			check->damaged = heads[i].start;
}

void wal_check_end(struct wal_check *check)
{
	const struct wal_segment *oldest =
		LIST_ENTRY(check->wal->segments.next, struct wal_segment, link);

	if (check->damaged < oldest->head.start)
		check->damaged = 0;
	buf_fini(&check->heads);
}
