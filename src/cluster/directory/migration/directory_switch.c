/*
 * MIGRATION_SWITCH: staged mailboxes get their names, all in one entry.
 */
#include "base/feature/feature.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

struct switching {
	struct directory_apply *apply;
	struct directory_migration migration;
	struct directory_staged *staged;
	struct directory_place place;
	uint64_t first;   /* the first mailbox that got its name */
	bool was_foreign; /* a MUPDATE backend had some of the names */
	struct directory_migration_result result;
};

static bool is_folder(const struct switching *s)
{
	return s->migration.kind == DIRECTORY_MIGRATION_FOLDER;
}

/* ---- looking ---- */

static bool stays_foreign(const struct switching *s,
			  const struct directory_mailbox *mailbox)
{
	struct directory_staged staged;

	return mailbox->group == 0 &&
	       !(directory_staged_find(s->apply->txn, s->migration.id,
				       mailbox->name, &staged) &&
		 staged.id != 0);
}

/* Counts the foreign mailboxes that nothing replaces. True: the top is one. */
static bool count_foreign(struct switching *s)
{
	struct store_txn *txn = s->apply->txn;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf prefix = { 0 };
	bool top = directory_mailbox_find(txn, s->migration.top, &mailbox) &&
		   stays_foreign(s, &mailbox);

	s->result.foreign = top;
	buf_add_slice(&prefix, s->migration.top);
	buf_add_octet(&prefix, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&prefix), SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		s->result.foreign += stays_foreign(s, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&prefix);
	return top;
}

static enum err look_at_shared(struct switching *s)
{
	struct directory_mailbox first;

	(void)count_foreign(s);
	if (s->result.foreign > 0 ||
	    (directory_tree_first(s->apply->txn, s->migration.top, &first) &&
	     first.group != 0))
		return ERR_CANNOT;
	s->place.fresh = true;
	s->place.group = s->migration.group;
	return ERR_NONE;
}

/* An administrator may have given the user another home meanwhile. */
static enum err look_at_user(struct switching *s)
{
	struct directory_backend backend;
	enum directory_home home = directory_user_home(
		s->apply->txn, s->place.user.name, &backend);

	if (home == DIRECTORY_HOME_LOCAL ||
	    (home == DIRECTORY_HOME_ASSIGNED && s->migration.from.len > 0 &&
	     !slice_eq(backend.name, s->migration.from)))
		return ERR_CANNOT;
	return count_foreign(s) ? ERR_CANNOT : ERR_NONE;
}

static enum err look_at_place(struct switching *s)
{
	const struct directory_migration *migration = &s->migration;
	struct directory_mailbox folder;
	enum err err;

	if (!is_folder(s) && !names_is_personal(migration->top))
		return look_at_shared(s);
	if (is_folder(s) &&
	    (!directory_mailbox_find(s->apply->txn, migration->top, &folder) ||
	     directory_is_stale(&folder, migration->folder)))
		return ERR_GONE;
	err = directory_place_find(s->apply, migration->top, &s->place);
	if (err != ERR_NONE)
		return err;
	if (s->place.group != migration->group ||
	    s->place.root != migration->root)
		return ERR_CANNOT;
	return is_folder(s) ? ERR_NONE : look_at_user(s);
}

static bool needs_subscription(const struct switching *s,
			       const struct directory_staged *staged)
{
	return s->place.personal && staged->subscribed &&
	       !directory_is_subscribed(s->apply->txn, s->place.user.id,
					staged->name);
}

static enum err look_at_names(struct switching *s)
{
	struct directory_apply *a = s->apply;
	uint64_t subscriptions = s->place.user.subscriptions;
	uint64_t mailboxes = s->place.user.mailboxes;
	struct directory_mailbox old;

	for (uint32_t i = 0; i < s->migration.staged; i++) {
		const struct directory_staged *staged = &s->staged[i];

		subscriptions += needs_subscription(s, staged);
		if (staged->id == 0)
			continue;
		s->result.mailboxes++;
		if (!directory_mailbox_find(a->txn, staged->name, &old) ||
		    old.group == 0)
			mailboxes++;
		else if (directory_is_being_restored(a, old.id))
			return ERR_INUSE;
	}
	/* Each may need a new value and hide one; an INBOX may be made. */
	if (mailboxes >= DIRECTORY_TREE_MAX ||
	    subscriptions > DIRECTORY_SUBSCRIPTIONS_MAX ||
	    !directory_uidvalidity_left(a, 2 * s->result.mailboxes + 1))
		return ERR_LIMIT;
	return ERR_NONE;
}

/* ---- writing ---- */

/* Mail that reaches the old mailbox before it is sealed moves into the new. */
static void replace_local(struct switching *s,
			  const struct directory_mailbox *old,
			  struct directory_mailbox *mailbox)
{
	struct directory_intent restore = {
		.kind = DIRECTORY_INTENT_RESTORE,
		.group = mailbox->group,
		.root = mailbox->root,
		.name = mailbox->name,
		.id_count = 2,
	};
	struct buf ids = { 0 };

	directory_mailbox_remove(s->apply, old);
	directory_uses_clear(&s->place.user, old->id);
	annotations_move(s->apply, old->id, mailbox->id);
	directory_rosters_follow_folder(s->apply, old->id, mailbox->id);
	if (is_folder(s))
		undo_rights_copy(s->apply, old->id, mailbox->id);
	undo_rights_drop(s->apply, old->id);
	mailbox->special_use |= old->special_use;
	if (is_folder(s))
		mailbox->acl = old->acl;
	pack_var(&ids, old->id);
	pack_var(&ids, mailbox->id);
	restore.ids = buf_slice(&ids);
	(void)directory_new_intent(s->apply, &restore);
	buf_fini(&ids);
}

/* A use that another mailbox has already stays with that one. */
static void take_uses(struct switching *s, struct directory_mailbox *mailbox)
{
	struct directory_user *user = &s->place.user;

	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		if (!s->place.personal || user->special_use[i] != 0)
			mailbox->special_use &= (uint8_t) ~(1u << i);
	directory_uses_set(user, mailbox->special_use, mailbox->id);
}

static struct slice owner_acl(struct switching *s)
{
	const struct acl_entry owner = { .identifier = s->place.user.name,
					 .rights = RIGHTS_ALL };
	struct buf list = { 0 };
	struct slice acl;

	if (s->place.personal)
		acl_add_entry(&owner, &list);
	acl = arena_slice(s->apply->arena, buf_slice(&list));
	buf_fini(&list);
	return acl;
}

static void name_mailbox(struct switching *s,
			 const struct directory_staged *staged)
{
	struct directory_apply *a = s->apply;
	struct directory_mailbox mailbox = {
		.name = staged->name,
		.id = staged->id,
		.state = DIRECTORY_ACTIVE,
		.group = s->place.group,
		.root = s->place.root,
		.acl = staged->acl.len > 0 ? staged->acl : owner_acl(s),
		.special_use = staged->special_use,
		.uidvalidity = staged->uidvalidity,
		.created_index = a->at->index,
		.changed_index = a->at->index,
	};
	struct directory_mailbox old;
	bool found = directory_take_mailbox(a, staged->name, &old);

	if (!staged->reuse)
		directory_uidvalidity_arrive(a, &mailbox);
	if (shared_seen_is_on(a->txn, mailbox.id))
		(void)shared_seen_schedule(a, mailbox.id);
	if (found && old.group != 0)
		replace_local(s, &old, &mailbox);
	else
		s->place.user.mailboxes++;
	s->was_foreign |= found && old.group == 0;
	if (s->first == 0)
		s->first = mailbox.id;
	take_uses(s, &mailbox);
	if (mailbox.uidvalidity == staged->uidvalidity ||
	    level_has(a->counters.feature_level, FEATURE_ADOPTS_RENEWED))
		directory_uidvalidity_adopt(a, &mailbox);
	if (mailbox.uidvalidity != staged->uidvalidity)
		s->result.renewed++;
	directory_mailbox_insert(a, &mailbox); /* overwrites a foreign row */
	uidls_follow(a, &mailbox, staged->uidvalidity);
}

static void subscribe(struct switching *s, struct slice name)
{
	struct directory_user *user = &s->place.user;

	xref_subscribe(s->apply->txn, user->id, name);
	user->subscriptions++;
	directory_event(s->apply, DIRECTORY_EVENT_SUBSCRIPTION, user->id, name);
}

static void make_user_local(struct switching *s)
{
	struct directory_apply *a = s->apply;
	struct directory_account account;
	struct directory_mailbox inbox;

	if (!directory_mailbox_find(a->txn, s->migration.top, &inbox)) {
		(void)directory_mailbox_make(a, &s->place, s->migration.top,
					     owner_acl(s));
		s->place.user.mailboxes++;
	}
	directory_account_get(a->txn, s->place.user.name, &account);
	account.backend = SLICE_NONE;
	directory_account_row_put(a->txn, a->scratch, &account);
}

static void switch_write(struct switching *s)
{
	struct directory_apply *a = s->apply;

	if (s->result.mailboxes > 0)
		directory_place_begin(a, &s->place, s->migration.root);
	for (uint32_t i = 0; s->place.personal && i < s->migration.staged; i++)
		if (s->staged[i].id != 0)
			default_folders_yield(a, &s->place.user,
					      s->staged[i].special_use);
	for (uint32_t i = 0; i < s->migration.staged; i++) {
		if (s->staged[i].id != 0)
			name_mailbox(s, &s->staged[i]);
		if (needs_subscription(s, &s->staged[i]))
			subscribe(s, s->staged[i].name);
	}
	if (s->place.personal && !is_folder(s))
		make_user_local(s);
	if (s->place.personal)
		directory_user_put(a->txn, a->scratch, &s->place.user);
	if (s->was_foreign)
		directory_tree_mark_migrated(a, s->migration.top, true);
	if (!is_folder(s))
		old_copy_switch(a, &s->migration, s->first);
	directory_migration_end(a, &s->migration, false);
	directory_migration_answer(a, &s->migration, &s->result);
}

void directory_migration_switch_fields(
	struct codec *codec, struct directory_migration_switch *command)
{
	any_name_field(shown_as(codec, "name"), &command->top);
	codec_var64(shown_as(codec, "token"), &command->token);
	codec_var64(shown_as(codec, "hold"), &command->hold);
}

enum err
directory_apply_migration_switch(struct directory_apply *a,
				 struct directory_migration_switch *command)
{
	struct switching s = { .apply = a };
	enum err err = directory_migration_take(a, command->top, command->token,
						&s.migration);

	if (err)
		return err;
	if (!is_folder(&s) &&
	    !directory_migration_holds(a, &s.migration, command->hold))
		return ERR_EXPIRED;
	err = look_at_place(&s);
	if (!err) {
		s.staged = directory_migration_take_staged(a, &s.migration);
		err = look_at_names(&s);
	}
	if (!err)
		switch_write(&s);
	return err;
}
