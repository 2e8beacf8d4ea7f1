/*
 * UIDLs: our own, and those of other servers.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "pop3/listing.h"
#include "pop3/maildrop.h"
#include "pop3/uidl_format.h"

static struct uidl_writer writer = { .uidvalidity = 7,
				     .now_s = 1000,
				     .part_max = 1024 };
static struct pop3_maildrop maildrop = { .uidvalidity = 7 };
static struct buf out;

static void load(void)
{
	uidl_writer_end(&writer);
	for (size_t i = 0; i < writer.count; i++) {
		cr_assert_leq(writer.parts[i].len, writer.part_max);
		cr_assert_eq(uidl_map_add(&maildrop.carried,
					  buf_slice(&writer.parts[i])),
			     ERR_NONE);
	}
}

static const char *uidl_of(uint32_t uid, int64_t date_s)
{
	const struct pop3_message message = { .uid = uid, .date_s = date_s };

	buf_clear(&out);
	pop3_maildrop_uidl(&maildrop, &message, &out);
	return buf_cstr(&out);
}

static void round_trip(const char *format, size_t bytes_max)
{
	struct uidl_facts facts = { .uidvalidity = 7 };
	struct buf text = { 0 };

	for (int pass = 0; pass < 2; pass++) {
		for (facts.uid = 7; facts.uid < 3000; facts.uid += 3) {
			buf_clear(&text);
			cr_assert(
				uidl_format(slice_str(format), &facts, &text));
			if (pass == 0)
				cr_assert(uidl_writer_add(&writer, facts.uid,
							  buf_slice(&text)));
			else
				cr_assert_str_eq(uidl_of(facts.uid, 0),
						 buf_cstr(&text));
		}
		if (pass == 0)
			load();
	}
	cr_assert_leq(writer.parts[0].len, bytes_max);
	buf_fini(&text);
}

Test(uidl, those_of_dovecot_take_one_run)
{
	round_trip(UIDL_FORMAT_DOVECOT, 30);
}

Test(uidl, those_of_cyrus_take_one_run)
{
	round_trip(UIDL_FORMAT_CYRUS, 30);
}

Test(uidl, others_take_many_parts)
{
	round_trip("%Mu", 1024);
	cr_assert_gt(writer.count, 30);
}

Test(uidl, new_mail_in_a_new_inbox_gets_our_own)
{
	cr_assert(uidl_writer_add(&writer, 1, SLICE_LIT("old")));
	load();
	cr_assert_str_eq(uidl_of(1, 2000), "old");
	maildrop.uidvalidity = 8;
	cr_assert_str_eq(uidl_of(1, 999), "00000000000000000000.3e7");
	maildrop.carried.renewed = true;
	cr_assert_str_eq(uidl_of(1, 999), "old");
	cr_assert_str_eq(uidl_of(1, 4096), "00000000000000000000.1000");
}

Test(uidl, hidden_and_reordered_messages_are_matched)
{
	struct pop3_listed known[] = {
		{ .size = 10, .uid = 1 }, { .size = 10, .uid = 2 },
		{ .size = 20, .uid = 3 }, { .size = 30, .uid = 4 },
		{ .size = 30, .uid = 5 },
	};
	struct pop3_listing listing = { 0 };

	pop3_listing_start(&listing);
	pop3_listing_feed(&listing,
			  SLICE_LIT("+OK\r\n1 20\r\n2 10\r\n3 30\r\n.\r\n"
				    "+OK\r\n1 x\r\n2 11.2\r\n3 y\r\n.\r\n"));
	cr_assert(listing.done && !listing.error);
	cr_assert_eq(pop3_listing_match(&listing, known, 5, &writer), 1);
	load();
	cr_assert_str_eq(uidl_of(2, 0), "11.2");
	cr_assert_str_eq(uidl_of(3, 0), "x");
	cr_assert_str_eq(uidl_of(1, 0), "00000000000000000000.0");
	pop3_listing_fini(&listing);
}
