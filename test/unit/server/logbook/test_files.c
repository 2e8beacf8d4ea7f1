/*
 * The files of the history on a simulated disk: searches against a plain scan,
 * crashes, damage, bounds and erasure.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../../../support/disk_sim.h"
#include "../../../support/drivers.h"
#include "server/logbook/eraser.h"
#include "server/logbook/repeats.h"

#define USERS 50
#define START_MS 1000000

struct book {
	struct clock clock;
	uint64_t now_ms;
	struct disk_sim *sim;
	struct logbook_files *files;
	struct logbook_page page; /* the last one */
};

static uint64_t now_ms(struct clock *clock)
{
	return container_of(clock, struct book, clock)->now_ms;
}

static void book_open(struct book *book)
{
	book->files = logbook_files_new(disk_sim_disk(book->sim), &book->clock,
					"history");
}

static void book_init(struct book *book)
{
	*book = (struct book){ .clock = { now_ms, now_ms },
			       .now_ms = START_MS,
			       .sim = disk_sim_new() };
	disk_sim_make_dirs(book->sim, "history");
	book_open(book);
}

static void book_crash(struct book *book, enum disk_sim_crash how,
		       uint64_t seed)
{
	struct random_seeded random;

	random_seeded_init(&random, seed);
	logbook_files_free(&book->files);
	disk_sim_crash(book->sim, how == DISK_SIM_TEAR ? &random.random : NULL,
		       how);
	book_open(book);
}

static void book_fini(struct book *book)
{
	logbook_files_free(&book->files);
	disk_sim_free(&book->sim);
}

static void make_record(struct logbook_record record, const char *text,
			struct buf *out)
{
	struct logbook_line line = { 0 };

	record.text = slice_str(text);
	cr_assert(logbook_line_read(&line, record.text, '+'), "%s", text);
	logbook_record_add(&record, &line, '+', out);
	logbook_line_fini(&line);
}

/* Line n is for user n % USERS, from the next one. */
static enum err deliver(struct book *book, unsigned first, unsigned count)
{
	struct buf records = { 0 };
	struct buf text = { 0 };
	struct slice rest;
	enum err err;

	for (unsigned n = first; n < first + count; n++) {
		buf_clear(&text);
		buf_printf(
			&text,
			"event=delivery user=u%u@a.test mailbox=INBOX uid=%u "
			"message_id=<%u@x> sender=u%u@a.test",
			n % USERS, n, n, (n + 1) % USERS);
		make_record(
			(struct logbook_record){ .time_ms = book->now_ms++ },
			buf_cstr(&text), &records);
	}
	rest = buf_slice(&records);
	err = logbook_files_append(book->files, &rest);
	buf_fini(&records);
	buf_fini(&text);
	return err;
}

static void seal(struct book *book)
{
	uint32_t number;

	cr_assert_eq(logbook_files_seal(book->files, &number), ERR_NONE);
}

static struct logbook_query by_key(enum logbook_key_kind kind, const char *text)
{
	return (struct logbook_query){
		.until_ms = UINT64_MAX,
		.count = text ? 1 : 0,
		.keys = { { text ? logbook_key(kind, slice_str(text)) : 0,
			    1 } },
	};
}

/* Appends the lines of the next page. False: it was the last. */
static bool read_page(struct book *book, const struct logbook_query *query,
		      struct buf *lines)
{
	struct logbook_record record;
	struct slice rest;

	cr_assert_eq(logbook_files_search(book->files, query, &book->page),
		     ERR_NONE);
	for (rest = buf_slice(&book->page.records);
	     logbook_record_next(&rest, &record);)
		buf_printf(lines, "%.*s\n", SLICE_FMT(record.text));
	cr_assert_eq(rest.len, 0);
	buf_fini(&book->page.records);
	return book->page.cursor.segment != 0;
}

static void begin_search(struct book *book)
{
	book->page = (struct logbook_page){ .cursor = LOGBOOK_CURSOR_START,
					    .bytes_max = 3000 };
}

/* The lines that have `part`, among those that the query finds. */
static size_t count_found(struct book *book, struct logbook_query query,
			  const char *part)
{
	struct buf lines = { 0 };
	size_t count = 0;

	for (begin_search(book); read_page(book, &query, &lines);)
		continue;
	for (struct slice rest = buf_slice(&lines); rest.len > 0;)
		count +=
			slice_contains(slice_cut(&rest, '\n'), slice_str(part));
	buf_fini(&lines);
	return count;
}

static size_t count_all(struct book *book, const char *part)
{
	return count_found(book, by_key(KEY_OF_NAME, NULL), part);
}

Test(logbook, the_index_finds_what_a_scan_finds)
{
	struct logbook_query query = by_key(KEY_OF_NAME, "U7@A.test");
	struct book book;

	book_init(&book);
	for (unsigned i = 0; i < 3; i++) {
		seal(&book);
		cr_assert_eq(deliver(&book, i * 5000, 5000), ERR_NONE);
	}
	cr_expect_eq(count_all(&book, ""), 15000);
	cr_expect_eq(count_found(&book, query, ""),
		     count_all(&book, "=u7@a.test"));
	for (unsigned n = 0; n < 15000; n += 499) {
		char id[32];

		(void)snprintf(id, sizeof(id), "%u@x", n);
		cr_expect_eq(
			count_found(&book, by_key(KEY_OF_MESSAGE_ID, id), ""),
			1);
	}
	query.keys[1].key = logbook_key(KEY_OF_NAME, SLICE_LIT("u8@a.test"));
	query.keys[1].condition = 2;
	query.count = 2;
	query.since_ms = START_MS + 4000;
	query.until_ms = START_MS + 10999;
	cr_expect_eq(count_found(&book, query, ""), 7000 / USERS);
	book_fini(&book);
}

Test(logbook, a_miss_reads_no_frame)
{
	struct book book;
	uint64_t reads;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 20000), ERR_NONE);
	seal(&book);
	reads = disk_sim_calls(book.sim, DISK_SIM_READ);
	cr_expect_eq(count_found(&book, by_key(KEY_OF_NAME, "nobody"), ""), 0);
	cr_expect_eq(disk_sim_calls(book.sim, DISK_SIM_READ) - reads, 2);
	book_fini(&book);
}

Test(logbook, a_full_segment_is_sealed)
{
	struct book book;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 150000), ERR_NONE);
	book_crash(&book, DISK_SIM_KILL, 0);
	cr_expect_eq(disk_sim_calls(book.sim, DISK_SIM_RENAME), 1);
	cr_expect_eq(count_found(&book, by_key(KEY_OF_NAME, "u1@a.test"), ""),
		     2 * 150000 / USERS);
	book_fini(&book);
}

Test(logbook, a_step_of_the_clock_hides_nothing)
{
	struct logbook_query query = by_key(KEY_OF_NAME, NULL);
	struct book book;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 10), ERR_NONE);
	seal(&book);
	book.now_ms = 5;
	cr_assert_eq(deliver(&book, 10, 10), ERR_NONE);
	seal(&book);
	book_crash(&book, DISK_SIM_DROP, 0);
	query.since_ms = START_MS;
	cr_expect_eq(count_found(&book, query, "delivery"), 10);
	cr_expect_eq(count_all(&book, "delivery"), 20);
	book_fini(&book);
}

static enum err erase(struct book *book, const char *name)
{
	const struct slice names[] = { slice_str(name) };
	const struct logbook_erasure erasure = { 0, names, 1, UINT64_MAX };
	struct logbook_eraser *eraser =
		logbook_eraser_new(&erasure, 1, SLICE_NONE, '+');
	uint32_t number;
	enum err err = logbook_files_seal(book->files, &number);

	while (!err && number != 0)
		err = logbook_files_rewrite(book->files, &number,
					    logbook_eraser_edit, eraser);
	logbook_eraser_free(&eraser);
	return err;
}

Test(logbook, a_cursor_survives_a_seal_and_an_erasure)
{
	struct logbook_query query = by_key(KEY_OF_NAME, "u3@a.test");
	struct buf before = { 0 };
	struct buf lines = { 0 };
	struct book book;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 3000), ERR_NONE);
	for (begin_search(&book); read_page(&book, &query, &before);)
		continue;
	begin_search(&book);
	cr_assert(read_page(&book, &query, &lines));
	cr_assert_eq(deliver(&book, 3000, 100), ERR_NONE);
	cr_assert_eq(erase(&book, "u20@a.test"), ERR_NONE);
	while (read_page(&book, &query, &lines))
		continue;
	cr_expect(slice_eq(buf_slice(&before), buf_slice(&lines)));
	buf_fini(&before);
	buf_fini(&lines);
	book_fini(&book);
}

/* False: the erasure has ended before the nth change. */
static bool crash_in_erasure(uint64_t nth, enum disk_sim_crash how)
{
	struct book book;
	bool was_cut;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 500), ERR_NONE);
	seal(&book);
	cr_assert_eq(deliver(&book, 500, 500), ERR_NONE);
	cr_assert_eq(logbook_files_sync(book.files), ERR_NONE);
	if (how == DISK_SIM_KILL)
		disk_sim_kill_at(book.sim, nth);
	else
		disk_sim_cut_at(book.sim, nth);
	was_cut = erase(&book, "u7@a.test") || disk_sim_is_cut(book.sim);
	book_crash(&book, how, nth);
	cr_expect_eq(count_all(&book, "user=u8@"), 1000 / USERS);
	if (was_cut) {
		cr_assert_eq(erase(&book, "u7@a.test"), ERR_NONE);
		book_crash(&book, DISK_SIM_DROP, 0);
	}
	cr_expect_eq(count_all(&book, "u7@"), 0);
	cr_expect_eq(count_all(&book, "sender=erased"), 1000 / USERS);
	cr_expect_eq(count_all(&book, "delivery"), 1000 - 1000 / USERS);
	book_fini(&book);
	return was_cut;
}

Test(logbook, a_crash_in_a_seal_or_an_erasure_loses_no_other_line)
{
	for (enum disk_sim_crash how = DISK_SIM_KILL; how <= DISK_SIM_TEAR;
	     how++) {
		uint64_t nth = 1;

		while (crash_in_erasure(nth, how))
			nth++;
		cr_expect_gt(nth, 20);
	}
}

Test(logbook, damage_is_a_gap)
{
	static const struct {
		const char *path;
		uint64_t offset;
		size_t gaps;
	} places[] = {
		{ "history/00000001.seg", 12, 1 },    /* the head */
		{ "history/00000001.seg", 2000, 0 },  /* the index */
		{ "history/00000001.seg", 18000, 1 }, /* a frame */
		{ "history/00000002.open", 100, 1 },
	};

	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		struct logbook_query query = by_key(KEY_OF_NAME, "u7@a.test");
		struct book book;

		book_init(&book);
		cr_assert_eq(deliver(&book, 0, 1000), ERR_NONE);
		seal(&book);
		cr_assert_eq(deliver(&book, 1000, 100), ERR_NONE);
		disk_sim_flip(book.sim, places[i].path, places[i].offset, 1);
		for (unsigned round = 0; round < 3; round++) {
			cr_expect_eq(count_found(&book, query, "history_gap"),
				     places[i].gaps, "%zu %u", i, round);
			cr_expect_eq(count_found(&book, query, "delivery") ==
					     2 * 1100 / USERS,
				     places[i].gaps == 0);
			book_crash(&book, DISK_SIM_KILL, 0);
			if (round == 1)
				cr_assert_eq(erase(&book, "x"), ERR_NONE);
		}
		book_fini(&book);
	}
}

Test(logbook, writing_goes_on_after_a_full_disk)
{
	struct book book;

	book_init(&book);
	cr_assert_eq(deliver(&book, 0, 100), ERR_NONE);
	disk_sim_set_space(book.sim, 20000);
	cr_expect_eq(deliver(&book, 100, 1000), ERR_FULL);
	disk_sim_set_space(book.sim, UINT64_MAX);
	cr_assert_eq(deliver(&book, 1100, 100), ERR_NONE);
	cr_expect_eq(count_all(&book, "delivery"), 200);
	cr_expect_eq(count_all(&book, "history_gap"), 1);
	book_fini(&book);
}

Test(logbook, the_oldest_segments_go_and_a_search_says_so)
{
	struct logbook_query query = by_key(KEY_OF_NAME, NULL);
	struct logbook_bounds bounds = { .drop_before_ms = START_MS + 150,
					 .bytes_max = UINT64_MAX };
	struct book book;
	uint64_t space;

	book_init(&book);
	for (unsigned i = 0; i < 4; i++) {
		seal(&book);
		cr_assert_eq(deliver(&book, i * 100, 100), ERR_NONE);
	}
	cr_assert_eq(logbook_files_trim(book.files, &bounds, &space), ERR_NONE);
	query.since_ms = bounds.drop_before_ms;
	cr_expect_eq(count_found(&book, query, ""), 250);
	cr_expect(!book.page.has_lost);
	bounds.bytes_max = 30000;
	cr_assert_eq(logbook_files_trim(book.files, &bounds, &space), ERR_NONE);
	book_crash(&book, DISK_SIM_KILL, 0);
	cr_expect_eq(count_found(&book, query, ""), 200);
	cr_expect(book.page.has_lost);
	cr_expect_eq(book.page.since_ms, START_MS + 200);
	disk_sim_set_space(book.sim, 1 << 20);
	bounds.free_min = 1 << 20;
	cr_assert_eq(logbook_files_trim(book.files, &bounds, &space), ERR_NONE);
	cr_expect_eq(count_found(&book, query, ""), 100);
	book_fini(&book);
}

/* `wanted`: NULL if the line stays as it is, "" if it goes. */
static void expect_edit(struct logbook_record given, const char *text,
			const char *wanted)
{
	const struct slice names[] = { SLICE_LIT("jane.d"),
				       SLICE_LIT("j@a.test") };
	const struct logbook_erasure erasure = { 7, names, 2, START_MS };
	struct logbook_eraser *eraser =
		logbook_eraser_new(&erasure, 1, SLICE_LIT("d.test"), '+');
	struct logbook_record record;
	struct buf before = { 0 };
	struct buf after = { 0 };
	struct slice rest;

	make_record(given, text, &before);
	rest = buf_slice(&before);
	cr_assert(logbook_record_next(&rest, &record));
	logbook_eraser_edit(eraser, &record, &after);
	rest = buf_slice(&after);
	cr_expect_eq(logbook_record_next(&rest, &record), wanted != NULL, "%s",
		     text);
	cr_expect(!wanted || slice_eq(record.text, slice_str(wanted)), "%.*s",
		  SLICE_FMT(record.text));
	logbook_eraser_free(&eraser);
	buf_fini(&before);
	buf_fini(&after);
}

Test(logbook, an_erasure_finds_every_form_of_a_name)
{
	static const char *const cases[][2] = {
		{ "event=login user=Jane.D@d.test", "" },
		{ "event=refused recipient=J+x@a.test", "" },
		{ "event=admin command=mailbox.delete name=user.jane^d.X", "" },
		{ "event=login user=jane.d@other.test", NULL },
		{ "event=login user=j@a.test.example", NULL },
		{ "event=outgoing user=bob reason=\"550 <j+x@A.test>: no.\"",
		  "event=outgoing user=bob reason=\"550 <erased>: no.\"" },
		{ "event=acl user=bob owner=bob mailbox=X identifier=-jane.d",
		  "event=acl user=bob owner=bob mailbox=X identifier=-erased" },
		{ "event=move owner=bob mailbox=X to_owner=j@a.test to=Love",
		  "event=move owner=bob mailbox=X to_owner=erased to=erased" },
		{ "event=refused user=bob object=\"Other Users/jane.d/Love\"",
		  "event=refused user=bob object=\"Other Users/erased\"" },
		{ "event=admin caller=admin:j@a.test command=user.add name=bob",
		  "event=admin caller=admin:erased command=user.add name=bob" },
	};
	struct logbook_record record = { .time_ms = START_MS };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect_edit(record, cases[i][0], cases[i][1]);
	record.time_ms++;
	expect_edit(record, "event=login user=jane.d", NULL);
	record.ids = SLICE_LIT("\7\1");
	expect_edit(record, "event=expunge user=former owner=bob mailbox=X",
		    "event=expunge user=erased owner=bob mailbox=X");
	record.subject_id = 7;
	expect_edit(record, "event=login user=former", "");
}

static enum logbook_verdict repeat(struct logbook_repeats *repeats,
				   const char *line, uint64_t time_ms)
{
	struct log_fields fields;

	cr_assert(log_fields_read(slice_str(line), &fields));
	return logbook_repeats_count(repeats, &fields,
				     log_fields_get(&fields, "user"), time_ms);
}

Test(logbook, repeats_count_by_network_user_and_hour)
{
	static struct logbook_repeats repeats;
	const char *line = "event=login ip=2001:db8:1:2::1 user=a";

	for (unsigned i = 1; i < LOGBOOK_REPEATS_MAX; i++)
		cr_assert_eq(repeat(&repeats, line, 0), REPEAT_IS_KEPT);
	cr_expect_eq(repeat(&repeats, line, 0), REPEAT_IS_LAST);
	cr_expect_eq(
		repeat(&repeats, "event=login ip=2001:db8:1:2:3::9 user=a", 0),
		REPEAT_IS_DROPPED);
	cr_expect_eq(
		repeat(&repeats, "event=login ip=2001:db8:1:3::1 user=a", 0),
		REPEAT_IS_KEPT);
	cr_expect_eq(
		repeat(&repeats, "event=login ip=2001:db8:1:2::1 user=b", 0),
		REPEAT_IS_KEPT);
	cr_expect_eq(repeat(&repeats, line, 3600 * 1000), REPEAT_IS_KEPT);
}
