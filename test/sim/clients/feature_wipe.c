/*
 * Wipes among faults: each cuts all logs of a node, replaces its WAL files,
 * and rewrites its segments and tables.
 *
 * The rules of the other clients show that no mail is lost. This one destroys
 * messages of its own. In the end each node wipes, unless it has a quarantine,
 * and none of its files then has their text.
 */
#include <ftw.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "../fail.h"
#include "base/fault.h"
#include "base/mem.h"
#include "chat.h"
#include "mail_features.h"

#define USER "wiped"
#define SECRET "QZJXKVWQZJXKVW"
#define EXPUNGE_ARGS \
	"\"user\":\"" USER "\",\"query\":\"ALL\",\"no-keep\":\"yes\""

#define MESSAGES 3
#define PAUSE_MS_MAX 1000 /* between two commands */
#define WIPE_TRIES 20
#define AGAIN_MS 1000
#define OPEN_FOLDERS_MAX 8

static struct {
	struct world *world;
	struct random *random;
	struct talk talk;
	struct sim_event next;
	struct buf found; /* paths of files with the text */
} wipes;

/* ---- the text ---- */

static int look_at_file(const char *path, const struct stat *st, int type,
			struct FTW *place unused_arg)
{
	FILE *file = type == FTW_F && S_ISREG(st->st_mode) ? fopen(path, "rb")
							   : NULL;
	uint8_t *bytes;
	size_t len;

	if (!file)
		return 0;
	bytes = mem_alloc((size_t)st->st_size + 1);
	len = fread(bytes, 1, (size_t)st->st_size, file);
	if (memmem(bytes, len, SECRET, strlen(SECRET)))
		buf_printf(&wipes.found, " %s", path);
	mem_free(bytes);
	(void)fclose(file);
	return 0;
}

static bool has_text(const struct world_node *node)
{
	buf_clear(&wipes.found);
	if (nftw(node->settings.data, look_at_file, OPEN_FOLDERS_MAX, FTW_PHYS))
		fail("wipe: cannot read the files of n%u", node->number);
	return wipes.found.len > 0;
}

/* Random bytes, so that the body is not compressed. */
static void deliver(struct world *world)
{
	struct chat lmtp = { .world = world, .protocol = CHAT_LMTP };
	char noise[CHAT_LINE_MAX / 2] = { 0 };

	for (size_t i = 0; i < sizeof(noise) - 1; i++)
		noise[i] = (char)random_range(wipes.random, '0', UINT8_MAX);
	chat_open(&lmtp, chat_any_node(world, wipes.random), USER, chat_ignore);
	chat_expect(&lmtp, "LHLO");
	chat_say(&lmtp, chat_ignore, "MAIL FROM:<>");
	chat_expect(&lmtp, "MAIL");
	chat_say(&lmtp, chat_ignore, "RCPT TO:<" USER ">");
	chat_expect(&lmtp, "RCPT");
	chat_say(&lmtp, chat_ignore, "DATA");
	chat_expect(&lmtp, "DATA");
	chat_say(&lmtp, chat_ignore, "Subject: " SECRET "\r\n\r\n%s\r\n.",
		 noise);
	chat_expect(&lmtp, "a message");
	chat_close(&lmtp);
}

static void configure(struct world *world, struct random *random)
{
	wipes.world = world;
	wipes.random = random;
}

static void prepare(struct world *world)
{
	bool is_stored = false;

	chat_add_user(world, USER, USER, "");
	for (unsigned i = 0; i < MESSAGES; i++)
		deliver(world);
	for (unsigned i = 1; i <= world->count; i++)
		is_stored |= has_text(&world->nodes[i]);
	if (!is_stored)
		fail("wipe: no file has the text that was delivered");
}

/* ---- the storm ---- */

static void command(struct sim_event *event);

static void go_on(struct talk *talk unused_arg)
{
	sim_set_in(NULL, &wipes.next,
		   random_range(wipes.random, 1, PAUSE_MS_MAX) * SIM_MS,
		   command);
}

/* A wipe goes on without its caller, so several nodes wipe at once. */
static void answered(struct talk *talk, struct slice line)
{
	trace("wipe: %.*s", SLICE_FMT(line));
	talk_end(talk);
	go_on(talk);
}

static void command(struct sim_event *event unused_arg)
{
	static const struct talk_ops ops = { answered, go_on };
	struct world *world = wipes.world;
	const struct world_node *node =
		&world->nodes[random_range(wipes.random, 1, world->count)];
	bool requests = random_range(wipes.random, 0, 2) == 0;

	if (!node->is_up) {
		go_on(NULL);
		return;
	}
	talk_begin(&wipes.talk, world->client_loop, node->settings.admin_socket,
		   &ops);
	talk_say(&wipes.talk, "{\"v\":1,\"cmd\":\"%s\",\"args\":{%s}}\n",
		 requests ? "message.expunge" : "sweep",
		 requests ? EXPUNGE_ARGS : "");
}

static void begin(struct world *world unused_arg, uint32_t ms unused_arg)
{
	go_on(NULL);
}

static void stop(struct world *world unused_arg)
{
	sim_cancel(&wipes.next);
	if (talk_is_open(&wipes.talk))
		talk_end(&wipes.talk);
}

/* ---- afterwards ---- */

/* Repeats the command until it is complete. False: a quarantine prevents it. */
static bool insist(struct world *world, unsigned node, const char *cmd,
		   const char *args)
{
	for (unsigned tries = 1;; tries++) {
		char *text = world_ask(world, node, cmd, args);
		json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
		const json_t *result = json_object_get(answer, "result");
		bool is_complete =
			result && !json_object_get(result, "shortfall");
		bool has_quarantine = text && strstr(text, "quarantine/");

		trace("wipe: n%u: %s: %s", node, cmd, text ? text : "");
		if (!is_complete && !has_quarantine && tries == WIPE_TRIES)
			fail("all is well, and yet %s fails on n%u: %.400s",
			     cmd, node, text ? text : "no answer");
		if (text && strstr(text, "murderctl verify")) /* its remedy */
			mem_free(world_ask(world, node, "verify", ""));
		json_decref(answer);
		mem_free(text);
		if (is_complete || has_quarantine)
			return is_complete;
		world_pass(world, AGAIN_MS);
	}
}

static void heal(struct world *world)
{
	if (features_start_old())
		return; /* it may not have reached the level of wipes */
	(void)insist(world, chat_any_node(world, wipes.random),
		     "message.expunge", EXPUNGE_ARGS);
	for (unsigned i = 1; i <= world->count; i++) {
		if (!insist(world, i, "sweep", ""))
			continue;
		PROBE("sim: a node has wiped");
		if (has_text(&world->nodes[i]))
			fail("n%u has wiped, and destroyed text is in%s", i,
			     buf_cstr(&wipes.found));
	}
}

/* Due nodes also wipe by themselves during the storm. */
static void tune_storm(uint64_t seed unused_arg, struct buf *knobs)
{
	buf_add_str(knobs, ",wipe_ms=3000");
}

static void tune(uint64_t seed unused_arg, struct buf *knobs)
{
	buf_add_str(knobs, ",wipe_holds_wait_ms=2000");
}

const struct sim_feature feature_wipe = {
	.name = "wipe",
	.percent = 15,
	.tune = tune,
	.tune_storm = tune_storm,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.stop = stop,
	.heal = heal,
};
