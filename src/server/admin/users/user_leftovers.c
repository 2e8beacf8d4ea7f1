/*
 * The search of user_leftovers.h.
 */
#include "server/admin/users/user_leftovers.h"

#include "base/pack.h"
#include "base/slice_set.h"
#include "base/text/printable.h"
#include "cluster/access/collections.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/calendar_link.h"
#include "cluster/directory/mailboxes/collection.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/users/roster_member.h"
#include "server/mail/sieve/away.h"
#include "server/mail/sieve/script_cache.h"
#include "server/mail/sieve/sieve_service.h"
#include "sieve/outline.h"

static const char *const keys[LEFTOVER_KINDS] = {
#define X(kind, word, key) key,
	LEFTOVER_LIST(X)
#undef X
};

struct search {
	struct leftovers *found;
	const struct admin_call *call;
	struct store_txn *txn;
	struct script_owner owner;
	unsigned kinds;
	unsigned commands;
	struct buf text; /* of the next finding */
	struct buf body; /* of the next command */
};

static bool wants(const struct search *s, enum leftover kind)
{
	return (s->kinds >> kind & 1) != 0;
}

/* Ends the finding in `s->text`. */
static void note(struct search *s, enum leftover kind)
{
	struct buf shown = { 0 };

	s->found->total++;
	printable_add(buf_slice(&s->text), &shown);
	if (++s->found->counts[kind] <= LEFTOVERS_LISTED_MAX)
		field_append(json_object_get(s->found->report, keys[kind]),
			     buf_slice(&shown));
	buf_fini(&shown);
	buf_clear(&s->text);
}

/* Ends the command in `s->body`. What has no command is found again. */
static void revoke_by(struct search *s, uint16_t kind, enum err encoded)
{
	if (!encoded && s->commands++ < LEFTOVERS_COMMANDS_MAX) {
		pack_u16(&s->found->commands, kind);
		pack_bytes(&s->found->commands, buf_slice(&s->body));
	}
	buf_clear(&s->body);
}

static void revoke_by_annotation(struct search *s, uint64_t mailbox,
				 const struct annotation_change *change)
{
	struct directory_annotate command = { .mailbox = mailbox,
					      .user = s->owner.name,
					      .user_id = s->owner.id };
	struct buf changes = { 0 };
	enum err err = annotation_change_add(change, &changes);

	command.changes = buf_slice(&changes);
	revoke_by(s, DIRECTORY_ANNOTATE,
		  err ? err : directory_annotate_encode(&command, &s->body));
	buf_fini(&changes);
}

static void add_grantee(struct search *s, struct slice name)
{
	if (slice_has(name, '@') && !admin_is_within(s->call, name))
		buf_add_str(&s->text, "(outside the domain)");
	else
		buf_add_slice(&s->text, name);
}

/* ---- rules ---- */

/* Appends where it sends to, and the scripts that it includes. */
static void read_script(struct search *s, const struct script *stored,
			struct buf *addresses, struct buf *includes)
{
	struct script_cache *cache = sieve_service_of(s->call->node)->cache;
	struct sieve_script *script = NULL;
	struct buf mailboxes = { 0 };
	struct sieve_error error;

	if (script_cache_get(cache, stored, &script, &error)) {
		people_list_add(
			addresses,
			SLICE_LIT("(unknown: a script does not compile)"));
		return;
	}
	if (sieve_outline_recipients(script, addresses))
		people_list_add(addresses, SLICE_LIT("(any address)"));
	sieve_outline(script, &mailboxes, includes);
	buf_fini(&mailboxes);
	sieve_script_unref(&script);
}

static void find_addresses(struct search *s, struct slice active,
			   struct buf *addresses)
{
	struct slice_set read = { 0 };
	struct buf names = { 0 };
	struct script stored;

	people_list_add(&names, active);
	for (size_t at = 0; at < names.len;) {
		struct slice rest = slice_from(buf_slice(&names), at);
		struct slice name = slice_cut(&rest, 0);

		at += name.len + 1;
		if (script_find(s->txn, s->owner.id, name, &stored) &&
		    slice_set_add(&read, stored.name))
			read_script(s, &stored, addresses, &names);
	}
	slice_set_fini(&read);
	buf_fini(&names);
}

static void find_forwards(struct search *s)
{
	const struct directory_script_activate none = { .owner = s->owner };
	struct slice_set listed = { 0 };
	struct buf addresses = { 0 };
	struct script active;

	if (!script_find_active(s->txn, s->owner.id, &active))
		return;
	field_set(s->found->report, "script", active.name);
	find_addresses(s, active.name, &addresses);
	for (struct slice rest = buf_slice(&addresses); rest.len > 0;) {
		struct slice address = slice_cut(&rest, 0);

		if (!slice_set_add(&listed, address))
			continue;
		buf_add_slice(&s->text, address);
		note(s, LEFTOVER_FORWARDS);
	}
	if (addresses.len > 0)
		revoke_by(s, DIRECTORY_SCRIPT_ACTIVATE,
			  directory_script_activate_encode(&none, &s->body));
	slice_set_fini(&listed);
	buf_fini(&addresses);
}

static void find_vacation(struct search *s)
{
	struct annotation_change change = {
		.is_private = true, .name = SLICE_LIT(AWAY_ANNOTATION)
	};
	struct away away = away_of(s->txn, s->owner.id);
	struct buf value = { 0 };

	if (!away.enabled)
		return;
	buf_add_slice(&s->text,
		      away.subject.len > 0 ? away.subject : SLICE_LIT("on"));
	note(s, LEFTOVER_VACATION);
	away.enabled = false;
	away_encode(&away, &value);
	change.value = buf_slice(&value);
	revoke_by_annotation(s, ANNOTATION_SERVER, &change);
	buf_fini(&value);
}

/* ---- folders, calendars and address books ---- */

static void add_folder(struct search *s, struct slice name)
{
	enum names_collection kind = names_collection_of(name);
	struct slice below = slice_from(name, names_root(name).len);

	if (kind != NAMES_MAIL) {
		buf_add_str(&s->text, kind == NAMES_CALENDAR ? "calendar "
							     : "address book ");
		collection_add_name(name, &s->text);
	} else if (below.len == 0) {
		buf_add_str(&s->text, "INBOX");
	}
	for (size_t i = 1; kind == NAMES_MAIL && i < below.len; i++) {
		uint8_t byte = below.data[i];

		buf_add_octet(&s->text, byte == '.'   ? '/'
					: byte == '^' ? '.'
						      : byte);
	}
}

static bool means_owner(const struct search *s, struct slice identifier)
{
	struct directory_user user;

	return slice_eq(identifier, SLICE_LIT("owner")) ||
	       (user_names_resolve(s->call->node->settings, s->txn, identifier,
				   &user) &&
		user.id == s->owner.id);
}

/* Negative entries protect the user, so they stay. */
static void find_grants(struct search *s,
			const struct directory_mailbox *mailbox)
{
	bool is_home_set = mailbox->name.data[mailbox->name.len - 1] == '/';
	enum leftover kind = is_home_set ? LEFTOVER_DELEGATES : LEFTOVER_SHARES;
	struct directory_set_acl command = { .id = mailbox->id,
					     .change = ACL_REPLACE };
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	while (wants(s, kind) && acl_next(&acl, &entry)) {
		if (entry.negative || means_owner(s, entry.identifier))
			continue;
		if (!is_home_set) {
			add_folder(s, mailbox->name);
			buf_add_str(&s->text, " with ");
		}
		add_grantee(s, entry.identifier);
		note(s, kind);
		command.entry.identifier = entry.identifier;
		revoke_by(s, DIRECTORY_SET_ACL,
			  directory_set_acl_encode(&command, &s->body));
	}
}

static void find_in_mailbox(struct search *s,
			    const struct directory_mailbox *mailbox)
{
	const struct annotation_change unlink = {
		.removes = true, .name = SLICE_LIT(CALENDAR_LINK)
	};

	if (mailbox->group == 0)
		return;
	find_grants(s, mailbox);
	if (!wants(s, LEFTOVER_LINKS) ||
	    names_collection_of(mailbox->name) != NAMES_CALENDAR ||
	    !calendar_has_link(s->txn, mailbox->id))
		return;
	add_folder(s, mailbox->name);
	note(s, LEFTOVER_LINKS);
	revoke_by_annotation(s, mailbox->id, &unlink);
}

static void find_in_tree(struct search *s)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };

	names_add_inbox(s->owner.name, &name);
	if (directory_mailbox_find(s->txn, buf_slice(&name), &mailbox))
		find_in_mailbox(s, &mailbox);
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, s->txn, buf_slice(&name), SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		find_in_mailbox(s, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&name);
}

/* ---- the account ---- */

static void find_send_as(struct search *s)
{
	struct directory_roster_edit command = { .kind = ROSTER_SEND_AS,
						 .name = s->owner.name };
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf users = { 0 };

	roster_walk_members(&walk, s->txn, ROSTER_SEND_AS, s->owner.name);
	while (roster_next(&walk, &entry)) {
		add_grantee(s, roster_member_text(s->txn, entry.user));
		note(s, LEFTOVER_SEND_AS);
		buf_clear(&users);
		people_list_add(&users, entry.user);
		command.users = buf_slice(&users);
		revoke_by(s, DIRECTORY_ROSTER_EDIT,
			  directory_roster_edit_encode(&command, &s->body));
	}
	directory_walk_end(&walk);
	buf_fini(&users);
}

static void find_app_passwords(struct search *s)
{
	const struct directory_profile_edit edit = {
		.owner = s->owner, .action = PROFILE_REVOKE_ALL
	};
	struct directory_walk walk;
	struct credential row;

	credential_walk(&walk, s->txn, s->owner.id);
	while (credential_next(&walk, &row)) {
		if (credential_is_session(&row))
			continue;
		buf_add_slice(&s->text, row.name);
		note(s, LEFTOVER_APP_PASSWORDS);
	}
	directory_walk_end(&walk);
	if (s->found->counts[LEFTOVER_APP_PASSWORDS] > 0)
		revoke_by(s, DIRECTORY_PROFILE_EDIT,
			  directory_profile_edit_encode(&edit, &s->body));
}

void leftovers_find(struct leftovers *found, const struct admin_call *call,
		    struct store_txn *txn, unsigned kinds)
{
	struct search s = { .found = found,
			    .call = call,
			    .txn = txn,
			    .owner = { call->user.name, call->user.id },
			    .kinds = kinds };
	uint64_t unlisted = 0;

	leftovers_fini(found);
	found->report = json_object();
	for (size_t i = 0; i < LEFTOVER_KINDS; i++)
		field_set(found->report, keys[i], json_array());
	if (wants(&s, LEFTOVER_FORWARDS))
		find_forwards(&s);
	if (wants(&s, LEFTOVER_VACATION))
		find_vacation(&s);
	if (wants(&s, LEFTOVER_SHARES) || wants(&s, LEFTOVER_DELEGATES) ||
	    wants(&s, LEFTOVER_LINKS))
		find_in_tree(&s);
	if (wants(&s, LEFTOVER_SEND_AS))
		find_send_as(&s);
	if (wants(&s, LEFTOVER_APP_PASSWORDS))
		find_app_passwords(&s);
	for (size_t i = 0; i < LEFTOVER_KINDS; i++)
		unlisted +=
			found->counts[i] - field_length(found->report, keys[i]);
	field_set(found->report, "unlisted", unlisted);
	buf_fini(&s.text);
	buf_fini(&s.body);
}

void leftovers_fini(struct leftovers *found)
{
	json_decref(found->report);
	buf_fini(&found->commands);
	*found = (struct leftovers){ .report = NULL };
}
