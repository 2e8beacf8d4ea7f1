/*
 * Stored properties and whole ACLs, for imports and migrations. Without the
 * argument "name", a request is about the home set.
 *
 * "properties" maps "{namespace}name" to XML content, or to null for a removal.
 * "acl" maps identifiers to rights, without the owner. A denial starts with
 * '-'.
 */
#include "cluster/access/access.h"
#include "cluster/access/domains.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/migration/old_copy.h"
#include "node/settings/user_names.h"
#include "server/admin/dav/admin_dav.h"

static bool begin(struct admin_call *call, const char *verb)
{
	return admin_dav_begin(call, sizeof(struct admin_dav), verb,
			       json_object_get(call->args, "name") != NULL) !=
	       NULL;
}

/* ---- dav.describe: an empty result if the collection does not exist ---- */

static void described(struct admin_call *call)
{
	struct admin_dav *dav = call->state;
	const struct dav_ask_collection *ask = (const void *)dav->ask;
	const struct dav_collection *c = &ask->collection;
	json_t *properties, *acl;

	if (ask->ask.err == ERR_NOTFOUND) {
		admin_ok(call, json_object());
		return;
	}
	if (admin_dav_failed(call, &ask->ask))
		return;
	properties = json_object();
	acl = json_object();
	for (size_t i = 0; i < c->property_count; i++)
		field_set(properties,
			  arena_dup(&dav->arena, c->properties[i].name.data,
				    c->properties[i].name.len),
			  c->properties[i].value);
	for (size_t i = 0; i < c->ace_count; i++) {
		const struct dav_ace *ace = &c->acl[i];

		if (!slice_eq(ace->identifier, c->place.owner))
			field_set(acl,
				  arena_printf(&dav->arena, "%s%.*s",
					       ace->negative ? "-" : "",
					       SLICE_FMT(ace->identifier)),
				  json_integer(ace->rights));
	}
	admin_ok(call, FIELDS("properties", properties, "acl", acl));
}

void admin_dav_describe(struct admin_call *call)
{
	if (!begin(call, "read"))
		return;
	admin_dav_ask(call, DAV_ASK_COLLECTION,
		      sizeof(struct dav_ask_collection));
	admin_dav_run(call, described);
}

/* ---- dav.set: either "acl" or "properties" ---- */

static void ask_for_acl(struct admin_call *call, json_t *entries)
{
	struct dav_ask_set_acl *ask =
		admin_dav_ask(call, DAV_ASK_SET_ACL, sizeof(*ask));
	struct dav_ace *acl = arena_zalloc(
		ask->ask.arena, json_object_size(entries) + 1, sizeof(*acl));
	const char *key;
	json_t *rights;

	json_object_foreach(entries, key, rights)
	{
		acl[ask->count++] = (struct dav_ace){
			.identifier = slice_str(key + (*key == '-')),
			.negative = *key == '-',
			.rights = (uint32_t)json_integer_value(rights),
		};
	}
	ask->acl = acl;
}

static void ask_for_properties(struct admin_call *call, json_t *values)
{
	struct dav_ask_properties *ask =
		admin_dav_ask(call, DAV_ASK_SET_PROPERTIES, sizeof(*ask));
	struct dav_property *properties =
		arena_zalloc(ask->ask.arena, json_object_size(values) + 1,
			     sizeof(*properties));
	const char *key;
	json_t *value;

	json_object_foreach(values, key, value)
	{
		properties[ask->count++] = (struct dav_property){
			.name = slice_str(key),
			.value = field_slice(value),
			.remove = !json_is_string(value),
		};
	}
	ask->properties = properties;
}

void admin_dav_set(struct admin_call *call)
{
	json_t *acl = json_object_get(call->args, "acl");

	if (!begin(call, acl ? "share" : "set the properties of"))
		return;
	if (acl)
		ask_for_acl(call, acl);
	else
		ask_for_properties(call,
				   json_object_get(call->args, "properties"));
	admin_dav_run(call, admin_dav_finish);
}

/*
 * ---- dav.resolve: the names of an old server ----
 *
 * "known" has the stored spelling of those keys of "acl" that exist here.
 * "login" is the name under which "user" was migrated. "open" says that
 * "anyone" reaches beyond that user's domain.
 */

static json_t *known_identifiers(const struct admin_call *call,
				 struct store_txn *txn)
{
	struct slice domain = user_names_default_domain(call->node->settings);
	json_t *acl = json_object_get(call->args, "acl");
	json_t *known = json_object(), *rights;
	struct directory_user user;
	const char *key;

	json_object_foreach(acl, key, rights)
	{
		struct slice name = slice_str(key + (*key == '-'));

		if (acl_check_identifier(name))
			continue;
		name = acl_identifier_resolve(txn, name, domain);
		if (slice_eq(name, SLICE_LIT("anyone")) ||
		    access_is_group(txn, name) ||
		    directory_user_find(txn, name, &user))
			field_set(known, key, name);
	}
	return known;
}

void admin_dav_resolve(struct admin_call *call)
{
	struct slice name = admin_text_or_none(call, "user");
	struct slice login = name, local, domain;
	struct directory_user user;
	struct old_copy copy;

	if (user_names_resolve(call->node->settings, call->txn, name, &user)) {
		name = user.name;
		login = old_copy_find(call->txn, user.id, &copy) &&
					copy.login.len > 0
				? copy.login
				: name;
	}
	names_split_user(name, &local, &domain);
	admin_ok(call,
		 FIELDS("known", known_identifiers(call, call->txn), "login",
			login, "open",
			json_boolean(domain.len > 0 &&
				     !domain_is_separate(call->txn, domain))));
}
