/*
 * Clerks whose users are full most of the time (docs/quotas.md).
 *
 * The stock checks that no user is above a limit, that only a user who can be
 * full is refused, and that nothing refused is stored. At the end, the usage
 * that each node reports is the sum of the user's messages.
 */
#include <inttypes.h>
#include <string.h>

#include "../fail.h"
#include "base/mem.h"
#include "clerks.h"
#include "mail_features.h"

#define KIB 1024
#define LIMIT_MIN 3 /* messages, and KiB */
#define LIMIT_MAX 12

static struct {
	struct world *world;
	struct random *random;
	struct clerks *clerks;
	struct stock_usage limits;
	char response[CHAT_LINE_MAX]; /* the last QUOTA */
} quota;

static void configure(struct world *world, struct random *random)
{
	quota.world = world;
	quota.random = random;
	quota.limits.bytes = KIB * random_range(random, LIMIT_MIN, LIMIT_MAX);
	quota.limits.messages = random_range(random, LIMIT_MIN, LIMIT_MAX);
}

static void prepare(struct world *world)
{
	quota.clerks = clerks_new(world, quota.random, "quota", quota.limits);
}

static void begin(struct world *world unused_arg, uint32_t ms)
{
	clerks_begin(quota.clerks, ms);
}

static void stop(struct world *world unused_arg)
{
	clerks_stop(quota.clerks);
}

static bool is_done(struct world *world unused_arg)
{
	return clerks_are_done(quota.clerks);
}

static void heal(struct world *world unused_arg)
{
	clerks_heal(quota.clerks);
}

static void take_quota(struct chat *chat unused_arg, const char *line)
{
	if (strstr(line, "* QUOTA "))
		memcpy(quota.response, line, strlen(line) + 1);
}

/* IMAP reports whole KiB. */
static void check_imap(unsigned node, const char *user,
		       struct stock_usage stored, struct buf *wrong)
{
	struct chat chat = { .world = quota.world, .data = take_quota };
	struct buf right = { 0 };

	quota.response[0] = '\0';
	chat_open(&chat, node, user, chat_ignore);
	chat_expect(&chat, "LOGIN");
	chat_say(&chat, chat_ignore, "GETQUOTAROOT INBOX");
	chat_expect(&chat, "GETQUOTAROOT");
	chat_close(&chat);
	buf_printf(&right,
		   "(STORAGE %" PRIu64 " %" PRIu64 " MESSAGE %" PRIu64
		   " %" PRIu64 ")",
		   (stored.bytes + KIB - 1) / KIB, quota.limits.bytes / KIB,
		   stored.messages, quota.limits.messages);
	if (!strstr(quota.response, buf_cstr(&right)))
		buf_printf(wrong, "the usage of %s is %s, and n%u says %s; ",
			   user, buf_cstr(&right), node, quota.response);
	buf_fini(&right);
}

static void check_admin(const char *user, struct stock_usage stored,
			struct buf *wrong)
{
	struct buf text = { 0 };
	char *answer;

	buf_printf(&text, "\"name\":\"%s\"", user);
	answer = world_ask(quota.world, 1, "quota.list", buf_cstr(&text));
	buf_clear(&text);
	buf_printf(&text, "\"bytes\":%" PRIu64 ",\"messages\":%" PRIu64 ",",
		   stored.bytes, stored.messages);
	if (!answer || !strstr(answer, buf_cstr(&text)))
		buf_printf(wrong, "the usage of %s is %s and n1 lists %s; ",
			   user, buf_cstr(&text), answer ? answer : "nothing");
	mem_free(answer);
	buf_fini(&text);
}

static void check_usage(const struct listing listings[STOCK_BOXES],
			struct buf *wrong)
{
	for (unsigned inbox = 0; inbox < STOCK_BOXES; inbox += 2) {
		const char *user = clerks_owner(quota.clerks, inbox);
		struct stock_usage stored = { 0 };

		for (unsigned box = inbox; box < inbox + 2; box++) {
			stored.messages += listings[box].count;
			for (unsigned i = 0; i < listings[box].count; i++)
				stored.bytes += listings[box].messages[i].size;
		}
		if (stored.bytes > quota.limits.bytes ||
		    stored.messages > quota.limits.messages)
			buf_printf(wrong, "%s is above the quota; ", user);
		check_admin(user, stored, wrong);
		for (unsigned node = 1; node <= quota.world->count; node++)
			if (node != quota.world->witness)
				check_imap(node, user, stored, wrong);
	}
}

static void judge(struct world *world unused_arg)
{
	clerks_judge(quota.clerks, check_usage);
}

const struct sim_feature feature_quota = {
	.name = "quota",
	.percent = 15,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
