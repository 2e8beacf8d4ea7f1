/*
 * alias list, acl-group list and domain list.
 */
#include "base/text/letter_case.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/former_domain.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/users/roster_member.h"
#include "server/admin/users/user_report.h"

static json_t *roster_json(const struct admin_call *call, struct store_txn *txn,
			   const struct roster_entry *entry)
{
	const struct settings *settings = call->node->settings;
	json_t *item = FIELDS("name", entry->name, "users", json_array());
	struct directory_user user;

	if (json_object_get(call->args, "members"))
		field_set(item, "member_count", json_integer(0));
	if (entry->kind == ROSTER_ALIAS &&
	    user_names_resolve(settings, txn, entry->name, &user) &&
	    roster_name_hides_alias(txn, entry->name,
				    user_names_default_domain(settings),
				    user.name))
		field_set(item, "hidden_by", user.name);
	if (entry->kind == ROSTER_ALIAS && alias_is_list(txn, entry->name)) {
		field_set(item, "list", json_true());
		field_set(item, "posters",
			  roster_members_json(call, txn, ROSTER_POSTER,
					      entry->name));
	}
	return item;
}

/* The caller may only know that there is such a member. */
static void count_outsider(json_t *item)
{
	field_set(item, "outside_count",
		  field_number(item, "outside_count") + 1);
}

/*
 * Rosters are sorted by domain. The walk of one domain starts inside it,
 * whatever `after` is, so its result does not depend on other domains.
 */
static void walk_rosters(const struct admin_call *call, struct store_txn *txn,
			 enum roster_kind kind, struct slice after,
			 struct directory_walk *walk)
{
	struct slice domain = admin_text_or_none(call, "domain");
	struct roster_entry from = { .kind = kind, .name = after };
	struct buf name = { 0 };
	struct slice local;

	if (domain.len > 0 && domain.len < ROSTER_NAME_MAX) {
		names_split_user(after, &local, &after);
		buf_add_slice(&name, slice_first(local, ROSTER_NAME_MAX - 1 -
								domain.len));
		buf_add_octet(&name, '@');
		letter_case_fold(domain, &name);
		from.name = buf_slice(&name);
	}
	roster_walk(walk, txn, kind, from.name.len > 0 ? &from : NULL);
	buf_fini(&name);
}

/* With the argument "members", at most so many are listed, and all counted. */
static void list_member(const struct admin_call *call, struct store_txn *txn,
			json_t *items, struct slice stored)
{
	static const char *const keys[] = {
		[ALIAS_MEMBER_USER] = "users",
		[ALIAS_MEMBER_ALIAS] = "aliases",
		[ALIAS_MEMBER_OUTSIDE] = "outside",
		[ALIAS_MEMBER_GROUP] = "groups",
		[ALIAS_MEMBER_FOLDER] = "folders",
		[ALIAS_MEMBER_LIST] = NULL,
	};
	json_t *item = json_array_get(items, json_array_size(items) - 1);
	json_t *count = json_object_get(item, "member_count");
	const char *key = keys[alias_member_parse(stored).kind];
	struct slice text = roster_member_text(txn, stored);

	if (!key || text.len == 0)
		return;
	if (!roster_member_is_visible(call, txn, stored)) {
		count_outsider(item);
		return;
	}
	if (count) {
		json_integer_set(count, json_integer_value(count) + 1);
		if ((uint64_t)json_integer_value(count) >
		    field_number(call->args, "members"))
			return;
	}
	if (!json_object_get(item, key))
		field_set(item, key, json_array());
	field_append(json_object_get(item, key), text);
}

/* A page ends between two rosters. */
static void list_rosters(const struct admin_call *call, struct store_txn *txn,
			 enum roster_kind kind, struct admin_page *page)
{
	struct slice only = admin_name(call);
	struct slice name = SLICE_NONE;
	struct directory_walk walk;
	struct roster_entry entry;
	bool matches = false;

	if (only.len > 0)
		roster_walk_members(&walk, txn, kind, only);
	else
		walk_rosters(call, txn, kind, page->after, &walk);
	while (roster_next(&walk, &entry) &&
	       admin_list_selects(call, entry.name)) {
		if (slice_eq(entry.name, page->after))
			continue;
		if (!slice_eq(entry.name, name)) {
			if (page->is_full)
				break;
			matches = admin_list_matches(call, entry.name);
			if (matches)
				field_append(page->items,
					     roster_json(call, txn, &entry));
		}
		name = entry.name;
		if (!matches) {
			admin_page_skip(page, name);
			continue;
		}
		admin_page_visit(page, name, 0);
		list_member(call, txn, page->items, entry.user);
	}
	directory_walk_end(&walk);
}

static void list_aliases(struct admin_call *call, struct store_txn *txn,
			 struct admin_page *page)
{
	list_rosters(call, txn, ROSTER_ALIAS, page);
}

static void list_groups(struct admin_call *call, struct store_txn *txn,
			struct admin_page *page)
{
	list_rosters(call, txn, ROSTER_GROUP, page);
}

static json_t *domain_json(const struct admin_call *call, struct store_txn *txn,
			   struct slice name)
{
	json_t *users = user_report_members(txn, ROSTER_DOMAIN, name);
	json_t *item = FIELDS("name", name, "administrators", users);
	struct slice new_name = former_domain_target(txn, name);

	if (new_name.len > 0)
		field_set(item,
			  domain_rename_has(txn, name) ? "renaming_to"
						       : "renamed_to",
			  new_name);
	for (size_t i = json_array_size(users); i-- > 0;) {
		if (admin_is_within(call,
				    field_slice(json_array_get(users, i))))
			continue;
		count_outsider(item);
		json_array_remove(users, i);
	}
	return item;
}

static void list_domains(struct admin_call *call, struct store_txn *txn,
			 struct admin_page *page)
{
	struct slice only = admin_text_or_none(call, "domain");
	struct directory_walk domains;
	struct slice name;

	directory_domain_walk(&domains, txn, page->after);
	while (!page->is_full && directory_domain_next(&domains, &name)) {
		if ((only.len > 0 && !letter_case_eq(name, only)) ||
		    !admin_list_matches(call, name)) {
			admin_page_skip(page, name);
			continue;
		}
		admin_page_visit(page, name, 0);
		field_append(page->items, domain_json(call, txn, name));
	}
	directory_walk_end(&domains);
}

/* Gives the argument "name", if any, its stored form. */
static bool prepare_filter(struct admin_call *call, enum roster_kind kind)
{
	struct buf *name = admin_buf(call);
	struct slice typed;

	if (!admin_given(call, "name"))
		return true;
	if (!admin_text(call, "name", &typed) ||
	    !roster_prepare_name(call, kind, name))
		return false;
	field_set(call->args, "name", buf_slice(name));
	return true;
}

void admin_alias_list(struct admin_call *call)
{
	if (prepare_filter(call, ROSTER_ALIAS) && admin_read_end(call))
		admin_list(call, "aliases", list_aliases);
}

void admin_acl_group_list(struct admin_call *call)
{
	if (prepare_filter(call, ROSTER_GROUP) && admin_read_end(call))
		admin_list(call, "groups", list_groups);
}

void admin_domain_list(struct admin_call *call)
{
	admin_list(call, "domains", list_domains);
}
