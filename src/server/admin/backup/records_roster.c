/*
 * The records of domains, and of a user's aliases, ACL groups and domains to
 * administer (cluster/directory/accounts/roster.h).
 */
#include "cluster/directory/accounts/alias_link.h"
#include "server/admin/backup/records.h"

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

void records_of_alias_links(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct roster_entry entry;

	alias_link_walk(&walk, txn);
	while (roster_next(&walk, &entry)) {
		json_t *record = record_add(records, "alias_link", entry.name);

		field_set_text(record, "to", alias_link_target(entry.user));
		field_mark(record, "kept", entry.sources & ROSTER_BY_SYNC);
	}
	directory_walk_end(&walk);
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
	if ((step->source.is_own && !step->overwrite) ||
	    roster_sources(step->txn, ROSTER_ALIAS, entry.name, entry.user))
		return ERR_END;
	return plan_entry(step, &entry, to);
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
