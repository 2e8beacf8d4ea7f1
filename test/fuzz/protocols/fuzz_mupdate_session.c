/*
 * Any octets to an MUPDATE session.
 *
 * The first octet chooses the client, the second one is the seed. A patient one
 * must hear the same words in any split, with answers of any length. A rude one
 * has answers that come late or fail, names that change, and a server that
 * stops: whatever is said must be lines that a client can read, in bounds.
 */
#include <stddef.h>
#include <stdint.h>

#include "../../unit/mupdate/fake_master.h"
#include "base/panic.h"
#include "base/random.h"
#include "mupdate/command.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Octets of one record: strings of one command, and what is around them. */
#define SAID_MAX (2 * MUPDATE_COMMAND_MAX)

enum client {
	CLIENT_RUDE = 1 << 0,
	CLIENT_STRANGER = 1 << 1, /* has not logged in */
};

static const struct mupdate_config config = {
	.hostname = "mu.example.org",
	.software = "Murder",
	.version = "1",
	.login_timeout_ms = 60000,
	.idle_timeout_ms = 900000,
	.login_delay_ms = 3000,
	.plain_without_tls = true,
	.compress = true,
};

static const struct mupdate_transport transport = {
	.can_starttls = true,
	.external = { (const uint8_t *)"murder", 6 },
};

struct talk {
	struct fake_master master;
	struct fake_port port;
	struct mupdate_session *session;
	struct random_seeded random;
	uint64_t now_ms;
	unsigned starttls; /* handshakes so far */
	struct buf said;
};

static bool one_in(struct talk *talk, uint64_t n)
{
	return random_range(&talk->random.random, 1, n) == 1;
}

static void take_output(struct talk *talk)
{
	struct buf *out = mupdate_session_output(talk->session);

	buf_add_slice(&talk->said, buf_slice(out));
	buf_clear(out);
	mupdate_session_sent(talk->session, talk->now_ms);
}

static void shake_hands(struct talk *talk)
{
	static const struct mupdate_transport tls = {
		.tls = true,
		.can_starttls = true,
		.tls_exporter = { (const uint8_t *)"exported", 8 },
	};

	if (talk->starttls == talk->port.starttls)
		return;
	talk->starttls++;
	mupdate_session_tls_up(talk->session, talk->now_ms, &tls);
}

/* ---- a patient client ---- */

static void settle(struct talk *talk)
{
	take_output(talk);
	while (talk->port.asked) {
		/* Challenges of SCRAM are never the same. */
		if (talk->port.asked->kind == MUPDATE_ASK_KEYS)
			talk->port.fail = ERR_UNAVAILABLE;
		fake_port_answer(&talk->port, talk->session, talk->now_ms);
		take_output(talk);
	}
	shake_hands(talk);
	take_output(talk);
}

static void say(struct talk *talk, struct slice text)
{
	while (text.len && !mupdate_session_closing(talk->session)) {
		size_t taken =
			mupdate_session_feed(talk->session, talk->now_ms, text);

		text = slice_from(text, taken);
		settle(talk);
		if (taken)
			continue;
		/* A wrong password is answered later. */
		talk->now_ms += config.login_delay_ms;
		(void)mupdate_session_tick(talk->session, talk->now_ms);
		settle(talk);
		MUST(mupdate_session_wants_input(talk->session) ||
		     mupdate_session_closing(talk->session));
	}
}

/* `len` 0: random pieces. */
static void be_patient(struct talk *talk, struct slice text, size_t len)
{
	while (text.len) {
		size_t now =
			len ? len
			    : (size_t)random_range(&talk->random.random, 1, 50);

		say(talk, slice_first(text, now));
		text = slice_from(text, now);
	}
}

/* ---- a rude client ---- */

static void something_happens(struct talk *talk)
{
	if (one_in(talk, 8))
		(void)fake_master_write(&talk->master, MUPDATE_ACTIVATE,
					SLICE_LIT("user.x"), SLICE_LIT("be9!p"),
					SLICE_NONE);
	if (one_in(talk, 8))
		mupdate_session_changed(talk->session, talk->now_ms);
	if (one_in(talk, 100))
		talk->master.forgotten = talk->master.index;
	if (one_in(talk, 500))
		mupdate_session_shutdown(talk->session, "stop");
	if (one_in(talk, 50))
		talk->now_ms += 20000;
	(void)mupdate_session_tick(talk->session, talk->now_ms);
	if (one_in(talk, 2))
		shake_hands(talk);
	if (one_in(talk, 20))
		talk->port.fail =
			one_in(talk, 2) ? ERR_TIMEOUT : ERR_UNAVAILABLE;
	if (talk->port.asked && one_in(talk, 2))
		fake_port_answer(&talk->port, talk->session, talk->now_ms);
	if (one_in(talk, 3))
		take_output(talk);
}

static void be_rude(struct talk *talk, struct slice text)
{
	while (text.len && !mupdate_session_closing(talk->session)) {
		struct slice piece = slice_first(
			text,
			(size_t)random_range(&talk->random.random, 1, 50));
		size_t taken = mupdate_session_feed(talk->session, talk->now_ms,
						    piece);

		text = slice_from(text, taken);
		something_happens(talk);
	}
	settle(talk);
}

/* ---- what was said ---- */

/* Lines of "tag WORD" and strings, but for challenges and "+ go ahead". */
static void check_said(struct slice said)
{
	struct literal_frame frame = { 0 };
	struct arena arena = { 0 };

	while (said.len) {
		enum literal_feed event =
			literal_frame_feed(&frame, &said, SAID_MAX);
		struct mupdate_command line;

		MUST(event == LITERAL_FEED_DONE);
		mupdate_command_read(buf_slice(&frame.text), &arena, &line);
		if (line.word.len && !slice_eq(line.tag, SLICE_LIT("+")))
			MUST(!line.broken);
		literal_frame_clear(&frame);
		arena_fini(&arena);
	}
}

static void play(struct talk *talk, const uint8_t *data, struct slice text,
		 size_t len)
{
	*talk = (struct talk){ 0 };
	random_seeded_init(&talk->random, data[1]);
	fake_master_init(&talk->master);
	talk->master.chunk = len == 1 ? 1 : 3;
	fake_port_init(&talk->port, &talk->master);
	talk->session =
		mupdate_session_new(&config, &talk->port.port, &transport, 0);
	if (!(data[0] & CLIENT_STRANGER))
		say(talk, SLICE_LIT("in AUTHENTICATE \"EXTERNAL\" \"\"\r\n"));
	if (data[0] & CLIENT_RUDE)
		be_rude(talk, text);
	else
		be_patient(talk, text, len);
	MUST(!mupdate_session_busy(talk->session));
	mupdate_session_free(&talk->session);
	fake_master_fini(&talk->master);
	check_said(buf_slice(&talk->said));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data + 2, size - 2);
	struct talk whole;
	struct talk other;

	if (size < 3)
		return 0;
	play(&whole, data, text, text.len);
	for (size_t len = 0; len < 2 && !(data[0] & CLIENT_RUDE); len++) {
		play(&other, data, text, len);
		MUST(slice_eq(buf_slice(&whole.said), buf_slice(&other.said)));
		buf_fini(&other.said);
	}
	buf_fini(&whole.said);
	return 0;
}
