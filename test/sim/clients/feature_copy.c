/*
 * COPY and MOVE of several messages, within a mail group and between two.
 *
 * COPYUID names each message. A copy has that UID, and the flags and the body
 * of its original. A command that is refused changes nothing, and one without a
 * reply takes effect for all of its messages or for none.
 */
#include "clerks.h"
#include "mail_features.h"

static struct random *stream;
static struct clerks *clerks;

static void configure(struct world *world unused_arg, struct random *random)
{
	stream = random;
}

static void prepare(struct world *world)
{
	clerks = clerks_new(world, stream, "copy", (struct stock_usage){ 0 });
}

static void begin(struct world *world unused_arg, uint32_t ms)
{
	clerks_begin(clerks, ms);
}

static void stop(struct world *world unused_arg)
{
	clerks_stop(clerks);
}

static bool is_done(struct world *world unused_arg)
{
	return clerks_are_done(clerks);
}

static void heal(struct world *world unused_arg)
{
	clerks_heal(clerks);
}

static void judge(struct world *world unused_arg)
{
	clerks_judge(clerks, NULL);
}

const struct sim_feature feature_copy = {
	.name = "copy",
	.percent = 15,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
