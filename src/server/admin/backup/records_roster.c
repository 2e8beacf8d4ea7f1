/*
 * The records of domains, and of a user's aliases, ACL groups and domains to
 * administer (cluster/directory/accounts/roster.h).
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/admin/backup/records.h"

#define RECORD_LINKS_MAX 100 /* of one record */

/* ERR_END: the entry does not return, which is a loss of `subject`. */
static enum err plan_entry(struct record_step *step,
			   const struct roster_entry *entry,
			   struct slice subject)
{
	const struct directory_roster_rejoin rejoin = { *entry };
	enum undo_loss loss =
		undo_membership_check(step->txn, entry, step->source.since);

	if (loss)
		record_note_loss(step, subject, loss, entry->name);
	else if (!step->only_data)
		return RECORD_PROPOSE(step, ROSTER_REJOIN, roster_rejoin,
				      &rejoin);
	else if (entry->sources & ROSTER_BY_HAND) /* else the source knows */
		record_note_withheld(step, subject,
				     arena_printf(step->arena, "the %s %.*s",
						  roster_kind_name(entry->kind),
						  SLICE_FMT(entry->name)));
	return ERR_END;
}

/* ---- domains ---- */

void records_of_domains(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct slice name;

	directory_domain_walk(&walk, txn, SLICE_NONE);
	while (directory_domain_next(&walk, &name))
		(void)record_add(records, "domain", name);
	directory_walk_end(&walk);
}

enum err record_plan_domain(struct record_step *step)
{
	struct directory_domain_set set = { record_text(step, "name"), true };

	if (directory_domain_is_added(step->txn, set.name))
		return ERR_END;
	return RECORD_PROPOSE(step, DOMAIN_SET, domain_set, &set);
}

/* ---- aliases of aliases, and alias domains ---- */

static void add_alias_link(const struct roster_entry *entry, json_t *records)
{
	json_t *record = record_add(records, "alias_link", entry->name);

	field_set_text(record, "to", alias_link_target(entry->user));
	field_mark(record, "kept", entry->sources & ROSTER_BY_SYNC);
}

/* `open` has the record of each roster that takes further links. */
static void add_link(const struct roster_entry *entry, json_t *open,
		     json_t *records)
{
	struct alias_member member = alias_member_parse(entry->user);
	const char *name = (const char *)entry->name.data;
	json_t *record = json_object_getn(open, name, entry->name.len);
	struct buf stored = { 0 };

	if (!record || field_length(record, "links") == RECORD_LINKS_MAX) {
		record =
			record_add(records,
				   entry->kind == ROSTER_ALIAS ? "alias_members"
							       : "posters",
				   entry->name);
		field_set(record, "links", json_array());
		json_object_setn_nocheck(open, name, entry->name.len, record);
	}
	if (member.kind == ALIAS_MEMBER_FOLDER)
		member.id |= ALIAS_FOLDER_AWAITED;
	alias_member_add(member, &stored);
	field_append(json_object_get(record, "links"),
		     field_of_text(buf_slice(&stored)));
	buf_fini(&stored);
}

/* The marks of lists sort first, so a list is never restored as open. */
static void add_links(struct store_txn *txn, enum roster_kind kind,
		      json_t *records)
{
	json_t *open = json_object();
	struct directory_mailbox folder;
	struct directory_walk walk;
	struct roster_entry entry;

	alias_link_walk(&walk, txn, kind);
	while (roster_next(&walk, &entry)) {
		struct alias_member member = alias_member_parse(entry.user);

		if (member.kind == ALIAS_MEMBER_ALIAS)
			add_alias_link(&entry, records);
		else if (member.kind != ALIAS_MEMBER_FOLDER ||
			 (directory_mailbox_find_id(txn, member.id, &folder) &&
			  !names_is_personal(folder.name)))
			add_link(&entry, open, records);
	}
	directory_walk_end(&walk);
	json_decref(open);
}

void records_of_alias_links(struct store_txn *txn, json_t *records)
{
	add_links(txn, ROSTER_ALIAS, records);
	add_links(txn, ROSTER_POSTER, records);
}

/* A merge does not bring back a link that this cluster has removed. */
enum err record_plan_alias_link(struct record_step *step)
{
	struct slice to = record_text(step, "to");
	const char *member = arena_printf(step->arena, "%c%.*s",
					  ALIAS_LINK_MARK, SLICE_FMT(to));
	struct roster_entry entry = { ROSTER_ALIAS, record_text(step, "name"),
				      slice_str(member), ROSTER_BY_HAND };

	if (field_flag(step->record, "kept"))
		entry.sources |= ROSTER_BY_SYNC;
	undo_membership_follow(step->txn, &entry, step->source.since,
			       step->arena);
	/* A domain that was renamed back would lead to itself. */
	if ((step->source.is_own && !step->overwrite) ||
	    (entry.name.len > 0 && entry.name.data[0] == '@' &&
	     slice_eq(entry.name, alias_link_target(entry.user))) ||
	    roster_sources(step->txn, ROSTER_ALIAS, entry.name, entry.user))
		return ERR_END;
	return plan_entry(step, &entry, to);
}

/* ---- lists, and the other members of aliases ---- */

static bool has_lists(struct record_step *step)
{
	if (node_has(step->node, FEATURE_LISTS))
		return true;
	record_report(step, "lists, rights to send as a user, and members of "
			    "aliases that need every node to be upgraded");
	return false;
}

/* Only a full restore defers mail for a folder; see record_plan_aliases. */
static bool is_missing(const struct record_step *step,
		       const struct roster_entry *entry)
{
	return !roster_sources(step->txn, entry->kind, entry->name,
			       entry->user) &&
	       (step->overwrite ||
		alias_member_parse(entry->user).kind != ALIAS_MEMBER_FOLDER);
}

/*
 * One command adds all links of a record, but for the roster's first: by
 * ROSTER_EDIT, it would count as a namesake of the one in the snapshot.
 */
static enum err plan_links(struct record_step *step, enum roster_kind kind)
{
	struct roster_entry entry = { .kind = kind, .sources = ROSTER_BY_HAND };
	struct directory_roster_edit edit = { .kind = kind, .add = true };
	struct buf missing = { 0 };
	const json_t *link;
	enum err err;

	if ((step->source.is_own && !step->overwrite) || !has_lists(step))
		return ERR_END;
	FIELD_EACH (json_object_get(step->record, "links"), link) {
		entry.name = record_text(step, "name");
		entry.user = field_to_text(link, step->arena);
		undo_membership_follow(step->txn, &entry, step->source.since,
				       step->arena);
		if (is_missing(step, &entry))
			people_list_add(&missing, entry.user);
	}
	edit.name = entry.name;
	edit.users = arena_take(step->arena, &missing);
	if (edit.users.len == 0)
		return ERR_END;
	entry.user = slice_first(edit.users, slice_find(edit.users, 0));
	err = plan_entry(step, &entry, entry.name);
	if (err || !roster_exists(step->txn, kind, entry.name))
		return err;
	buf_clear(step->body);
	return RECORD_PROPOSE(step, ROSTER_EDIT, roster_edit, &edit);
}

enum err record_plan_alias_members(struct record_step *step)
{
	return plan_links(step, ROSTER_ALIAS);
}

enum err record_plan_posters(struct record_step *step)
{
	return plan_links(step, ROSTER_POSTER);
}

/* Ends the walk. A record gets no empty array. */
static void set_names(struct directory_walk *walk, bool of_members,
		      json_t *record, const char *key)
{
	struct roster_entry entry;

	while (roster_next(walk, &entry)) {
		if (!json_object_get(record, key))
			field_set(record, key, json_array());
		field_append(
			json_object_get(record, key),
			field_of_text(of_members ? entry.user : entry.name));
	}
	directory_walk_end(walk);
}

static struct alias_member folder_of(uint64_t id)
{
	return (struct alias_member){ .kind = ALIAS_MEMBER_FOLDER, .id = id };
}

void record_add_aliases(struct store_txn *txn, uint64_t mailbox, json_t *record)
{
	struct directory_walk walk;

	alias_link_walk_to(&walk, txn, ROSTER_ALIAS, folder_of(mailbox));
	set_names(&walk, false, record, "aliases");
}

/* As a list of people.h, in the arena. */
static struct slice folder_link(struct record_step *step, uint64_t id)
{
	struct buf link = { 0 };

	alias_member_add(folder_of(id), &link);
	buf_add_octet(&link, 0);
	return arena_take(step->arena, &link);
}

/* The link with the new id takes the place of the one that awaits it. */
enum err record_plan_aliases(struct record_step *step, uint64_t mailbox)
{
	struct slice link = folder_link(step, mailbox);
	struct directory_roster_edit awaited = {
		.kind = ROSTER_ALIAS,
		.users = folder_link(step, field_number(step->record, "id") |
						   ALIAS_FOLDER_AWAITED),
	};
	struct roster_entry entry = { .kind = ROSTER_ALIAS,
				      .user = slice_cut(&link, 0),
				      .sources = ROSTER_BY_HAND };
	const json_t *alias;

	FIELD_EACH (json_object_get(step->record, "aliases"), alias) {
		enum err err = ERR_END;

		entry.name = field_to_text(alias, step->arena);
		undo_membership_follow(step->txn, &entry, step->source.since,
				       step->arena);
		awaited.name = entry.name;
		if (!roster_sources(step->txn, entry.kind, entry.name,
				    entry.user) &&
		    has_lists(step))
			err = plan_entry(step, &entry,
					 record_text(step, "name"));
		if (err != ERR_END)
			return err;
		if (roster_sources(
			    step->txn, entry.kind, entry.name,
			    slice_first(awaited.users, awaited.users.len - 1)))
			return RECORD_PROPOSE(step, ROSTER_EDIT, roster_edit,
					      &awaited);
	}
	return ERR_END;
}

/* ---- a user's rights to send to lists and as others ---- */

static void add_send_rights(struct store_txn *txn, struct slice user,
			    json_t *records)
{
	json_t *record = record_add(records, "send_rights", user);
	size_t size = json_object_size(record);
	struct directory_walk walk;

	roster_walk_user(&walk, txn, ROSTER_POSTER, user);
	set_names(&walk, false, record, "lists");
	roster_walk_user(&walk, txn, ROSTER_SEND_AS, user);
	set_names(&walk, false, record, "sends_as");
	roster_walk_members(&walk, txn, ROSTER_SEND_AS, user);
	set_names(&walk, true, record, "senders");
	if (json_object_size(record) == size)
		json_array_remove(records, json_array_size(records) - 1);
}

/* Both users of a grant have it, and the one who returns later restores it. */
static enum err plan_rights(struct record_step *step, const char *key,
			    enum roster_kind kind, bool of_members)
{
	struct slice user = record_text(step, "name");
	const json_t *name;

	FIELD_EACH (json_object_get(step->record, key), name) {
		struct slice other = field_to_text(name, step->arena);
		struct roster_entry entry = { kind, of_members ? user : other,
					      of_members ? other : user,
					      ROSTER_BY_HAND };
		enum err err;

		undo_membership_follow(step->txn, &entry, step->source.since,
				       step->arena);
		if (roster_sources(step->txn, kind, entry.name, entry.user) ||
		    (kind == ROSTER_SEND_AS &&
		     restore_guard_awaits_members(step->txn) &&
		     roster_member_check(step->txn, &entry, true)))
			continue;
		err = plan_entry(step, &entry, entry.user);
		if (err != ERR_END)
			return err;
	}
	return ERR_END;
}

enum err record_plan_send_rights(struct record_step *step)
{
	enum err err;

	if (!has_lists(step))
		return ERR_END;
	err = plan_rights(step, "lists", ROSTER_POSTER, false);
	if (err == ERR_END)
		err = plan_rights(step, "sends_as", ROSTER_SEND_AS, false);
	return err == ERR_END
		       ? plan_rights(step, "senders", ROSTER_SEND_AS, true)
		       : err;
}

/* ---- memberships ---- */

static void add_rosters(struct store_txn *txn, enum roster_kind kind,
			struct slice user, json_t *records)
{
	json_t *by_hand = json_array();
	json_t *by_sync = json_array();
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, kind, user);
	while (roster_next(&walk, &entry)) {
		if (entry.sources & ROSTER_BY_HAND)
			field_append(by_hand, field_of_text(entry.name));
		if (entry.sources & ROSTER_BY_SYNC)
			field_append(by_sync, field_of_text(entry.name));
	}
	directory_walk_end(&walk);
	if (json_array_size(by_hand) + json_array_size(by_sync) > 0) {
		json_t *record = record_add(records, "memberships", user);

		field_set_text(record, "of", slice_str(roster_kind_name(kind)));
		json_object_set(record, "by_hand", by_hand);
		json_object_set(record, "by_sync", by_sync);
	}
	json_decref(by_hand);
	json_decref(by_sync);
}

void records_of_memberships(struct store_txn *txn, struct slice user,
			    json_t *records)
{
	add_rosters(txn, ROSTER_ALIAS, user, records);
	add_rosters(txn, ROSTER_GROUP, user, records);
	add_rosters(txn, ROSTER_DOMAIN, user, records);
	add_send_rights(txn, user, records);
}

static enum roster_kind kind_of(const json_t *record)
{
	const char *name = field_string(record, "of");

	if (strcmp(name, roster_kind_name(ROSTER_ALIAS)) == 0)
		return ROSTER_ALIAS;
	return strcmp(name, roster_kind_name(ROSTER_GROUP)) == 0
		       ? ROSTER_GROUP
		       : ROSTER_DOMAIN;
}

static enum err plan_rejoin(struct record_step *step, const char *key,
			    enum roster_source source)
{
	struct roster_entry entry = { .kind = kind_of(step->record),
				      .user = record_text(step, "name"),
				      .sources = (uint8_t)source };
	const json_t *name;

	FIELD_EACH (json_object_get(step->record, key), name) {
		enum err err;

		entry.name = field_to_text(name, step->arena);
		undo_membership_follow(step->txn, &entry, step->source.since,
				       step->arena);
		if (roster_sources(step->txn, entry.kind, entry.name,
				   entry.user) &
		    source)
			continue;
		err = plan_entry(step, &entry, entry.user);
		if (err != ERR_END)
			return err;
	}
	return ERR_END;
}

enum err record_plan_memberships(struct record_step *step)
{
	enum err err = plan_rejoin(step, "by_sync", ROSTER_BY_SYNC);

	return err == ERR_END ? plan_rejoin(step, "by_hand", ROSTER_BY_HAND)
			      : err;
}

/* ---- the last login ---- */

void record_of_login(struct store_txn *txn, const struct directory_user *user,
		     json_t *records)
{
	struct directory_history history;

	directory_history_get(txn, user->id, &history);
	if (history.login_s > 0)
		field_set_number(record_add(records, "login", user->name),
				 "time", history.login_s);
}

enum err record_plan_login(struct record_step *step)
{
	struct directory_logins_note note = {
		.at_s = field_number(step->record, "time"),
	};
	struct slice user = record_text(step, "name");

	if (step->done > 0)
		return ERR_END;
	/* A list of one name: the copy ends with a 0 byte. */
	note.users = slice_of(arena_dup(step->arena, user.data, user.len),
			      user.len + 1);
	return RECORD_PROPOSE(step, LOGINS_NOTE, logins_note, &note);
}
