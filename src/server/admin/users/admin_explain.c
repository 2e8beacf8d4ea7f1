/*
 * explain: what a name means, where the user and a mailbox are, and which
 * entries of the mailbox's ACL give or deny the user's rights.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/access/access.h"
#include "cluster/access/permit.h"
#include "cluster/directory/migration/backends.h"
#include "node/settings/login_settings.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_call.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/recipient.h"
#include "server/admin/users/roster_member.h"
#include "server/admin/users/user_report.h"

struct question {
	const struct settings *settings;
	struct access access;
	struct actor actor; /* the same user, after a login */
	json_t *result;
	struct buf *why;
};

static json_t *rights_json(uint32_t rights)
{
	struct buf text = { 0 };
	json_t *json;

	rights_add_text(rights, &text);
	json = json_string(buf_cstr(&text));
	buf_fini(&text);
	return json;
}

/* ---- the mailbox ---- */

static json_t *acl_json(const struct access *access,
			const struct directory_mailbox *mailbox)
{
	static const char *const reasons[] = {
		[ACCESS_BY_NAME] = "name",
		[ACCESS_BY_GROUP] = "group",
		[ACCESS_BY_ANYONE] = "anyone",
		[ACCESS_BY_OWNER] = "owner",
		[ACCESS_OTHER_USER] = "other_user",
		[ACCESS_NOT_MEMBER] = "not_member",
		[ACCESS_NO_GROUP] = "no_group",
		[ACCESS_OTHER_DOMAIN] = "other_domain",
	};
	struct slice acl = mailbox->acl;
	json_t *entries = json_array();
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		enum access_match match = access_match(access, mailbox, &entry);

		field_append(entries,
			     FIELDS("identifier", entry.identifier, "negative",
				    entry.negative, "rights",
				    rights_json(entry.rights), "applies",
				    access_applies(match), "reason",
				    reasons[match]));
	}
	return entries;
}

static void add_place(json_t *object, struct store_txn *txn,
		      const struct directory_mailbox *mailbox)
{
	struct directory_backend backend;

	field_set(object, "quarantined",
		  json_boolean(directory_is_quarantined(mailbox)));
	if (mailbox->group != 0) {
		field_set(object, "group", json_integer(mailbox->group));
		field_set(object, "nodes",
			  user_report_nodes(txn, mailbox->group));
		return;
	}
	field_set(object, "location", admin_string(mailbox->location));
	field_set(object, "backend",
		  directory_home_has_backend(
			  directory_mailbox_home(txn, mailbox, &backend))
			  ? admin_string(backend.name)
			  : json_null());
}

static json_t *mailbox_json(const struct question *q,
			    const struct namespace_view *view,
			    const struct directory_mailbox *mailbox)
{
	const struct access *access = &q->access;
	uint32_t as_owner = names_is_owner(mailbox->name, access->user)
				    ? RIGHTS_OWNER_ALWAYS
				    : 0;
	const struct permit permit =
		permit_for_name(access->txn, &q->actor, mailbox->name);
	uint32_t as_admin =
		mailbox->group != 0 ? permit_shown_rights(&permit) : 0;
	struct buf folder = { 0 };
	json_t *object =
		FIELDS("name", mailbox->name, "acl", acl_json(access, mailbox),
		       "owner_rights", rights_json(as_owner), "admin_rights",
		       rights_json(as_admin), "rights",
		       rights_json(access_rights(access, mailbox) | as_admin));

	field_set(object, "folder",
		  namespace_to_client(view, mailbox->name, &folder)
			  ? admin_string(buf_slice(&folder))
			  : json_null());
	add_place(object, access->txn, mailbox);
	buf_fini(&folder);
	return object;
}

static bool find_in_view(struct store_txn *txn,
			 const struct namespace_view *view, struct slice typed,
			 struct buf *name, struct directory_mailbox *mailbox_r)
{
	struct buf why = { 0 };
	enum err err;

	buf_clear(name);
	err = user_names_folder(view, txn, typed, name, &why);
	buf_fini(&why);
	return !err && directory_mailbox_find(txn, buf_slice(name), mailbox_r);
}

/* `typed` is the user's name for it, an internal one, or an administrator's. */
static enum err explain_mailbox(struct question *q,
				const struct directory_user *user,
				struct slice typed)
{
	struct store_txn *txn = q->access.txn;
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct namespace_view admin;
	struct buf name = { 0 };
	bool found;

	user_names_view(q->settings, user->name, &view);
	admin = view;
	admin.admin = true;
	found = find_in_view(txn, &view, typed, &name, &mailbox) ||
		directory_mailbox_find(txn, typed, &mailbox) ||
		find_in_view(txn, &admin, typed, &name, &mailbox);
	view.admin = user->mailboxes == 0 &&
		     account_is_administrator(txn, user->name);
	if (found)
		field_set(q->result, "mailbox",
			  mailbox_json(q, &view, &mailbox));
	else
		buf_printf(
			q->why,
			"mailbox \"%.*s\" does not exist; give the name that "
			"the user's client shows, or one from `murderctl "
			"mailbox list`",
			SLICE_FMT(typed));
	buf_fini(&name);
	return found ? ERR_NONE : ERR_NOTFOUND;
}

/* ---- the name ---- */

static json_t *names_json(struct slice list)
{
	json_t *names = json_array();

	while (list.len > 0)
		field_append(names, slice_cut(&list, 0));
	return names;
}

static json_t *folders_json(struct store_txn *txn, const struct buf *ids)
{
	json_t *names = json_array();
	struct directory_mailbox folder;
	uint64_t id;

	for (size_t at = 0; at < ids->len; at += sizeof(id)) {
		memcpy(&id, ids->data + at, sizeof(id));
		if (directory_mailbox_find_id(txn, id, &folder) &&
		    !names_is_personal(folder.name))
			field_append(names, folder.name);
	}
	return names;
}

/* A list may be too long to expand on the loop, and to read. */
static void explain_alias(struct question *q, struct slice alias)
{
	struct store_txn *txn = q->access.txn;
	struct alias_members members = { 0 };
	enum err err;

	if (alias_is_list(txn, alias)) {
		field_set(q->result, "alias",
			  FIELDS("name", alias, "list", json_true(), "posters",
				 roster_members_json(NULL, txn, ROSTER_POSTER,
						     alias)));
		return;
	}
	err = alias_expand(q->settings, txn, alias, &members);
	if (err)
		field_set(q->result, "warning",
			  alias_explain_error(err, false));
	field_set(q->result, "alias",
		  FIELDS("name", alias, "users",
			 names_json(buf_slice(&members.users)), "outside",
			 names_json(buf_slice(&members.outside)), "folders",
			 folders_json(txn, &members.folders)));
	alias_members_fini(&members);
}

/* For a name that is neither a user with a record nor an alias. */
static enum err explain_unknown(struct question *q, struct slice typed)
{
	struct store_txn *txn = q->access.txn;
	struct directory_backend backend;
	struct recipient recipient;
	struct buf user = { 0 };
	enum directory_home home =
		foreign_route_user(q->settings, txn, typed, &user, &backend);

	buf_fini(&user);
	if (directory_home_has_backend(home)) {
		field_set(q->result, "backend", admin_string(backend.name));
	} else if (recipient_find_catch_all(txn, typed, &recipient)) {
		explain_alias(q, recipient.alias);
	} else {
		buf_printf(
			q->why, "\"%.*s\" is neither a user nor an alias%s",
			SLICE_FMT(typed),
			login_settings_are_external(q->settings)
				? " in the cluster; no account source was asked"
				: "");
		return ERR_NOTFOUND;
	}
	return ERR_NONE;
}

static enum err explain(struct question *q, struct slice typed,
			struct slice mailbox)
{
	struct store_txn *txn = q->access.txn;
	struct recipient found;
	bool known = recipient_find(q->settings, txn, typed, &found);

	if (known && found.alias.len == 0) {
		q->access.user = found.user.name;
		q->actor =
			actor_user(txn, user_names_site(q->settings),
				   found.user.name, found.user.id, PROOF_LOGIN);
		field_set(q->result, "user", user_report(txn, &found.user));
		return mailbox.data ? explain_mailbox(q, &found.user, mailbox)
				    : ERR_NONE;
	}
	if (mailbox.data) {
		buf_printf(q->why, "user \"%.*s\" does not exist%s",
			   SLICE_FMT(typed), known ? "; it is an alias" : "");
		return ERR_NOTFOUND;
	}
	if (!known)
		return explain_unknown(q, typed);
	explain_alias(q, found.alias);
	return ERR_NONE;
}

void admin_explain(struct admin_call *call)
{
	const struct settings *settings = call->node->settings;
	struct question q = {
		.settings = settings,
		.access.txn = call->txn,
		.access.default_domain = user_names_default_domain(settings),
		.result = admin_keep(call, json_object()),
		.why = admin_buf(call),
	};
	enum err err = explain(&q, admin_name(call),
			       admin_text_or_none(call, "mailbox"));

	if (err)
		admin_fail(call, err, "%s", buf_cstr(q.why));
	else
		admin_ok(call, json_incref(q.result));
}
