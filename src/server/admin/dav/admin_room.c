/*
 * `murderctl calendar type`: whether a user is a person, a room or a resource.
 */
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "node/core/node_read.h"
#include "server/admin/dav/admin_dav.h"
#include "server/protocols/dav/schedule/schedule.h"

static const struct {
	const char *word;
	const char *stored;
} types[] = { { "person", "" },
	      { "room", "ROOM" },
	      { "resource", "RESOURCE" } };

static void show_type(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;
	const struct dav_ask_collection *home = (const void *)dav->ask;
	const char *word = types[0].word;
	struct store_txn *txn;
	struct slice type;

	if (admin_dav_failed(call, dav->ask))
		return;
	if (node_read_begin(call->node, 0, &txn)) {
		type = schedule_user_type(txn, home->collection.place.owner);
		for (size_t i = 0; i < ARRAY_LEN(types); i++)
			if (slice_eq(type, slice_str(types[i].stored)))
				word = types[i].word;
		if (node_read_end(&txn)) {
			admin_ok(call, json_pack("{s:s}", "type", word));
			return;
		}
	}
	admin_fail(call, ERR_UNAVAILABLE, "cannot read the directory");
}

static void read_type(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;

	if (dav->ask && admin_dav_failed(call, dav->ask))
		return;
	admin_dav_ask(call, DAV_ASK_COLLECTION,
		      sizeof(struct dav_ask_collection));
	admin_dav_run(call, show_type);
}

static void set_type(struct admin_call *call, struct slice stored)
{
	struct dav_ask_properties *ask =
		admin_dav_ask(call, DAV_ASK_SET_PROPERTIES, sizeof(*ask));
	struct dav_property *type =
		ARENA_NEW(ask->ask.arena, struct dav_property);

	*type = (struct dav_property){ SLICE_LIT(SCHEDULE_USER_TYPE), stored,
				       stored.len == 0 };
	ask->properties = type;
	ask->count = 1;
	admin_dav_run(call, read_type);
}

void admin_calendar_type(struct admin_call *call)
{
	struct slice word = admin_text_or_none(call, "type");
	size_t at = 0;

	while (at < ARRAY_LEN(types) &&
	       !slice_eq_nocase(word, slice_str(types[at].word)))
		at++;
	if (!admin_dav_begin(call, sizeof(struct admin_dav),
			     word.data ? "change" : "read", false))
		return;
	if (!word.data)
		read_type(call);
	else if (at == ARRAY_LEN(types))
		admin_fail(call, ERR_INVALID,
			   "the type must be person, room or resource, not "
			   "\"%.*s\"",
			   SLICE_FMT(word));
	else
		set_type(call, slice_str(types[at].stored));
}
