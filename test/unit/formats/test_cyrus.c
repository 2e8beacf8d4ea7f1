/*
 * cyrus.header and cyrus.index. test/interop/migrations/imports.py has real
 * ones.
 */
#include <criterion/criterion.h>
#include <zlib.h>

#include "formats/cyrus.h"

#define MAGIC "\241\002\213\015Cyrus mailbox header\n\"motto\"\n\t--author\n"
#define START 128
#define RECORD 96

static void put(uint8_t *at, uint32_t value)
{
	for (unsigned i = 0; i < 4; i++)
		at[i] = (uint8_t)(value >> (24 - 8 * i));
}

Test(cyrus, both_forms_of_the_header_give_keywords)
{
	struct cyrus_header header;
	struct arena arena = { 0 };
	struct cyrus_name name;

	cr_assert(!cyrus_header_parse(
		SLICE_LIT(MAGIC "%(T e N \"x.org!user.a^b.c d\" I id "
				"A %(a lrs) U (one NIL {5+}\r\nthree))\n"),
		&arena, &header));
	cr_expect(slice_eq(header.keywords[2], SLICE_LIT("three")));
	cr_expect(header.is_mail && header.keywords[1].len == 0);
	cyrus_name_split(header.name, &name);
	cr_expect(name.personal && slice_eq(name.top, SLICE_LIT("a^b")));
	cr_expect(slice_eq(name.domain, SLICE_LIT("x.org")));
	cr_expect(slice_eq(name.folder, SLICE_LIT("c d")));

	cr_assert(!cyrus_header_parse(
		SLICE_LIT(MAGIC "user.a\tid\none two \na\tlrs\t\n"), &arena,
		&header));
	cr_expect(slice_eq(header.keywords[1], SLICE_LIT("two")));
	cr_assert(!cyrus_header_parse(SLICE_LIT(MAGIC "%(T c N x)"), &arena,
				      &header));
	cr_expect(!header.is_mail);
	cr_expect_eq(cyrus_header_parse(SLICE_LIT(MAGIC "%(N x U (a"), &arena,
					&header),
		     ERR_CORRUPT);
	arena_fini(&arena);
}

Test(cyrus, records_are_checked_one_by_one)
{
	uint8_t bytes[START + 3 * RECORD] = { 0 };
	struct cyrus_record record;
	struct cyrus_index index;

	put(bytes + 8, 12);
	put(bytes + 12, START);
	put(bytes + 16, RECORD);
	put(bytes + 20, 4);
	for (uint32_t i = 0; i < 3; i++) {
		uint8_t *at = bytes + START + i * RECORD;

		put(at, i + 1);
		put(at + 4, 1583323200);
		put(at + 32, i == 2 ? 1u << 31 : 0x12);
		put(at + 40, 2);
		put(at + RECORD - 4, (uint32_t)crc32(0, at, RECORD - 4));
	}
	bytes[START + RECORD + 32] ^= 0x80;
	cr_assert(!cyrus_index_open(slice_of(bytes, sizeof(bytes)), &index));
	cr_expect(index.truncated && index.has_seen);
	cr_assert(cyrus_index_next(&index, &record));
	cr_expect(record.uid == 1 && record.date_s == 1583323200);
	cr_expect_eq(record.system, FORMAT_SEEN | FORMAT_FLAGGED);
	cr_expect_eq(record.keywords[1], 2);
	cr_assert(cyrus_index_next(&index, &record));
	cr_expect(record.damaged && !record.expunged);
	cr_assert(cyrus_index_next(&index, &record));
	cr_expect(record.expunged);
	cr_expect(!cyrus_index_next(&index, &record));

	put(bytes + 8, CYRUS_INDEX_VERSION_MAX + 1);
	cr_expect_eq(cyrus_index_open(slice_of(bytes, sizeof(bytes)), &index),
		     ERR_VERSION);
	cr_expect_eq(cyrus_index_open(slice_of(bytes, 8), &index), ERR_CORRUPT);
}
