/*
 * A user keeps changing a Sieve script by ManageSieve, while MTAs deliver mail.
 *
 * An MTA repeats a message until it is acknowledged, and at times once more, as
 * if that reply had been lost. judges/filings.h has the rule.
 */
#include <string.h>

#include "../fail.h"
#include "../judges/filings.h"
#include "base/mem.h"
#include "mail_features.h"

#define USER "sieve0"
#define NEIGHBOUR "sieve1" /* owns the shared folder */
#define MTAS 3
#define ATTEMPTS 60 /* of all MTAs, in the storm */
#define CHANGES 15  /* likewise, of the script */
#define REPEAT_PERCENT 20
#define NO_SCRIPT UINT32_MAX

static const struct {
	const char *user;
	const char *mailbox;
	const char *in_script; /* the last arguments of fileinto */
} boxes[FILINGS_BOXES] = {
	[FILINGS_INBOX] = { USER, "INBOX", "\"INBOX\"" },
	[FILINGS_FOLDER] = { USER, "Box", "\"Box\"" },
	[FILINGS_CREATED] = { USER, "New", ":create \"New\"" },
	[FILINGS_SHARED] = { NEIGHBOUR, "Box",
			     "\"Other Users/" NEIGHBOUR "/Box\"" },
};

struct mta {
	struct delivery delivery;
	struct timer think;
	unsigned number; /* of the message */
	bool has_queued; /* it must be repeated */
};

static struct {
	struct world *world;
	struct random *random;
	struct filings filings;
	uint32_t storm_ms;
	unsigned attempts_left;
	unsigned changes_left;
	struct mta mtas[MTAS];

	struct chat editor;
	struct timer think;
	unsigned active; /* the script that was last activated, or NO_SCRIPT */
	unsigned name;   /* the script of this change, or NO_SCRIPT */
	unsigned boxes;  /* into which it files, as bits */
} sieve;

static unsigned draw(unsigned min, unsigned max)
{
	return (unsigned)random_range(sieve.random, min, max);
}

/* So that about `count` turns fill the storm. */
static void think(struct timer *timer, unsigned count)
{
	timer_set(io_loop_timers(sieve.world->client_loop), timer,
		  draw(0, 2 * sieve.storm_ms / count));
}

static void connect_as_user(struct chat *chat, chat_replied *opened)
{
	chat_open(chat, chat_any_node(sieve.world, sieve.random), USER, opened);
}

/* ---- the script ---- */

static void editor_rest(void)
{
	chat_close(&sieve.editor);
	think(&sieve.think, CHANGES);
}

static void changed(struct chat *chat unused_arg, enum outcome outcome,
		    const char *text unused_arg)
{
	filings_changed(&sieve.filings, outcome);
	if (outcome == OUTCOME_DONE)
		sieve.active = sieve.name;
	editor_rest();
}

static void begin_change(void)
{
	filings_change(&sieve.filings, sieve.boxes,
		       (uint64_t)1 << sieve.filings.version_count);
}

static void activate(struct chat *chat, enum outcome outcome,
		     const char *text unused_arg)
{
	if (outcome != OUTCOME_DONE) {
		editor_rest();
		return;
	}
	begin_change();
	chat_say(chat, changed, "SETACTIVE \"s%u\"", sieve.name);
}

static void put_script(chat_replied *replied)
{
	struct buf text = { 0 };

	sieve.boxes = draw(0, (1u << FILINGS_BOXES) - 1);
	buf_add_str(&text, "require [\"fileinto\", \"imap4flags\", "
			   "\"mailbox\"];\r\ndiscard;\r\n");
	for (unsigned box = 0; box < FILINGS_BOXES; box++)
		if (sieve.boxes >> box & 1)
			buf_printf(&text, "fileinto :flags \"$f%u\" %s;\r\n",
				   sieve.filings.version_count,
				   boxes[box].in_script);
	chat_say(&sieve.editor, replied, "PUTSCRIPT \"s%u\" {%zu+}\r\n%s",
		 sieve.name, text.len, buf_cstr(&text));
	buf_fini(&text);
}

/*
 * Deactivates the script, replaces its text, or activates a new one. Each new
 * one has a new name, which a late PUTSCRIPT cannot overwrite.
 */
static void edit(struct chat *chat, enum outcome outcome,
		 const char *text unused_arg)
{
	static unsigned names;
	unsigned choice = sieve.active == NO_SCRIPT ? 0 : draw(0, 4);

	if (outcome != OUTCOME_DONE) {
		editor_rest();
	} else if (choice == 4) {
		sieve.name = NO_SCRIPT;
		filings_change(&sieve.filings, 1u << FILINGS_INBOX, 0);
		chat_say(chat, changed, "SETACTIVE \"\"");
	} else if (choice >= 2) {
		sieve.name = sieve.active;
		put_script(changed);
		begin_change();
	} else {
		sieve.name = names++;
		put_script(activate);
	}
}

static void editor_wakes(struct timer *timer unused_arg)
{
	if (sieve.changes_left == 0)
		return;
	sieve.changes_left--;
	connect_as_user(&sieve.editor, edit);
}

/* ---- the MTAs ---- */

static struct mta *mta_of(struct chat *chat)
{
	return container_of(chat, struct mta, delivery.chat);
}

static void attempted(struct chat *chat, enum outcome outcome, const char *text)
{
	struct mta *mta = mta_of(chat);

	if (text[0] == '5')
		fail("sieve: message %u bounces: %s", mta->number, text);
	if (outcome == OUTCOME_DONE)
		filings_acknowledge(&sieve.filings, mta->number);
	mta->has_queued = outcome != OUTCOME_DONE;
	chat_close(chat);
	think(&mta->think, ATTEMPTS / MTAS);
}

static void mta_opened(struct chat *chat, enum outcome outcome,
		       const char *text)
{
	struct mta *mta = mta_of(chat);

	if (outcome == OUTCOME_DONE)
		listing_deliver(&mta->delivery, mta->number, attempted);
	else
		attempted(chat, outcome, text);
}

static void attempt(struct mta *mta)
{
	unsigned count = sieve.filings.count;

	if (!mta->has_queued)
		mta->number = count > 0 && draw(1, 100) <= REPEAT_PERCENT
				      ? draw(0, count - 1)
				      : filings_add(&sieve.filings);
	connect_as_user(&mta->delivery.chat, mta_opened);
}

static void mta_wakes(struct timer *timer)
{
	if (sieve.attempts_left == 0)
		return;
	sieve.attempts_left--;
	attempt(container_of(timer, struct mta, think));
}

/* ---- the feature ---- */

static void configure(struct world *world, struct random *random)
{
	static const char address[] = "*:4190";

	sieve.world = world;
	sieve.random = random;
	for (unsigned i = 1; i <= world->count; i++) {
		struct settings_listen *listen =
			&world->nodes[i].settings.managesieve;

		listen->addresses[listen->count++] =
			mem_dup(address, strlen(address));
	}
	sieve.editor.world = world;
	sieve.editor.protocol = CHAT_SIEVE;
	timer_init(&sieve.think, editor_wakes);
	for (unsigned i = 0; i < MTAS; i++) {
		sieve.mtas[i].delivery.chat.world = world;
		sieve.mtas[i].delivery.chat.protocol = CHAT_LMTP;
		timer_init(&sieve.mtas[i].think, mta_wakes);
	}
}

static void prepare(struct world *world)
{
	chat_add_user(world, USER, NEIGHBOUR, "");
	chat_add_user(world, NEIGHBOUR, USER, "");
	sieve.active = NO_SCRIPT;
	filings_change(&sieve.filings, 1u << FILINGS_INBOX, 0);
	filings_changed(&sieve.filings, OUTCOME_DONE);
}

static void begin(struct world *world unused_arg, uint32_t ms)
{
	sieve.storm_ms = ms;
	sieve.attempts_left = ATTEMPTS;
	sieve.changes_left = CHANGES;
	editor_wakes(NULL);
	for (unsigned i = 0; i < MTAS; i++)
		think(&sieve.mtas[i].think, ATTEMPTS / MTAS);
}

static void stop(struct world *world unused_arg)
{
	sieve.attempts_left = 0;
	sieve.changes_left = 0;
}

static bool is_done(struct world *world unused_arg)
{
	for (unsigned i = 0; i < MTAS; i++)
		if (sieve.mtas[i].delivery.chat.replied)
			return false;
	return !sieve.editor.replied;
}

/* Each MTA empties its queue under a new script, and sends one more message. */
static void heal(struct world *world unused_arg)
{
	connect_as_user(&sieve.editor, edit);
	chat_expect(&sieve.editor, "a change of the script");
	for (unsigned i = 0; i < 2 * MTAS; i++) {
		attempt(&sieve.mtas[i % MTAS]);
		chat_expect(&sieve.mtas[i % MTAS].delivery.chat, "a delivery");
	}
}

static void judge(struct world *world)
{
	struct listing *listings = mem_zalloc(FILINGS_BOXES, sizeof(*listings));

	for (unsigned box = 0; box < FILINGS_BOXES; box++)
		listing_read(world, chat_any_node(world, sieve.random),
			     boxes[box].user, boxes[box].mailbox,
			     &listings[box]);
	filings_judge(&sieve.filings, listings);
	mem_free(listings);
}

const struct sim_feature feature_sieve = {
	.name = "sieve",
	.percent = 15,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
