/*
 * Conversations that are waited for, while everything else goes on: folders and
 * rights at the beginning, and the reading at the end.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client_impl.h"
#include "../fail.h"

#define ARGS_MAX 256
#define AGAIN_MS 200
#define FOUND_MS 30000

struct visitor {
	struct sim_client client;
	struct world *world;
	bool over; /* the answer has come */
	bool ok;

	/* Of one who reads: then `over` and `ok` are said of all mailboxes. */
	struct reading *readings; /* by box */
	unsigned box;             /* where he is */
};

static void answered(struct sim_client *client, bool ok, const char *text)
{
	struct visitor *visitor = container_of(client, struct visitor, client);

	visitor->over = true;
	visitor->ok = ok;
	if (!ok)
		trace("visitor: u%u on n%u: command %u: %s", client->user,
		      client->node, client->tag, text);
}

static bool is_over(struct world *world unused_arg, void *arg)
{
	const struct visitor *visitor = arg;

	return visitor->over || !talk_is_open(&visitor->client.talk);
}

/* True: the answer was OK. */
static bool hear(struct visitor *visitor, uint64_t ms)
{
	bool over = world_await(visitor->world, ms, is_over, visitor);

	return over && visitor->over && visitor->ok;
}

static bool say(struct visitor *visitor, uint64_t ms, const char *command)
{
	visitor->over = false;
	imap_say(&visitor->client, answered, "%s", command);
	return hear(visitor, ms);
}

static void begin(struct visitor *visitor, struct world *world, unsigned user,
		  unsigned node, client_answered *then)
{
	*visitor = (struct visitor){
		.world = world,
		.client.loop = world->client_loop,
		.client.user = user,
		.client.node = node,
	};
	imap_begin(&visitor->client, then);
}

/* ---- the beginning ---- */

static void make_user(struct world *world, unsigned user)
{
	char args[ARGS_MAX];
	char rights[ARGS_MAX];
	struct visitor visitor;

	(void)snprintf(args, sizeof(args),
		       "\"name\":\"u%u\",\"password\":\"secret\"", user);
	mem_free(world_ask(world, 1, "user.add", args));
	(void)snprintf(rights, sizeof(rights), "SETACL Box u%u lrswipkxte",
		       (user + CLIENT_USERS - 1) % CLIENT_USERS);
	begin(&visitor, world, user, 1, answered);
	if (!hear(&visitor, FOUND_MS) ||
	    !say(&visitor, FOUND_MS, "CREATE Box") ||
	    !say(&visitor, FOUND_MS, rights))
		fail("user u%u cannot be made", user);
	talk_end(&visitor.client.talk);
}

void crowd_found(struct world *world)
{
	for (unsigned user = 0; user < CLIENT_USERS; user++)
		make_user(world, user);
}

/* ---- the end ---- */

static unsigned user_of(unsigned box)
{
	return box < CLIENT_BOXES ? box / 2
				  : (box - CLIENT_BOXES) / 2 % CLIENT_USERS;
}

/* Not a name that nobody has ever tried to give a mailbox. */
static bool is_to_read(const struct sim_client *client, unsigned box)
{
	const struct ledger_box *known = &client->ledger->boxes[box];

	return user_of(box) == client->user &&
	       (known->state != BOX_ABSENT || known->stirred_us > 0);
}

static void select_from(struct visitor *visitor, unsigned box);

static void fetched(struct sim_client *client, bool ok, const char *text)
{
	struct visitor *visitor = container_of(client, struct visitor, client);

	if (!ok) {
		answered(client, false, text);
		return;
	}
	reading_end(&visitor->readings[visitor->box]);
	select_from(visitor, visitor->box + 1);
}

/* A mailbox that is not there, and need not be, is empty. */
static void selected(struct sim_client *client, bool ok, const char *text)
{
	struct visitor *visitor = container_of(client, struct visitor, client);
	struct reading *reading = &visitor->readings[visitor->box];
	enum box_state state = client->ledger->boxes[visitor->box].state;

	if (strstr(text, "[NONEXISTENT]") && state != BOX_PRESENT) {
		select_from(visitor, visitor->box + 1);
		return;
	}
	if (!ok || client->is_stale) {
		answered(client, false, text);
		return;
	}
	if (state == BOX_ABSENT)
		fail("%s: box %u was deleted, and is there", reading->where,
		     visitor->box);
	imap_selected(client);
	imap_read(client, reading, true, fetched);
}

static void select_from(struct visitor *visitor, unsigned box)
{
	struct sim_client *client = &visitor->client;
	char name[CLIENT_TEXT_MAX];
	struct reading *reading;

	while (box < LEDGER_BOXES && !is_to_read(client, box))
		box++;
	if (box == LEDGER_BOXES) {
		answered(client, true, "");
		return;
	}
	visitor->box = box;
	reading = &visitor->readings[box];
	memset(reading->seen, 0, sizeof(reading->seen));
	reading->last_uid = 0;
	reading->digest = 0;
	reading->began_us = sim_now_us();
	client->looked_us = sim_now_us();
	client->selected = reading->box;
	client_box_name(client, reading->box, name);
	imap_say(client, selected, "SELECT %s", name);
}

static void logged_in(struct sim_client *client, bool ok, const char *text)
{
	if (ok)
		select_from(container_of(client, struct visitor, client), 0);
	else
		answered(client, false, text);
}

/* All users read their mailboxes, at the same time. False: not now. */
static bool read_users(struct world *world, unsigned node,
		       struct reading *readings, uint64_t ms)
{
	struct visitor visitors[CLIENT_USERS];
	bool ok = true;

	for (unsigned user = 0; user < CLIENT_USERS; user++) {
		begin(&visitors[user], world, user, node, logged_in);
		visitors[user].readings = readings;
		visitors[user].client.ledger = readings->ledger;
	}
	for (unsigned user = 0; user < CLIENT_USERS; user++) {
		ok &= hear(&visitors[user], ms * LEDGER_BOXES / CLIENT_USERS);
		talk_end(&visitors[user].client.talk);
	}
	return ok;
}

uint64_t read_all(struct world *world, struct ledger *ledger, unsigned node,
		  uint64_t ms, struct buf *wrong)
{
	struct reading *readings = mem_zalloc(LEDGER_BOXES, sizeof(*readings));
	uint64_t end_us = sim_now_us() + ms * SIM_MS;
	uint64_t digest = 0;
	char where[ARGS_MAX];

	(void)snprintf(where, sizeof(where), "at the end on n%u", node);
	for (unsigned box = 0; box < LEDGER_BOXES; box++) {
		readings[box].ledger = ledger;
		readings[box].box = (uint8_t)box;
		readings[box].where = where;
	}
	while (!read_users(world, node, readings, ms)) {
		if (sim_now_us() > end_us)
			fail("n%u does not let its users read", node);
		sim_pass(AGAIN_MS * SIM_MS);
	}
	ledger_settle(ledger, readings, LEDGER_BOXES, wrong);
	for (unsigned box = 0; box < LEDGER_BOXES; box++)
		digest = digest * 31 + readings[box].digest;
	mem_free(readings);
	return digest;
}
