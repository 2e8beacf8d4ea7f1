/*
 * The events of accounts (user_events.h).
 */
#include "cluster/directory/accounts/user_events.h"

static struct event_table table_of(const struct directory_apply *a)
{
	return (struct event_table){ a->txn, DIRECTORY_TABLE_EVENT, a->scratch,
				     a->command->proposed_at_ms };
}

void user_event(struct directory_apply *a, enum event_type type,
		const struct directory_user *user)
{
	const struct event_table table = table_of(a);
	struct queued_event event = {
		.type = type,
		.root = user->id,
		.user = arena_slice(a->arena, user->name),
	};

	event_publish(&table, &event);
}

void user_event_renamed(struct directory_apply *a, uint64_t id,
			struct slice from, struct slice to)
{
	const struct event_table table = table_of(a);
	struct queued_event event = {
		.type = EVENT_USER_RENAMED,
		.root = id,
		.user = to,
		.old_name = from,
	};

	event_publish(&table, &event);
}

void directory_events_fields(struct codec *codec,
			     struct directory_events *command)
{
	events_command_fields(codec, &command->events);
}

enum err directory_apply_events(struct directory_apply *a,
				struct directory_events *command)
{
	const struct event_table table = table_of(a);
	struct uidset none = { 0 };
	enum err err = events_command_apply(&table, &command->events, &none);

	uidset_fini(&none);
	return err;
}
