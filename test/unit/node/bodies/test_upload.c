/*
 * Uploads: octets before and after the hold is known, and an owner that leaves
 * at any moment.
 */
#include <criterion/criterion.h>

#include "../../store/body_world.h"
#include "base/log.h"
#include "node/bodies/upload.h"

struct owner {
	struct body_world world;
	struct upload *upload;
	unsigned live;
	unsigned events;
	bool inside; /* a call of ours is under way: no event may come */
};

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void moved(struct upload *upload, void *arg)
{
	struct owner *o = arg;

	cr_assert(!o->inside);
	cr_assert_eq(upload, o->upload);
	o->events++;
}

static void owner_init(struct owner *o)
{
	log_set_sink(quiet, NULL);
	*o = (struct owner){ 0 };
	body_world_init(&o->world);
	cr_assert_eq(body_world_open(&o->world, false), ERR_NONE);
	o->upload = upload_new(o->world.store, &o->live,
			       &o->world.queue.executor, moved, o);
	cr_assert_eq(o->live, 1);
}

static void owner_fini(struct owner *o)
{
	unsigned events = o->events;

	if (o->upload)
		upload_free(&o->upload);
	task_queue_drain(&o->world.queue);
	cr_assert_eq(o->events, events, "nobody listens any more");
	cr_assert_eq(o->live, 0);
	body_world_fini(&o->world);
}

static void set_hold(struct owner *o)
{
	struct body_hold hold = body_hold_of(1);

	o->inside = true;
	upload_set_hold(o->upload, &hold);
	o->inside = false;
}

static bool add(struct owner *o, struct slice octets)
{
	bool room;

	o->inside = true;
	room = upload_add(o->upload, octets);
	o->inside = false;
	return room;
}

static void finish(struct owner *o)
{
	o->inside = true;
	upload_finish(o->upload);
	o->inside = false;
}

static const char message[] = "From: a@b\r\nSubject: b\r\n\r\nbody\r\n";

Test(upload, of_a_message_gives_its_name_and_structure)
{
	struct owner o;
	struct upload_result result;
	struct sha256 hash;

	owner_init(&o);
	set_hold(&o);
	cr_assert(add(&o, slice_str(message)));
	cr_assert(!upload_done(o.upload, &result));
	finish(&o);
	cr_assert(!upload_done(o.upload, &result), "never at once");
	task_queue_drain(&o.world.queue);
	cr_assert_eq(o.events, 1);
	cr_assert(upload_done(o.upload, &result));
	cr_assert_eq(result.err, ERR_NONE);
	cr_assert_eq(result.size, strlen(message));
	cr_assert_gt(result.structure.len, 0);
	sha256(slice_str(message), &hash);
	cr_assert(sha256_eq(&hash, &result.hash));
	upload_free(&o.upload);
	cr_assert(body_world_is(&o.world, slice_str(message)));
	owner_fini(&o);
}

Test(upload, octets_wait_for_the_hold_and_the_owner_is_not_called)
{
	struct owner o;
	struct upload_result result;

	owner_init(&o);
	cr_assert(!add(&o, slice_str(message)), "there is no hold yet");
	cr_assert(upload_is_starved(o.upload));
	task_queue_drain(&o.world.queue);
	cr_assert_eq(o.events, 0);
	set_hold(&o);
	cr_assert(!upload_is_starved(o.upload));
	finish(&o);
	task_queue_drain(&o.world.queue);
	cr_assert(upload_done(o.upload, &result));
	cr_assert_eq(result.err, ERR_NONE);
	owner_fini(&o);
}

Test(upload, that_outruns_the_disk_waits_for_an_event)
{
	struct owner o;
	struct upload_result result;
	struct buf octets = body_octets(1, 3 * BODY_CHUNK);

	owner_init(&o);
	set_hold(&o);
	cr_assert(!add(&o, buf_slice(&octets)));
	cr_assert(upload_is_starved(o.upload));
	task_queue_drain(&o.world.queue);
	cr_assert_eq(o.events, 1);
	cr_assert(!upload_is_starved(o.upload));
	finish(&o);
	task_queue_drain(&o.world.queue);
	cr_assert(upload_done(o.upload, &result));
	cr_assert_eq(result.size, octets.len);
	buf_fini(&octets);
	owner_fini(&o);
}

/*
 * Uploads `head`, `count` times `unit` and `tail`. True: the upload has kept
 * its parser to the end. All these structures are small enough to be stored.
 */
static bool keeps_parser(const char *head, const char *unit, size_t count,
			 const char *tail)
{
	struct buf text = { 0 };
	struct upload_result result;
	struct owner o;
	bool kept;

	buf_add_str(&text, head);
	while (count-- > 0)
		buf_add_str(&text, unit);
	owner_init(&o);
	set_hold(&o);
	add(&o, buf_slice(&text));
	task_queue_drain(&o.world.queue);
	add(&o, slice_str(tail));
	buf_add_str(&text, tail);
	finish(&o);
	task_queue_drain(&o.world.queue);
	cr_assert(upload_done(o.upload, &result));
	cr_assert_eq(result.err, ERR_NONE);
	kept = result.structure.len > 0;
	upload_free(&o.upload);
	cr_assert(body_world_is(&o.world, buf_slice(&text)));
	owner_fini(&o);
	buf_fini(&text);
	return kept;
}

Test(upload, does_not_hold_a_long_unfinished_header_line)
{
	cr_expect(keeps_parser("X: ", "0123456789", 5000, "\r\n\r\n"));
	cr_expect_not(keeps_parser("X: ", "0123456789", 50000, "\r\n\r\n"));
}

/* The second Subject is collected, and then ignored. */
Test(upload, does_not_hold_a_long_folded_field)
{
	const char *head = "Subject: a\r\nSubject: b\r\n";

	cr_expect(keeps_parser(head, " 1234567\r\n", 5000, "\r\n"));
	cr_expect_not(keeps_parser(head, " 1234567\r\n", 50000, "\r\n"));
}

Test(upload, does_not_hold_many_parts)
{
	const char *head = "Content-Type: multipart/mixed; boundary=b\r\n\r\n";
	const char *part = "--b\r\nContent-Type: a/b\r\n\r\n";

	cr_expect(keeps_parser(head, part, 500, "--b--\r\n"));
	cr_expect_not(keeps_parser(head, part, 1300, "--b--\r\n"));
}

Test(upload, keeps_its_parser_through_a_long_body)
{
	cr_expect(keeps_parser("Content-Type: multipart/mixed; boundary=b\r\n"
			       "\r\n--b\r\n\r\n",
			       "0123456789", 50000, "\r\n--b--\r\n"));
}

/* Begins one and leaves it after so many tasks; true: it was at its end. */
static bool leaves_after(unsigned tasks, bool hold, bool end, size_t len)
{
	struct buf octets = body_octets(1, len);
	struct owner o;
	struct upload_result result;
	bool done;

	owner_init(&o);
	if (hold)
		set_hold(&o);
	add(&o, buf_slice(&octets));
	if (end)
		finish(&o);
	while (tasks-- > 0)
		task_queue_step(&o.world.queue);
	done = upload_done(o.upload, &result);
	upload_free(&o.upload);
	owner_fini(&o);
	buf_fini(&octets);
	return done;
}

Test(upload, may_be_left_at_any_moment)
{
	static const size_t lengths[] = { 1, BODY_CHUNK, 5 * BODY_CHUNK };

	for (size_t i = 0; i < 3; i++) {
		unsigned tasks = 0;

		leaves_after(0, false, false, lengths[i]);
		leaves_after(0, false, true, lengths[i]);
		leaves_after(0, true, false, lengths[i]);
		leaves_after(1, true, false, lengths[i]);
		while (!leaves_after(tasks, true, true, lengths[i]))
			cr_assert_lt(++tasks, 1000);
		cr_assert_gt(tasks, 0);
	}
}
