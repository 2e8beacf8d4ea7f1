/*
 * Clients that stay in IDLE while clerks change their mailboxes.
 *
 * An idler reads the flags once, and then sends nothing for as long as its
 * server lives. When the faults are over, the untagged responses must have made
 * its view equal to the mailbox. A later change would hide a lost notification,
 * so that is checked before the clerks work again, and once more afterwards.
 */
#include <stdlib.h>
#include <string.h>

#include "../fail.h"
#include "clerks.h"
#include "mail_features.h"

#define IDLERS (2 * STOCK_BOXES)
#define AGAIN_MS 500   /* between two connections */
#define LEARN_MS 15000 /* IDLE looks for a majority every 5 s */

/* What the responses have said of a message. */
struct known {
	uint32_t uid; /* 0: not said */
	bool has_flags;
	uint64_t flags;
};

struct idler {
	struct chat chat;
	unsigned box;
	bool is_idling;
	uint64_t again_us;
	unsigned count;
	struct known view[LISTING_MAX];
};

static struct {
	struct world *world;
	struct random *random;
	struct clerks *clerks;
	struct idler idlers[IDLERS];
} idle;

static struct idler *idler_of(struct chat *chat)
{
	return container_of(chat, struct idler, chat);
}

/* ---- an idler ---- */

static void take_response(struct chat *chat, const char *line)
{
	struct idler *idler = idler_of(chat);
	char *word;
	unsigned number = (unsigned)strtoul(line + 1, &word, 10);
	const char *uid = strstr(word, "UID ");
	struct known *known;

	if (strcmp(word, " EXISTS") == 0) {
		if (number < idler->count || number > LISTING_MAX)
			fail("idle: %u messages, and then %s", idler->count,
			     line);
		while (idler->count < number)
			idler->view[idler->count++] = (struct known){ 0 };
	}
	if (strcmp(word, " EXPUNGE") != 0 && !strstr(word, " FETCH ("))
		return;
	if (number == 0 || number > idler->count)
		fail("idle: %u messages, and then %s", idler->count, line);
	known = &idler->view[number - 1];
	if (strcmp(word, " EXPUNGE") == 0) {
		memmove(known, known + 1,
			(idler->count - number) * sizeof(*known));
		idler->count--;
		return;
	}
	if (uid)
		known->uid = (uint32_t)strtoul(uid + strlen("UID "), NULL, 10);
	known->has_flags = listing_flags(word, &known->flags);
}

static void idling(struct chat *chat, enum outcome outcome,
		   const char *text unused_arg)
{
	idler_of(chat)->is_idling = outcome == OUTCOME_DONE;
}

static void fetched(struct chat *chat, enum outcome outcome,
		    const char *text unused_arg)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, idling, "IDLE");
}

static void selected(struct chat *chat, enum outcome outcome,
		     const char *text unused_arg)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, fetched, "UID FETCH 1:* (UID FLAGS)");
}

static void opened(struct chat *chat, enum outcome outcome,
		   const char *text unused_arg)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, selected, "SELECT %s",
			 clerks_mailbox(idler_of(chat)->box));
}

static bool is_idling(const struct idler *idler)
{
	return idler->is_idling && chat_is_open(&idler->chat);
}

/* Idlers without a connection get a new one. */
static void step(struct world *world)
{
	for (unsigned i = 0; i < IDLERS; i++) {
		struct idler *idler = &idle.idlers[i];

		if (is_idling(idler) || idler->chat.replied ||
		    sim_now_us() < idler->again_us)
			continue;
		idler->again_us = sim_now_us() + (uint64_t)AGAIN_MS * SIM_MS;
		idler->is_idling = false;
		idler->count = 0;
		chat_open(&idler->chat, chat_any_node(world, idle.random),
			  clerks_owner(idle.clerks, idler->box), opened);
	}
}

/* ---- the rule ---- */

static bool is_current(const struct idler *idler, const struct listing *listing)
{
	if (!is_idling(idler) || idler->count != listing->count)
		return false;
	for (unsigned i = 0; i < idler->count; i++) {
		const struct known *known = &idler->view[i];
		const struct listed *listed = &listing->messages[i];

		if ((known->uid != 0 && known->uid != listed->uid) ||
		    (known->has_flags && known->flags != listed->flags))
			return false;
	}
	return true;
}

struct views {
	const struct listing *listings;
	const struct idler *behind;
};

static bool are_current(struct world *world unused_arg, void *arg)
{
	struct views *views = arg;

	for (unsigned i = 0; i < IDLERS; i++) {
		views->behind = &idle.idlers[i];
		if (!is_current(views->behind,
				&views->listings[views->behind->box]))
			return false;
	}
	return true;
}

static void check_views(const struct listing listings[STOCK_BOXES],
			struct buf *wrong)
{
	struct views views = { .listings = listings };

	if (world_await(idle.world, LEARN_MS, are_current, &views))
		return;
	buf_printf(wrong,
		   "an idler at n%u %s box %u: it knows of %u messages, and "
		   "%u are there",
		   views.behind->chat.node,
		   is_idling(views.behind) ? "has missed a change of"
					   : "cannot open",
		   views.behind->box, views.behind->count,
		   listings[views.behind->box].count);
}

/* ---- the feature ---- */

static void configure(struct world *world, struct random *random)
{
	idle.world = world;
	idle.random = random;
	for (unsigned i = 0; i < IDLERS; i++) {
		idle.idlers[i].chat.world = world;
		idle.idlers[i].chat.data = take_response;
		idle.idlers[i].box = i % STOCK_BOXES;
	}
}

static void prepare(struct world *world)
{
	idle.clerks = clerks_new(world, idle.random, "idle",
				 (struct stock_usage){ 0 });
}

static void begin(struct world *world unused_arg, uint32_t ms)
{
	clerks_begin(idle.clerks, ms);
}

static void stop(struct world *world unused_arg)
{
	clerks_stop(idle.clerks);
}

static bool is_done(struct world *world unused_arg)
{
	return clerks_are_done(idle.clerks);
}

static void heal(struct world *world unused_arg)
{
	clerks_judge(idle.clerks, check_views);
	clerks_heal(idle.clerks);
}

static void judge(struct world *world unused_arg)
{
	clerks_judge(idle.clerks, check_views);
}

const struct sim_feature feature_idle = {
	.name = "idle",
	.percent = 15,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.step = step,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
