/*
 * Names and ACLs in Dovecot's form (for_dovecot.h).
 *
 * Here the entries of an ACL add up. In Dovecot the most specific one replaces
 * the others, so each user's line has all the rights that the user has here.
 */
#include "server/admin/backup/for_dovecot.h"

#include "base/text/letter_case.h"
#include "cluster/access/access.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/standing.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/undo/undo.h"
#include "node/settings/user_names.h"
#include "server/admin/backup/fields.h"

/* Dovecot has no right to annotate messages. */
#define DOVECOT_RIGHTS (RIGHTS_ALL & ~(uint32_t)RIGHT_ANNOTATE)

#define GROUP SLICE_LIT(ROSTER_GROUP_PREFIX)

struct translation {
	const struct settings *settings;
	struct store_txn *txn;
	struct slice owner; /* empty: the tree is public */
	bool hides_shares;  /* the source no longer has the owner */
	bool inbox_is_shared;
	enum {
		BORDER_UNKNOWN,
		BORDER_NONE,
		BORDER_EXISTS
	} border;

	/* Of the current mailbox. */
	struct directory_mailbox mailbox;
	struct buf text; /* of its dovecot-acl */
	json_t *users;   /* who have a line, as keys */
	json_t *groups;  /* that get rights */
	json_t *denied_groups;
	json_t *dropped; /* identifiers */
	json_t *held;    /* users whose rights are left out */
};

/* ---- names ---- */

/*
 * Appends the name within its owner's folders or the public ones, with the
 * separator that clients see. No folder can clash with these prefixes.
 */
static bool add_own_name(const struct settings *settings, struct slice name,
			 struct buf *out)
{
	struct namespace_view view;
	struct buf owner = { 0 };
	struct buf shown = { 0 };
	bool is_personal = names_add_owner(name, &owner);
	char separator;
	bool found;

	if (!is_personal)
		buf_printf(&owner, "x%s%.*s", names_domain(name).len ? "@" : "",
			   SLICE_FMT(names_domain(name)));
	user_names_view(settings, buf_slice(&owner), &view);
	separator = view.separator;
	namespace_init(&view, buf_slice(&owner));
	view.separator = separator;
	view.others = SLICE_LIT("\1");
	view.shared = SLICE_LIT("\2");
	view.clash = SLICE_LIT("\3");
	found = namespace_to_client(&view, name, &shown);
	if (found)
		buf_add_slice(out, slice_from(buf_slice(&shown),
					      is_personal ? 0 : 2));
	buf_fini(&shown);
	buf_fini(&owner);
	return found;
}

/* Sets the "path" of a record: that name with '/' as its separator. */
static void set_path(const struct namespace_view *view, struct buf *own_name,
		     json_t *record)
{
	for (size_t i = 0; i < own_name->len; i++)
		if (own_name->data[i] == (uint8_t)view->separator)
			own_name->data[i] = '/';
	field_set_text(record, "path", buf_slice(own_name));
}

/* A subscription in another namespace is its "prefix" and its "path". */
static void add_subscription(const struct translation *t,
			     const struct namespace_view *view, json_t *record)
{
	struct slice name = slice_str(field_string(record, "name"));
	struct buf shown = { 0 };
	struct buf own = { 0 };
	bool is_known = !names_check(name) &&
			add_own_name(t->settings, name, &own) &&
			namespace_to_client(view, name, &shown);

	if (is_known && names_is_owner(name, t->owner))
		buf_clear(&shown);
	else if (is_known && names_is_inbox(name) && !view->layout.others_inbox)
		buf_add_octet(&shown, (uint8_t)view->separator);
	else if (slice_has_suffix(buf_slice(&shown), buf_slice(&own)))
		shown.len -= own.len;
	else
		is_known = false;
	if (!is_known)
		buf_clear(&own);
	field_set_text(record, "prefix", buf_slice(&shown));
	set_path(view, &own, record);
	buf_fini(&shown);
	buf_fini(&own);
}

/* ---- ACLs ---- */

static struct access access_of(const struct translation *t, struct slice user)
{
	return (struct access){ t->txn, user,
				user_names_default_domain(t->settings) };
}

/* Is there a user to whom "anyone" does not apply in this tree? */
static bool has_border(struct translation *t)
{
	const struct acl_entry anyone = { .identifier = SLICE_LIT("anyone") };
	struct directory_walk walk;
	struct directory_user user;

	if (t->border != BORDER_UNKNOWN || !directory_has_domains(t->txn))
		return t->border == BORDER_EXISTS;
	t->border = BORDER_NONE;
	directory_user_walk(&walk, t->txn, SLICE_NONE);
	while (t->border == BORDER_NONE && directory_user_next(&walk, &user)) {
		struct access access = access_of(t, user.name);

		if (access_match(&access, &t->mailbox, &anyone) ==
		    ACCESS_OTHER_DOMAIN)
			t->border = BORDER_EXISTS;
	}
	directory_walk_end(&walk);
	return t->border == BORDER_EXISTS;
}

static void add_line(struct translation *t, const char *type, struct slice name,
		     uint32_t rights)
{
	bool is_quoted = slice_find(name, ' ') < name.len;

	buf_printf(&t->text, "%s%s", is_quoted ? "\"" : "", type);
	for (size_t i = 0; i < name.len; i++) {
		if (is_quoted && (name.data[i] == '"' || name.data[i] == '\\'))
			buf_add_octet(&t->text, '\\');
		buf_add_octet(&t->text, name.data[i]);
	}
	buf_add_str(&t->text, is_quoted ? "\" " : " ");
	rights_add_text(rights & DOVECOT_RIGHTS, &t->text);
	buf_add_octet(&t->text, '\n');
}

/* Dovecot knows only the name, which may be another person's by now. */
static bool is_held(struct store_txn *txn, uint64_t user_id)
{
	struct standing standing;
	enum standing_state state;

	if (!standing_find(txn, user_id, &standing))
		return false;
	state = standing_state(txn, &standing);
	return state == STANDING_REPLACED || state == STANDING_RENAMED;
}

static void add_user(struct translation *t, struct slice typed)
{
	struct access access = access_of(t, typed);
	struct directory_user user;
	bool exists = user_names_resolve(t->settings, t->txn, typed, &user);
	uint32_t rights;

	if (exists)
		access.user = user.name;
	if (slice_eq(access.user, t->owner) ||
	    json_object_getn(t->users, (const char *)access.user.data,
			     access.user.len))
		return;
	json_object_setn_new_nocheck(t->users, (const char *)access.user.data,
				     access.user.len, json_true());
	rights = access_rights(&access, &t->mailbox);
	if (rights != 0 && exists && is_held(t->txn, user.id)) {
		field_append(t->held, field_of_text(user.name));
		rights = 0;
	}
	add_line(t, "user=", access.user, rights);
}

/* Clears `name`. */
static void add_members(struct translation *t, struct buf *name)
{
	struct directory_walk walk;
	struct roster_entry entry;

	if (name->len > 0 && name->len <= ROSTER_NAME_MAX) {
		roster_walk_members(&walk, t->txn, ROSTER_GROUP,
				    buf_slice(name));
		while (roster_next(&walk, &entry))
			add_user(t, entry.user);
		directory_walk_end(&walk);
	}
	buf_clear(name);
}

/*
 * A denial must hold even if Dovecot does not know the group. As in access.c,
 * it holds for the similar forms of the name too.
 */
static void add_denied(struct translation *t, struct slice group)
{
	struct buf name = { 0 };
	struct buf why = { 0 };

	letter_case_fold(group, &name);
	add_members(t, &name);
	if (!roster_name_prepare(ROSTER_GROUP, slice_trim(group), &name, &why))
		add_members(t, &name);
	roster_name_add_irregular(group, &name);
	add_members(t, &name);
	buf_fini(&name);
	buf_fini(&why);
}

/* The rights of the entries for "anyone" that have this sign. */
static uint32_t rights_of_anyone(struct translation *t, bool negative)
{
	struct slice acl = t->mailbox.acl;
	struct acl_entry entry;
	uint32_t rights = 0;

	while (acl_next(&acl, &entry))
		if (entry.negative == negative &&
		    slice_eq(entry.identifier, SLICE_LIT("anyone")))
			rights |= entry.rights;
	if (rights == 0 || negative || !has_border(t))
		return rights;
	field_append(t->dropped, "anyone");
	return 0;
}

static void add_group(struct translation *t, const struct acl_entry *entry,
		      uint32_t granted, uint32_t denied)
{
	struct slice name = slice_from(entry->identifier, GROUP.len);

	if (entry->negative) {
		add_line(t, "-group=", name, entry->rights);
		add_denied(t, name);
	} else if (access_is_group(t->txn, entry->identifier)) {
		add_line(t, "group=", name,
			 (entry->rights | granted) & ~denied);
	} else {
		return;
	}
	field_append(entry->negative ? t->denied_groups : t->groups,
		     field_of_text(name));
}

/* Appends the lines for all but the owner. */
static void add_others(struct translation *t)
{
	uint32_t denied = rights_of_anyone(t, true);
	uint32_t granted = rights_of_anyone(t, false) & ~denied;
	struct slice acl = t->mailbox.acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (slice_has_prefix_nocase(entry.identifier, GROUP))
			add_group(t, &entry, granted, denied);
		else if (!acl_is_word(entry.identifier))
			add_user(t, entry.identifier);
	if (granted != 0)
		add_line(t, "anyone", SLICE_NONE, granted);
}

static void add_acl(struct translation *t, json_t *record)
{
	struct access owner = access_of(t, t->owner);
	bool is_shared;

	buf_clear(&t->text);
	t->users = json_object();
	t->groups = json_array();
	t->denied_groups = json_array();
	t->dropped = json_array();
	t->held = json_array();
	add_others(t);
	if (t->hides_shares && t->text.len > 0) {
		field_mark(record, "hidden_shares", true);
		buf_clear(&t->text);
		json_array_clear(t->groups);
		json_array_clear(t->denied_groups);
	}
	is_shared = t->text.len > 0;
	t->inbox_is_shared |= is_shared && names_is_inbox(t->mailbox.name);
	/* Otherwise the ACL of the public root or of INBOX might apply. */
	if ((t->owner.len == 0 ||
	     (t->inbox_is_shared && !names_is_inbox(t->mailbox.name))) &&
	    !strstr(buf_cstr(&t->text), "\nanyone ") &&
	    !slice_has_prefix(buf_slice(&t->text), SLICE_LIT("anyone ")))
		add_line(t, "anyone", SLICE_NONE, 0);
	if (t->owner.len > 0) {
		uint32_t rights = access_rights(&owner, &t->mailbox);

		if (t->text.len > 0 || (~rights & DOVECOT_RIGHTS) != 0)
			add_line(t, "owner", SLICE_NONE, rights);
	}
	field_set_text(record, "dovecot_acl", buf_slice(&t->text));
	field_mark(record, "shared", is_shared);
	field_set(record, "groups", t->groups);
	field_set(record, "denied_groups", t->denied_groups);
	field_set(record, "dropped", t->dropped);
	field_set(record, "held_users", t->held);
	json_decref(t->users);
}

/* ---- trees ---- */

void for_dovecot_add_uidls(struct store_txn *txn, json_t *tree)
{
	json_t *inbox = json_array_get(json_object_get(tree, "mailboxes"), 0);
	uint32_t uidvalidity = (uint32_t)field_number(inbox, "uidvalidity");

	if (inbox)
		field_mark(inbox, "adopted",
			   directory_uidvalidity_is_adopted(txn, uidvalidity));
}

/* Dovecot gives a Maildir to whoever has the name in the source now. */
static void add_standing(struct translation *t, json_t *tree)
{
	uint64_t id = field_number(tree, "id");
	struct standing standing;

	if (t->owner.len == 0 || !standing_find(t->txn, id, &standing))
		return;
	t->hides_shares = standing.hides_shares;
	field_mark(tree, "gone",
		   standing_state(t->txn, &standing) == STANDING_GONE);
	field_mark(tree, "held", is_held(t->txn, id));
}

void for_dovecot_add_all(const struct settings *settings, struct store_txn *txn,
			 json_t *tree)
{
	struct translation t = {
		.settings = settings,
		.txn = txn,
		.owner = slice_str(field_string(tree, "user")),
	};
	struct slice top = slice_str(field_string(tree, "name"));
	struct namespace_view view;
	struct buf own = { 0 };
	json_t *record;

	user_names_view(settings, t.owner, &view);
	for_dovecot_add_uidls(txn, tree);
	add_standing(&t, tree);
	field_set(tree, "way_back",
		  way_back_state_name(way_back_state_of_tree(txn, top)));
	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		if (!directory_mailbox_find_id(txn, field_number(record, "id"),
					       &t.mailbox))
			continue;
		field_mark(record, "collection", t.mailbox.is_collection);
		if (t.mailbox.is_collection)
			continue;
		buf_clear(&own);
		(void)add_own_name(settings, t.mailbox.name, &own);
		field_set_text(record, "own_name", buf_slice(&own));
		set_path(&view, &own, record);
		add_acl(&t, record);
	}
	FIELD_EACH (json_object_get(tree, "records"), record)
		if (field_is(record, "kind", "subscription"))
			add_subscription(&t, &view, record);
	buf_fini(&own);
	buf_fini(&t.text);
}

/* ---- readers ---- */

/* A user may be missing from the index by id. */
static bool find_user(struct store_txn *txn, uint64_t id,
		      struct directory_user *user_r)
{
	struct directory_walk walk;
	bool found = false;

	if (undo_user_find(txn, id, user_r))
		return true;
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_user_next(&walk, user_r))
		found = user_r->id == id;
	directory_walk_end(&walk);
	return found;
}

void for_dovecot_add_readers(const struct settings *settings,
			     struct store_txn *txn, const json_t *args,
			     json_t *readers)
{
	const struct translation t = { .settings = settings, .txn = txn };
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct directory_user user;
	struct buf folder = { 0 };
	const json_t *id;

	if (!directory_mailbox_find_id(txn, field_number(args, "mailbox"),
				       &mailbox))
		return;
	FIELD_EACH (json_object_get(args, "readers"), id) {
		struct access access;

		if (!find_user(txn, (uint64_t)json_integer_value(id), &user))
			continue;
		access = access_of(&t, user.name);
		user_names_view(settings, user.name, &view);
		buf_clear(&folder);
		if ((access_rights(&access, &mailbox) & RIGHT_READ) != 0 &&
		    namespace_to_client(&view, mailbox.name, &folder))
			field_append(readers,
				     FIELDS("id", user.id, "user", user.name,
					    "folder", buf_slice(&folder)));
	}
	buf_fini(&folder);
}
