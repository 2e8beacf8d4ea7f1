#include "loss.h"

#include <jansson.h>
#include <string.h>

#include "../clients/listing.h"
#include "../fail.h"
#include "base/mem.h"
#include "bucket.h"
#include "census.h"
#include "node/objects/objects.h"
#include "operator.h"

#define USER "lossy"
#define MESSAGES 6
#define FIRST LISTING_MAX /* no other feature has messages with these bytes */
#define NOTICE_MS 10000   /* until status shows a change */

struct loss {
	struct chat chat;
	struct random *random;
	struct listing listing;
	unsigned victim; /* a UID, as all messages are named here */
	struct bucket_object *object;
	bool is_harmed[MESSAGES + 1];
};

static void take_data(struct chat *chat, const char *line)
{
	listing_take(&container_of(chat, struct loss, chat)->listing, line);
}

static void open_box(struct loss *loss, unsigned node)
{
	chat_open(&loss->chat, node, USER, chat_ignore);
	chat_expect(&loss->chat, "LOGIN");
	chat_say(&loss->chat, chat_ignore, "SELECT Box");
	chat_expect(&loss->chat, "SELECT");
}

static void append(struct loss *loss, const char *mailbox, unsigned uid)
{
	struct buf text = { 0 };

	listing_message(FIRST + uid, &text);
	chat_say(&loss->chat, chat_ignore, "APPEND %s {%zu+}\r\n%s", mailbox,
		 text.len, buf_cstr(&text));
	chat_expect(&loss->chat, "APPEND");
	buf_fini(&text);
}

static bool find_place(struct world *world, unsigned uid,
		       struct mailgroup_place *place_r)
{
	struct buf text = { 0 };
	struct sha256 hash;

	listing_message(FIRST + uid, &text);
	sha256(buf_slice(&text), &hash);
	buf_fini(&text);
	return census_find(world, &hash, place_r);
}

static void harm(struct loss *loss)
{
	struct world *world = loss->chat.world;
	enum bucket_harm how = (enum bucket_harm)random_range(loss->random, 1,
							      BUCKET_HARMS - 1);
	struct mailgroup_place places[MESSAGES + 1];
	const struct mailgroup_place *hit = &places[loss->victim];

	for (unsigned uid = 1; uid <= MESSAGES; uid++)
		if (!find_place(world, uid, &places[uid]))
			fail("`objects flush` has left UID %u of " USER, uid);
	loss->object = bucket_find(object_name_of(&hit->object).text);
	bucket_harm(loss->object, how);
	loss->object->harm_at =
		hit->offset + random_range(loss->random, 0, hit->length - 1);
	for (unsigned uid = 1; uid <= MESSAGES; uid++) {
		const struct mailgroup_place *place = &places[uid];

		if (!object_id_eq(&place->object, &hit->object))
			continue;
		if (how == BUCKET_ALTERED)
			loss->is_harmed[uid] = place == hit;
		else
			loss->is_harmed[uid] = how != BUCKET_TRUNCATED ||
					       place->offset >= hit->offset;
	}
}

/* False: it was refused. listing_take checks the bytes. */
static bool fetch(struct loss *loss, unsigned first, unsigned last)
{
	struct chat *chat = &loss->chat;

	loss->listing.count = 0;
	chat_say(chat, chat_ignore, "UID FETCH %u:%u (UID BODY.PEEK[TEXT])",
		 first, last);
	if (!chat_await(chat) && chat->outcome == OUTCOME_UNKNOWN)
		fail("n%u does not answer a FETCH beside a lost object",
		     chat->node);
	if (chat->outcome != OUTCOME_DONE)
		return false;
	for (unsigned uid = first; uid <= last; uid++)
		if (!listing_find(&loss->listing, FIRST + uid))
			fail("n%u says OK to a FETCH, and leaves out UID %u",
			     chat->node, uid);
	return true;
}

static void read_all(struct loss *loss)
{
	struct world *world = loss->chat.world;

	for (unsigned node = 1; node <= world->count; node++) {
		if (node == world->witness)
			continue;
		open_box(loss, node);
		(void)fetch(loss, 1, MESSAGES);
		for (unsigned uid = 1; uid <= MESSAGES; uid++)
			if (!fetch(loss, uid, uid) && !loss->is_harmed[uid])
				fail("n%u refuses UID %u of " USER
				     ", whose record is intact",
				     node, uid);
	}
}

static bool is_text(const json_t *object, const char *key, const char *text)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value && strcmp(value, text) == 0;
}

static void expect_report(struct loss *loss)
{
	json_t *result = operator_verify(loss->chat.world);
	bool is_named[MESSAGES + 1] = { 0 };
	const json_t *row;
	size_t i;

	json_array_foreach(result, i, row)
	{
		json_int_t uid =
			json_integer_value(json_object_get(row, "uid"));

		if (is_text(row, "user", USER) &&
		    is_text(row, "folder", "Box") && uid <= MESSAGES)
			is_named[uid] = true;
	}
	for (unsigned uid = 1; uid <= MESSAGES; uid++)
		if (is_named[uid] != loss->is_harmed[uid])
			fail("`objects verify` is wrong about UID %u of " USER
			     ": %.600s",
			     uid, json_dumps(result, 0));
	json_decref(result);
}

static void expect_nothing_lost(struct world *world)
{
	json_t *messages = operator_verify(world);

	if (json_array_size(messages) > 0)
		fail("the store has all objects, and yet mail is lost: %.600s",
		     json_dumps(messages, 0));
	json_decref(messages);
}

static bool status_shows_loss(struct world *world, void *arg unused_arg)
{
	char *text = world_ask(world, 1, "status", "");
	bool shows = text && strstr(text, "objects_lost");

	mem_free(text);
	return shows;
}

void loss_try(struct world *world, struct random *random)
{
	struct loss *loss = mem_zalloc(1, sizeof(*loss));

	loss->chat = (struct chat){ .world = world, .data = take_data };
	loss->random = random;
	loss->victim = (unsigned)random_range(random, 1, MESSAGES);
	chat_add_user(world, USER, "u0", "");
	open_box(loss, chat_any_node(world, random));
	for (unsigned uid = 1; uid <= MESSAGES; uid++)
		append(loss, "Box", uid);
	operator_flush(world);
	expect_nothing_lost(world);
	harm(loss);
	read_all(loss);
	expect_report(loss);
	if (!world_await(world, NOTICE_MS, status_shows_loss, NULL))
		fail("an object is lost, and status does not show it");

	append(loss, "INBOX", loss->victim);
	loss->is_harmed[loss->victim] = false;
	read_all(loss);
	bucket_harm(loss->object, BUCKET_UNHARMED);
	memset(loss->is_harmed, 0, sizeof(loss->is_harmed));
	read_all(loss);
	expect_nothing_lost(world);
	chat_close(&loss->chat);
	mem_free(loss);
}
