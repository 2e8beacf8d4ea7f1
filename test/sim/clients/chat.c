#include "chat.h"

#include <stdio.h>
#include <string.h>

#include "../fail.h"
#include "../mover.h"
#include "base/text/base64.h"
#include "base/mem.h"
#include "base/panic.h"

#define PATIENCE_MS 5000 /* for one reply */
#define AWAIT_MS 60000   /* for a chain of commands */
#define PASSWORD "secret"
#define TAG "t "

static struct timers *timers_of(const struct chat *chat)
{
	return io_loop_timers(chat->world->client_loop);
}

static bool begins(const char *line, const char *prefix)
{
	return strncmp(line, prefix, strlen(prefix)) == 0;
}

void chat_close(struct chat *chat)
{
	timer_stop(timers_of(chat), &chat->patience);
	talk_end(&chat->talk);
	chat->replied = NULL;
}

bool chat_is_open(const struct chat *chat)
{
	return talk_is_open(&chat->talk) && chat->server && !chat->server->dead;
}

/* ---- replies ---- */

static void reply(struct chat *chat, enum outcome outcome, const char *text)
{
	chat_replied *replied = chat->replied;

	timer_stop(timers_of(chat), &chat->patience);
	chat->replied = NULL;
	chat->outcome = outcome;
	if (replied)
		replied(chat, outcome, text);
}

static void closed(struct talk *talk)
{
	reply(container_of(talk, struct chat, talk), OUTCOME_UNKNOWN,
	      "the connection is closed");
}

static void patience_over(struct timer *timer)
{
	struct chat *chat = container_of(timer, struct chat, patience);

	talk_end(&chat->talk);
	reply(chat, OUTCOME_UNKNOWN, "no reply");
}

/* The text of the reply in this line; NULL: it ends no command. */
static const char *reply_in(const struct chat *chat, const char *line)
{
	if (chat->protocol == CHAT_LMTP)
		return strlen(line) > 3 && line[3] == '-' ? NULL : line;
	if (chat->protocol == CHAT_SIEVE)
		return begins(line, "OK") || begins(line, "NO") ? line : NULL;
	/* The greeting, and the start of IDLE. */
	if (!chat->server || begins(line, "+ "))
		return line + 2;
	return begins(line, TAG) ? line + strlen(TAG) : NULL;
}

static bool is_refusal(const char *text)
{
	return begins(text, "NO") || begins(text, "BYE") || text[0] == '4' ||
	       text[0] == '5';
}

static void take_line(struct talk *talk, struct slice in)
{
	struct chat *chat = container_of(talk, struct chat, talk);
	char line[CHAT_LINE_MAX];
	const char *text;

	(void)snprintf(line, sizeof(line), "%.*s", SLICE_FMT(in));
	if (is_tracing())
		trace("n%u to %s: %.100s", chat->node, chat->user, line);
	if (strstr(line, "OK [READ-"))
		chat->is_stale = strstr(line, "OK [READ-ONLY]") != NULL;
	text = reply_in(chat, line);
	if (text && begins(text, "BAD"))
		fail("n%u takes a command for bad: %s", chat->node, text);
	if (text)
		reply(chat, is_refusal(text) ? OUTCOME_NOT_DONE : OUTCOME_DONE,
		      text);
	else if (chat->data)
		chat->data(chat, line);
}

/* ---- commands ---- */

static void expect_reply(struct chat *chat, chat_replied *replied)
{
	MUST(!chat->replied);
	chat->replied = replied;
	timer_set(timers_of(chat), &chat->patience, PATIENCE_MS);
}

void chat_say(struct chat *chat, chat_replied *replied, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (is_tracing())
		trace("%s to n%u: %.100s", chat->user, chat->node,
		      buf_cstr(&text));
	expect_reply(chat, replied);
	talk_say(&chat->talk, "%s%s\r\n",
		 chat->protocol == CHAT_IMAP ? TAG : "", buf_cstr(&text));
	buf_fini(&text);
}

static void logged_in(struct chat *chat, enum outcome outcome, const char *text)
{
	if (outcome != OUTCOME_DONE)
		chat_close(chat);
	chat->opened(chat, outcome, text);
}

static void authenticate(struct chat *chat)
{
	struct buf plain = { 0 };
	struct buf encoded = { 0 };

	buf_printf(&plain, "%c%s%c" PASSWORD, '\0', chat->user, '\0');
	base64_encode(buf_slice(&plain), &encoded);
	chat_say(chat, logged_in, "AUTHENTICATE \"PLAIN\" \"%s\"",
		 buf_cstr(&encoded));
	buf_fini(&encoded);
	buf_fini(&plain);
}

static void greeted(struct chat *chat, enum outcome outcome, const char *text)
{
	chat->server = chat->world->nodes[chat->node].process;
	if (outcome != OUTCOME_DONE)
		logged_in(chat, outcome, text);
	else if (chat->protocol == CHAT_IMAP)
		chat_say(chat, logged_in, "LOGIN %s " PASSWORD, chat->user);
	else if (chat->protocol == CHAT_SIEVE)
		authenticate(chat);
	else
		chat_say(chat, logged_in, "LHLO sim");
}

unsigned chat_any_node(const struct world *world, struct random *random)
{
	unsigned node;

	do
		node = (unsigned)random_range(random, 1, world->count);
	while (node == world->witness);
	return node;
}

void chat_open(struct chat *chat, unsigned node, const char *user,
	       chat_replied *opened)
{
	static const struct talk_ops ops = { take_line, closed };
	static const unsigned ports[] = {
		[CHAT_IMAP] = 143,
		[CHAT_SIEVE] = CHAT_SIEVE_PORT,
		[CHAT_LMTP] = 24,
	};
	char place[CHAT_NAME_MAX];

	chat_close(chat);
	timer_init(&chat->patience, patience_over);
	(void)snprintf(chat->user, sizeof(chat->user), "%s", user);
	(void)snprintf(place, sizeof(place), "n%u:%u", node,
		       ports[chat->protocol]);
	chat->node = node;
	chat->server = NULL;
	chat->opened = opened;
	expect_reply(chat, greeted);
	talk_begin(&chat->talk, chat->world->client_loop, place, &ops);
}

/* ---- waiting ---- */

void chat_ignore(struct chat *chat unused_arg, enum outcome outcome unused_arg,
		 const char *text unused_arg)
{
}

static bool is_quiet(struct world *world unused_arg, void *arg)
{
	return !((const struct chat *)arg)->replied;
}

bool chat_await(struct chat *chat)
{
	return world_await(chat->world, AWAIT_MS, is_quiet, chat) &&
	       chat->outcome == OUTCOME_DONE;
}

void chat_expect(struct chat *chat, const char *what)
{
	if (!chat_await(chat))
		fail("all is well, and yet n%u fails for %s at: %s", chat->node,
		     chat->user, what);
}

void chat_add_user(struct world *world, const char *user, const char *guest,
		   const char *more)
{
	struct chat chat = { .world = world };
	struct buf args = { 0 };
	char *answer;

	buf_printf(&args, "\"name\":\"%s\",\"password\":\"" PASSWORD "\"%s",
		   user, more);
	answer = world_ask(world, 1, "user.add", buf_cstr(&args));
	if (!answer || !strstr(answer, "\"ok\":true"))
		fail("cannot add user %s: %s", user, answer ? answer : "");
	mem_free(answer);
	buf_fini(&args);
	chat_open(&chat, 1, user, chat_ignore);
	chat_expect(&chat, "LOGIN");
	chat_say(&chat, chat_ignore, "CREATE Box");
	chat_expect(&chat, "CREATE");
	chat_say(&chat, chat_ignore, "SETACL Box %s lrswipkxte", guest);
	chat_expect(&chat, "SETACL");
	chat_close(&chat);
	mover_add_user(user);
}
