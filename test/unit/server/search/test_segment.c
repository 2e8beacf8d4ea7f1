/*
 * A segment of the search index gives the right answer or an error, whichever
 * of its bytes is damaged.
 */
#include <criterion/criterion.h>

#include "../../cluster/scratch.h"
#include "io/disk.h"
#include "server/mail/search/trigram_table.h"

#define MESSAGES 300
#define OVERFLOWING 77 /* a UID */
#define STRIDE 61      /* between damaged bytes */

static const struct uid_range range = { 1, MESSAGES };

/* A message has the trigram n if n divides its UID. */
static void write_segment(const struct segment_folder *folder,
			  struct segment_info *info)
{
	static const uint64_t fingerprints[MESSAGES];
	struct trigram_table *table;
	struct slice image;

	cr_assert_eq(trigram_table_new(&table), ERR_NONE);
	for (uint32_t uid = 1; uid <= MESSAGES; uid++) {
		uint32_t divisors[MESSAGES];
		struct trigram_list list = { divisors, 0, uid == OVERFLOWING };

		for (uint32_t n = 1; n <= uid; n++)
			if (uid % n == 0)
				divisors[list.count++] = n;
		cr_assert_eq(trigram_table_add(table, uid, list), ERR_NONE);
	}
	cr_assert_eq(trigram_table_finish(table, &image), ERR_NONE);
	uidset_add(&info->covered, 1, MESSAGES);
	cr_assert_eq(segment_write(folder, info,
				   slice_of(fingerprints, sizeof(fingerprints)),
				   image),
		     ERR_NONE);
	uidset_fini(&info->covered);
	trigram_table_free(&table);
}

/* Looks up the trigrams 9 and 10. False: the segment is damaged. */
static bool answers(const struct segment_folder *folder)
{
	struct uidset uids = { 0 };
	struct buf text = { 0 };
	struct segment segment;
	enum err err = segment_open(&segment, folder, range);

	if (!err)
		err = trigram_table_query(&segment,
					  SLICE_LIT("f6i0d AND 2lgi6"), &uids);
	segment_close(&segment);
	uidset_format(&uids, &text);
	if (err)
		cr_assert_eq(err, ERR_CORRUPT);
	else
		cr_assert_str_eq(buf_cstr(&text), "77,90,180,270");
	uidset_fini(&uids);
	buf_fini(&text);
	return !err;
}

static void flip(struct disk *disk, int fd, uint64_t offset)
{
	uint8_t byte = 0;
	struct slice piece = slice_of(&byte, 1);

	cr_assert_eq(disk->read(disk, fd, offset, &byte, 1), ERR_NONE);
	byte ^= 1;
	cr_assert_eq(disk->write(disk, fd, offset, &piece, 1), ERR_NONE);
}

Test(search_segment, damage_never_changes_an_answer)
{
	char *root = scratch_new();
	struct disk *disk = io_disk();
	struct segment_folder folder = { disk, root, 5 };
	struct segment_info info = { .range = range };
	struct buf path = { 0 };
	unsigned noticed = 0;
	int fd;

	write_segment(&folder, &info);
	cr_assert(answers(&folder));
	segment_path(&folder, range, &path);
	cr_assert_eq(disk->open(disk, buf_cstr(&path), DISK_WRITE, &fd),
		     ERR_NONE);
	for (uint64_t at = 0; at < info.bytes; at += at < 64 ? 1 : STRIDE) {
		flip(disk, fd, at);
		noticed += !answers(&folder);
		flip(disk, fd, at);
	}
	cr_assert_gt(noticed, info.bytes / STRIDE / 2);
	cr_assert(answers(&folder));
	cr_assert_eq(disk->truncate(disk, fd, info.bytes - 1), ERR_NONE);
	cr_assert(!answers(&folder));
	disk->close(disk, fd);
	buf_fini(&path);
	scratch_free(&root);
}
