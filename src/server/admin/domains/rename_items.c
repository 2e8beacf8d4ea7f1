/*
 * The searches of rename_items.h, one for each kind.
 */
#include "server/admin/domains/rename_items.h"

#include "base/slice_set.h"
#include "base/text/idn.h"
#include "cluster/access/access.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/directory/xref.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"

#define TOO_LONG "the new name would be too long; rename it first"
#define FOREIGN "it is on a foreign backend; migrate it first"

struct search {
	struct rename_items *items;
	const struct node *node;
	struct store_txn *txn;
	struct domain_rename rename;
	struct slice default_domain;
	struct slice_set seen;
};

static bool is_old(const struct search *s, struct slice name)
{
	struct slice local, domain;

	names_split_user(name, &local, &domain);
	return idn_eq(domain, s->rename.from);
}

static bool is_old_shared(const struct search *s, struct slice mailbox)
{
	return !names_is_personal(mailbox) &&
	       idn_eq(names_domain(mailbox), s->rename.from);
}

static struct slice renamed(struct search *s, struct slice name)
{
	return name_in_domain(name, s->rename.to, &s->items->arena);
}

static struct slice renamed_mailbox(struct search *s, struct slice name)
{
	return mailbox_in_domain(name, s->rename.to, &s->items->arena);
}

/* The item is valid until the next one is added. */
static struct rename_item *add(struct search *s, struct slice name,
			       struct slice new_name)
{
	struct rename_items *items = s->items;
	const struct rename_item item = {
		.name = arena_slice(&items->arena, name),
		.new_name = arena_slice(&items->arena, new_name),
	};

	buf_add(&items->rows, &item, sizeof(item));
	return (struct rename_item *)(void *)items->rows.data + items->count++;
}

/* ---- users and their trees ---- */

static const char *obstacle_in(const struct search *s,
			       const struct directory_mailbox *mailbox)
{
	if (mailbox->group == 0)
		return FOREIGN;
	return s->rename.to.len + 1 + names_local(mailbox->name).len >
			       NAMES_MAILBOX_MAX
		       ? "the name of a folder would be too long; rename that "
			 "folder first"
		       : NULL;
}

static const char *obstacle_in_tree(const struct search *s, struct slice top)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	const char *obstacle = NULL;
	struct buf prefix = { 0 };

	if (directory_mailbox_find(s->txn, top, &mailbox))
		obstacle = obstacle_in(s, &mailbox);
	buf_printf(&prefix, "%.*s.", SLICE_FMT(top));
	directory_mailbox_walk(&walk, s->txn, buf_slice(&prefix), SLICE_NONE);
	while (!obstacle && directory_mailbox_next(&walk, &mailbox))
		obstacle = obstacle_in(s, &mailbox);
	directory_walk_end(&walk);
	buf_fini(&prefix);
	return obstacle;
}

static const char *obstacle_of_user(const struct search *s,
				    const struct rename_item *item)
{
	struct directory_backend backend;
	struct directory_user twin;
	struct buf inbox = { 0 };
	const char *obstacle;

	if (names_check_user(item->new_name))
		return TOO_LONG;
	if (directory_user_home(s->txn, item->name, &backend) !=
	    DIRECTORY_HOME_LOCAL)
		return FOREIGN;
	if (directory_user_find_twin(s->txn, item->name, &twin))
		return "another user's name differs only in case; rename one";
	names_add_inbox(item->name, &inbox);
	obstacle = obstacle_in_tree(s, buf_slice(&inbox));
	buf_fini(&inbox);
	return obstacle;
}

static void find_users(struct search *s)
{
	struct directory_walk walk;
	struct directory_user user;
	struct slice name;

	directory_user_walk(&walk, s->txn, SLICE_NONE);
	while (directory_user_next_name(&walk, &name)) {
		struct rename_item *item;

		if (!is_old(s, name) || !directory_user_at(&walk, &user))
			continue;
		item = add(s, name, renamed(s, name));
		item->id = user.id;
		item->obstacle = obstacle_of_user(s, item);
		item->is_of_source =
			login_is_judged_by_source(s->node, s->txn, &user);
		if (item->is_of_source)
			item->identity =
				login_identity_bound(s->node, s->txn, name);
	}
	directory_walk_end(&walk);
}

/* A user of a foreign backend may have mailboxes, and no record. */
static void find_trees(struct search *s)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	directory_mailbox_walk(&walk, s->txn, SLICE_NONE, SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox)) {
		struct slice top = names_root(mailbox.name);

		if ((mailbox.group == 0 || !names_is_personal(top)) &&
		    idn_eq(names_domain(top), s->rename.from) &&
		    slice_set_add(&s->seen, top))
			add(s, top, renamed_mailbox(s, top))->obstacle =
				obstacle_in_tree(s, top);
	}
	directory_walk_end(&walk);
}

static void find_subscriptions(struct search *s)
{
	struct directory_walk users, walk;
	struct directory_user user;
	struct slice name;

	directory_user_walk(&users, s->txn, SLICE_NONE);
	while (directory_user_next(&users, &user)) {
		struct slice spelling = SLICE_NONE;

		directory_subscription_walk(&walk, s->txn, user.id, SLICE_NONE);
		while (directory_subscription_next(&walk, &name))
			if (is_old_shared(s, name) &&
			    !slice_eq(names_domain(name), spelling))
				spelling = add(s, user.name, names_domain(name))
						   ->new_name;
		directory_walk_end(&walk);
	}
	directory_walk_end(&users);
}

/* One whose new name would be too long can be undeleted under the old one. */
static void find_deleted(struct search *s)
{
	struct directory_intent intent;
	struct directory_walk walk;

	directory_intent_walk(&walk, s->txn, 0);
	while (directory_intent_next(&walk, &intent)) {
		struct slice new_name;

		if (intent.kind != DIRECTORY_INTENT_PURGE ||
		    !is_old_shared(s, intent.name))
			continue;
		new_name = renamed_mailbox(s, intent.name);
		if (new_name.len <= NAMES_MAILBOX_MAX)
			add(s, intent.name, new_name)->id = intent.id;
	}
	directory_walk_end(&walk);
}

/* ---- rosters ---- */

static void find_rosters(struct search *s, enum roster_kind kind, size_t max)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_domain(&walk, s->txn, kind, s->rename.from);
	while (roster_next(&walk, &entry)) {
		struct rename_item *item;

		if ((kind == ROSTER_ALIAS && entry.name.data[0] == '@') ||
		    !slice_set_add(&s->seen, entry.name))
			continue;
		item = add(s, entry.name, renamed(s, entry.name));
		if (item->new_name.len > max)
			item->obstacle = TOO_LONG;
		else if (!domain_rename_fits(s->txn, kind, item->name,
					     item->new_name))
			item->obstacle = "it has more than 100,000 members, or "
					 "its new name would be too long";
	}
	directory_walk_end(&walk);
}

_Static_assert(DOMAIN_RENAME_MEMBERS_MAX == 100000, "find_rosters names it");

static void find_aliases(struct search *s)
{
	find_rosters(s, ROSTER_ALIAS, ROSTER_NAME_MAX);
}

static void find_groups(struct search *s)
{
	find_rosters(s, ROSTER_GROUP,
		     NAMES_IDENTIFIER_MAX - strlen(ROSTER_GROUP_PREFIX));
}

/* The links to a roster move with it. */
static bool moves_alone(const struct search *s, struct alias_member link)
{
	if (link.kind == ALIAS_MEMBER_OUTSIDE)
		return true;
	return !roster_exists(s->txn,
			      link.kind == ALIAS_MEMBER_GROUP ? ROSTER_GROUP
							      : ROSTER_ALIAS,
			      link.name);
}

static void find_links(struct search *s)
{
	struct directory_walk walk;
	struct roster_entry entry;

	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++) {
		const uint8_t bytes[] = { (uint8_t)kind, ALIAS_LINK_MARK };
		const struct slice prefix = slice_of(bytes, sizeof(bytes));

		directory_walk_begin(&walk, s->txn, DIRECTORY_TABLE_BY_USER,
				     prefix, prefix);
		while (roster_next(&walk, &entry)) {
			struct rename_item *item;

			if (!is_old(s, entry.user) ||
			    !moves_alone(s, alias_member_parse(entry.user)) ||
			    !slice_set_add(&s->seen, entry.user))
				continue;
			item = add(s, entry.user, renamed(s, entry.user));
			if (item->new_name.len > ROSTER_NAME_MAX)
				item->obstacle = TOO_LONG;
		}
		directory_walk_end(&walk);
	}
}

/* ---- identifiers ---- */

typedef void identifier_visit(struct search *s, struct slice identifier);

/* An identifier may come several times. */
static void each_identifier(struct search *s, identifier_visit *visit)
{
	struct intent_search search = { .txn = s->txn, .named_in_acl = true };
	struct slice identifier, last = SLICE_NONE;
	struct directory_intent intent;
	struct directory_walk walk;
	struct acl_entry entry;

	directory_walk_begin(&walk, s->txn, DIRECTORY_TABLE_BY_ACL, SLICE_NONE,
			     SLICE_NONE);
	while (directory_walk_step(&walk)) {
		struct slice key = walk.cursor.key;

		if (!store_key_take_str(&key, &identifier) ||
		    slice_eq(identifier, last))
			continue;
		last = identifier;
		visit(s, identifier);
	}
	directory_walk_end(&walk);
	while (intent_search_next(&search, &intent))
		while (acl_next(&intent.acl, &entry))
			visit(s, entry.identifier);
}

static bool is_forgotten(const struct search *s, struct slice identifier)
{
	return undo_forgets_namesake(s->txn, identifier, s->default_domain);
}

static void visit_spelling(struct search *s, struct slice identifier)
{
	struct slice stored =
		acl_identifier_resolve(s->txn, identifier, s->default_domain);

	if (!slice_eq(stored, identifier) && !acl_is_word(stored) &&
	    !is_forgotten(s, identifier) && slice_set_add(&s->seen, identifier))
		(void)add(s, identifier, stored);
}

static void find_spellings(struct search *s)
{
	if (idn_eq(s->default_domain, s->rename.from))
		each_identifier(s, visit_spelling);
}

/* The entries of a user move with the user, and a group's after the group. */
static void visit_identifier(struct search *s, struct slice identifier)
{
	struct directory_user user;
	struct rename_item *item;

	if (!is_old(s, identifier) || !slice_set_add(&s->seen, identifier) ||
	    directory_user_resolve(s->txn, identifier, SLICE_NONE, &user) ||
	    access_is_group(s->txn, identifier))
		return;
	item = add(s, identifier, renamed(s, identifier));
	item->is_early = is_forgotten(s, identifier);
	if (item->new_name.len > NAMES_IDENTIFIER_MAX)
		item->obstacle = "its new name would be too long; remove it "
				 "from the ACLs";
}

static void find_identifiers(struct search *s)
{
	each_identifier(s, visit_identifier);
}

void rename_items_find(struct rename_items *items, const struct node *node,
		       struct store_txn *txn, struct domain_rename rename,
		       enum rename_kind kind)
{
	static void (*const finders[RENAME_KINDS])(struct search *) = {
		[RENAME_SPELLING] = find_spellings,
		[RENAME_USER] = find_users,
		[RENAME_TREE] = find_trees,
		[RENAME_SUBSCRIPTIONS] = find_subscriptions,
		[RENAME_DELETED] = find_deleted,
		[RENAME_ALIAS] = find_aliases,
		[RENAME_GROUP] = find_groups,
		[RENAME_LINK] = find_links,
		[RENAME_IDENTIFIER] = find_identifiers,
	};
	struct search s = {
		.items = items,
		.node = node,
		.txn = txn,
		.rename = rename,
		.default_domain = user_names_default_domain(node->settings),
	};

	rename_items_fini(items);
	finders[kind](&s);
	items->at = (const void *)items->rows.data;
	slice_set_fini(&s.seen);
}

void rename_items_fini(struct rename_items *items)
{
	buf_fini(&items->rows);
	arena_fini(&items->arena);
	*items = (struct rename_items){ 0 };
}
