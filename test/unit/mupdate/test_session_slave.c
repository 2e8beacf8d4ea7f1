/*
 * A slave: what it makes of the lines of UPDATE must be what the master has,
 * whenever answers come, names change and output is sent.
 */
#include <criterion/criterion.h>

#include "base/random.h"
#include "fake_master.h"
#include "mupdate/command.h"
#include "scene.h"
#include "../../support/drivers.h"

struct slave {
	struct fake_master master;
	struct fake_master copy; /* from what was said */
	struct fake_port port;
	struct mupdate_session *session;
	struct literal_frame frame; /* records look like commands */
	bool streaming;
	unsigned noops;    /* answered */
	unsigned lines;    /* records so far */
	struct buf names;  /* of the records behind "streaming starts" */
	enum err ended_by; /* not ERR_NONE: BYE was said */
};

static void slave_init(struct slave *s, size_t chunk)
{
	static const struct mupdate_transport transport = { .tls = true };

	*s = (struct slave){ 0 };
	fake_master_init(&s->master);
	fake_master_init(&s->copy);
	s->master.chunk = chunk;
	fake_port_init(&s->port, &s->master);
	s->session = mupdate_session_new(&scene_config, &s->port.port,
					 &transport, 0);
}

static void slave_fini(struct slave *s)
{
	if (s->port.asked)
		fake_port_answer(&s->port, s->session, 0);
	mupdate_session_free(&s->session);
	fake_master_fini(&s->master);
	fake_master_fini(&s->copy);
	literal_frame_fini(&s->frame);
	buf_fini(&s->names);
}

static void say(struct slave *s, const char *text)
{
	cr_assert_eq(mupdate_session_feed(s->session, 0, slice_str(text)),
		     strlen(text));
}

/* ---- hearing ---- */

static void take_record(struct slave *s, const struct mupdate_command *line)
{
	const struct slice *strings = line->strings;

	s->lines++;
	if (s->streaming) {
		buf_add_slice(&s->names, strings[0]);
		buf_add_octet(&s->names, ' ');
	}
	(void)fake_master_write(&s->copy, MUPDATE_DELETE, strings[0],
				SLICE_NONE, SLICE_NONE);
	if (slice_eq(line->word, SLICE_LIT("DELETE")))
		cr_assert(s->streaming, "RFC 3656 section 3.7");
	else
		(void)fake_master_write(
			&s->copy,
			line->count == 3 ? MUPDATE_ACTIVATE : MUPDATE_RESERVE,
			strings[0], strings[1],
			line->count == 3 ? strings[2] : SLICE_NONE);
}

static void take_line(struct slave *s, struct slice text)
{
	struct arena arena = { 0 };
	struct mupdate_command line;

	mupdate_command_read(text, &arena, &line);
	if (slice_eq(line.tag, SLICE_LIT("N01"))) {
		cr_assert(slice_eq(line.word, SLICE_LIT("OK")));
		s->noops++;
	} else if (slice_eq(line.tag, SLICE_LIT("U01"))) {
		cr_assert(!line.broken && line.count > 0);
		if (slice_eq(line.word, SLICE_LIT("OK")))
			s->streaming = true;
		else if (slice_eq(line.word, SLICE_LIT("BYE")))
			s->ended_by = ERR_STALE;
		else
			take_record(s, &line);
	}
	arena_fini(&arena);
}

static void hear(struct slave *s)
{
	struct buf *out = mupdate_session_output(s->session);
	struct slice in = buf_slice(out);

	while (in.len) {
		enum literal_feed event =
			literal_frame_feed(&s->frame, &in, MUPDATE_COMMAND_MAX);

		cr_assert(event == LITERAL_FEED_MORE ||
			  event == LITERAL_FEED_DONE);
		if (event == LITERAL_FEED_DONE) {
			take_line(s, buf_slice(&s->frame.text));
			literal_frame_clear(&s->frame);
		}
	}
	buf_clear(out);
	mupdate_session_sent(s->session, 0);
}

static void answer(struct slave *s)
{
	cr_assert_not_null(s->port.asked);
	fake_port_answer(&s->port, s->session, 0);
}

static void settle(struct slave *s)
{
	hear(s);
	while (s->port.asked) {
		answer(s);
		hear(s);
	}
}

static void begin(struct slave *s)
{
	say(s, "A01 AUTHENTICATE \"PLAIN\" \"AG11cmRlcgBwYXNz\"\r\n");
	settle(s);
	say(s, "U01 UPDATE\r\n");
}

/* ---- one by one ---- */

static void activate(struct slave *s, const char *name, const char *acl)
{
	cr_assert_eq(fake_master_write(&s->master, MUPDATE_ACTIVATE,
				       slice_str(name), SLICE_LIT("be1!p"),
				       slice_str(acl)),
		     ERR_NONE);
}

/* The list is of one moment; all that comes later is told behind it. */
Test(mupdate_slave, hears_of_changes_during_the_list_and_between_chunks)
{
	struct slave s;

	slave_init(&s, 1);
	activate(&s, "b", "1");
	activate(&s, "d", "1");
	activate(&s, "f", "1");
	begin(&s);
	answer(&s);            /* b */
	activate(&s, "a", ""); /* the list is past it */
	activate(&s, "b", "2");
	activate(&s, "e", ""); /* it would find this */
	mupdate_session_changed(s.session, 0);
	while (!s.streaming) {
		answer(&s);
		hear(&s);
	}
	cr_expect_eq(s.lines, 3);
	answer(&s); /* a */
	activate(&s, "c", "");
	mupdate_session_changed(s.session, 0);
	activate(&s, "d", "2");
	mupdate_session_changed(s.session, 0);
	settle(&s);
	cr_expect_str_eq(buf_cstr(&s.names), "a b e c d ");
	cr_expect(fake_master_same(&s.master, &s.copy));
	slave_fini(&s);
}

/* A NOOP waits for a look that is under way, then asks with a barrier. */
Test(mupdate_slave, noop_is_a_barrier)
{
	struct slave s;

	slave_init(&s, 100);
	begin(&s);
	settle(&s);
	mupdate_session_changed(s.session, 0);
	cr_assert_not_null(s.port.asked);
	cr_expect_not(mupdate_session_wants_input(s.session));
	cr_expect_not(((struct mupdate_ask_changes *)s.port.asked)->barrier);
	answer(&s);
	say(&s, "N01 NOOP\r\n");
	activate(&s, "a", ""); /* nobody has told the session */
	cr_assert_not_null(s.port.asked);
	cr_expect(((struct mupdate_ask_changes *)s.port.asked)->barrier);
	hear(&s);
	cr_expect_eq(s.noops, 0);
	settle(&s);
	cr_expect_eq(s.noops, 1);
	cr_expect(fake_master_same(&s.master, &s.copy));
	slave_fini(&s);
}

Test(mupdate_slave, begins_anew_when_changes_are_forgotten)
{
	struct slave s;

	slave_init(&s, 100);
	begin(&s);
	settle(&s);
	activate(&s, "a", "");
	activate(&s, "b", "");
	s.master.forgotten = 1;
	mupdate_session_changed(s.session, 0);
	settle(&s);
	cr_expect_eq(s.ended_by, ERR_STALE);
	cr_expect(mupdate_session_closing(s.session));
	slave_fini(&s);
}

/* 20 records of 60 KiB: what is not sent yet stays below a bound. */
static void give_much(struct slave *s)
{
	struct buf acl = { 0 };
	char name[] = "a";

	while (acl.len < 60 * 1024)
		buf_add_octet(&acl, 'x');
	for (; name[0] < 'a' + 20; name[0]++)
		activate(s, name, buf_cstr(&acl));
	buf_fini(&acl);
}

static void expect_bounded(struct slave *s)
{
	while (s->port.asked)
		answer(s);
	cr_expect_geq(mupdate_session_output(s->session)->len,
		      MUPDATE_OUTPUT_HIGH);
	cr_expect_lt(mupdate_session_output(s->session)->len,
		     MUPDATE_OUTPUT_HIGH + 61 * 1024);
	cr_expect_not(mupdate_session_wants_input(s->session));
}

Test(mupdate_slave, that_reads_slowly_is_not_given_all_at_once)
{
	struct slave s;

	slave_init(&s, 1);
	give_much(&s);
	begin(&s);
	expect_bounded(&s);
	settle(&s);
	cr_expect_eq(s.lines, 20);
	give_much(&s);
	mupdate_session_changed(s.session, 0);
	expect_bounded(&s);
	settle(&s);
	cr_expect_eq(s.lines, 40);
	give_much(&s);
	say(&s, "N01 NOOP\r\n");
	expect_bounded(&s);
	settle(&s);
	cr_expect_eq(s.lines, 60);
	cr_expect_eq(s.noops, 1);
	slave_fini(&s);
}

/* ---- in any order ---- */

static void change_something(struct slave *s, struct random *random)
{
	static const enum mupdate_write writes[] = {
		MUPDATE_RESERVE,    MUPDATE_ACTIVATE, MUPDATE_ACTIVATE,
		MUPDATE_DEACTIVATE, MUPDATE_DELETE,
	};
	char name[] = { (char)random_range(random, 'a', 'h'), 0 };
	char location[] = "be1!p";

	location[2] = (char)random_range(random, '1', '3');
	(void)fake_master_write(&s->master, writes[random_range(random, 0, 4)],
				slice_str(name), slice_str(location),
				SLICE_NONE);
	if (random_range(random, 0, 2))
		mupdate_session_changed(s->session, 0);
}

/* `quiet`: nothing changes while a NOOP waits, so its OK is comparable. */
static void run(struct slave *s, struct random *random, bool quiet)
{
	unsigned said = 0;

	for (int i = 0; i < 200; i++) {
		bool waits = said > s->noops;
		uint64_t what = random_range(random, 0, 3);

		if (what == 0 && !(quiet && waits)) {
			change_something(s, random);
		} else if (what == 1 && s->port.asked) {
			answer(s);
		} else if (what == 2) {
			hear(s);
			if (quiet && waits && s->noops == said)
				cr_assert(
					fake_master_same(&s->master, &s->copy));
		} else if (what == 3 && s->streaming && !waits &&
			   mupdate_session_wants_input(s->session)) {
			say(s, "N01 NOOP\r\n");
			said++;
		}
	}
}

Test(mupdate_slave, has_what_the_master_has)
{
	for (uint64_t seed = 1; seed <= 500; seed++) {
		struct random_seeded random;
		struct slave s;

		random_seeded_init(&random, seed);
		slave_init(&s, (size_t)random_range(&random.random, 1, 3));
		for (int i = 0; i < 5; i++)
			change_something(&s, &random.random);
		begin(&s);
		run(&s, &random.random, seed % 2);
		settle(&s);
		say(&s, "N01 NOOP\r\n");
		settle(&s);
		cr_assert(fake_master_same(&s.master, &s.copy), "seed %d",
			  (int)seed);
		slave_fini(&s);
	}
}
