/*
 * Reads a user's calendars from the directory (calendar_user.h).
 */
#include "server/protocols/dav/schedule/calendar_user.h"

#include "cluster/directory/annotation/annotation.h"
#include "dav/xml_write.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/mail/mailbox/mail_find.h"

#define TIMEZONE "{urn:ietf:params:xml:ns:caldav}calendar-timezone"

struct outbox_owner calendar_user_ref(struct store_txn *txn,
				      const struct directory_user *user)
{
	struct outbox_owner ref = { .id = user->id, .name = user->name };
	struct directory_mailbox inbox;
	struct buf name = { 0 };

	names_add_inbox(user->name, &name);
	if (directory_mailbox_find(txn, buf_slice(&name), &inbox))
		ref.inbox = inbox.id;
	buf_fini(&name);
	return ref;
}

static bool find_user(struct store_txn *txn, const struct outbox_owner *ref,
		      struct arena *arena, struct directory_user *user_r)
{
	struct directory_mailbox inbox;
	struct buf name = { 0 };
	bool found;

	if (ref->name.len > 0 && directory_user_find(txn, ref->name, user_r) &&
	    (ref->id == 0 || user_r->id == ref->id))
		return true;
	found = directory_mailbox_find_id(txn, ref->inbox, &inbox) &&
		names_add_owner(inbox.name, &name) &&
		directory_user_find(txn, arena_slice(arena, buf_slice(&name)),
				    user_r) &&
		user_r->id == ref->id;
	buf_fini(&name);
	return found;
}

static struct slice mailbox_name(const struct calendar_user *user,
				 struct slice collection, struct arena *arena)
{
	struct buf name = { 0 };

	collection_add_mailbox(user->who.name, NAMES_CALENDAR, collection,
			       &name);
	return arena_take(arena, &name);
}

static struct slice property(struct store_txn *txn, uint64_t mailbox,
			     const char *name)
{
	struct slice value;

	if (mailbox == 0 || !annotation_find(txn, mailbox, ANNOTATION_SHARED,
					     slice_str(name), &value))
		return SLICE_NONE;
	return value;
}

/* Prefers the user's choice, then Default, then the first that can do. */
static void list_calendars(struct store_txn *txn, uint8_t kind,
			   struct arena *arena, struct calendar_user *user)
{
	struct slice home = mailbox_name(user, SLICE_NONE, arena);
	struct slice standard = mailbox_name(user, DAV_DEFAULT_NAME, arena);
	struct slice chosen = mailbox_name(
		user, property(txn, user->inbox.mailbox, DAV_DEFAULT_CALENDAR),
		arena);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf ids = { 0 };
	int best = 0;

	directory_mailbox_walk(&walk, txn, home, home);
	while (directory_mailbox_next(&walk, &mailbox)) {
		int rank = 1 + slice_eq(mailbox.name, standard) +
			   2 * slice_eq(mailbox.name, chosen);

		if (!directory_is_live(&mailbox))
			continue;
		pack_var(&ids, mailbox.id);
		if (rank > best &&
		    (dav_kinds_of(txn, mailbox.id) >> kind & 1)) {
			best = rank;
			user->preferred = mailbox.id;
		}
	}
	directory_walk_end(&walk);
	user->calendars = arena_take(arena, &ids);
	if (best == 0 && !directory_mailbox_find(txn, standard, &mailbox))
		user->missing = standard;
	else if (user->inbox.mailbox == 0)
		user->missing = home;
}

bool calendar_user_load(const struct settings *settings, struct store_txn *txn,
			uint8_t kind, struct arena *arena,
			struct calendar_user *user)
{
	struct directory_mailbox home;
	struct directory_user record;
	struct buf zone = { 0 };

	if (!find_user(txn, &user->who, arena, &record) ||
	    !collection_may_exist(txn, record.name))
		return false;
	record.name = arena_slice(arena, record.name);
	*user = (struct calendar_user){
		.who = calendar_user_ref(txn, &record),
		.group = record.group,
		.is_disabled = !account_is_able(txn, &record, ACCOUNT_RECEIVES),
		.is_room = schedule_user_type(txn, record.name).len > 0,
	};
	if (directory_mailbox_find(txn, mailbox_name(user, SLICE_NONE, arena),
				   &home))
		user->inbox = mail_delivery_target(settings, txn, &home);
	list_calendars(txn, kind, arena, user);
	if (user->is_room)
		xml_unescape(property(txn, user->preferred, TIMEZONE), &zone);
	user->timezone = arena_take(arena, &zone);
	return true;
}
