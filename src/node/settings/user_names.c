/*
 * Names of users and folders by this node's settings. A failure of the
 * transaction looks like an absent user; the transaction keeps the error.
 */
#include "node/settings/user_names.h"

#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/login_settings.h"

struct slice user_names_default_domain(const struct settings *settings)
{
	return settings->default_domain ? slice_str(settings->default_domain)
					: SLICE_NONE;
}

bool user_names_resolve(const struct settings *settings, struct store_txn *txn,
			struct slice typed, struct directory_user *user_r)
{
	return directory_user_resolve(
		txn, typed, user_names_default_domain(settings), user_r);
}

struct slice user_names_current(const struct settings *settings,
				struct store_txn *txn, struct slice typed,
				struct arena *arena)
{
	struct slice local, domain, other, name;
	struct domain_rename rename;
	struct directory_user user;

	names_split_user(typed, &local, &domain);
	if (domain.len == 0)
		domain = user_names_default_domain(settings);
	other = domain_other_name(txn, domain);
	if (other.len == 0 || local.len == 0 || slice_has(typed, '\0') ||
	    user_names_resolve(settings, txn, typed, &user))
		return typed;
	/* From an earlier name to the new one, and on to the old one. */
	for (unsigned hops = 0; hops < 2 && other.len > 0; hops++) {
		name = name_in_domain(typed, other, arena);
		if (user_names_resolve(settings, txn, name, &user))
			return name;
		other = domain_other_name(txn, other);
	}
	/*
	 * An unknown name changes too, or salts and the throttle would show who
	 * exists. But an account source may not have the new names yet.
	 */
	other = domain_successor(txn, domain);
	if (other.len == 0 || (domain_rename_get(txn, &rename) &&
			       login_settings_are_external(settings)))
		return typed;
	name = name_in_domain(typed, other, arena);
	return name.len <= NAMES_USER_MAX ? name : typed;
}

void user_names_add_key(const struct settings *settings, struct slice typed,
			struct buf *out)
{
	user_name_add_key(typed, user_names_default_domain(settings), out);
}

void user_names_view(const struct settings *settings, struct slice user,
		     struct namespace_view *view_r)
{
	namespace_init(view_r, user);
	view_r->separator = settings->separator;
	view_r->alternate = settings->altnamespace;
	view_r->others = slice_str(settings->others_prefix);
	view_r->shared = slice_str(settings->shared_prefix);
	view_r->layout = (struct namespace_layout){
		.owner = (enum namespace_owner)settings->owner_form,
		.others_inbox = settings->others_inbox,
		.always_prefixes = settings->always_prefixes,
	};
	view_r->shared_by_all = !settings->shared_by_domain;
	view_r->default_domain = user_names_default_domain(settings);
}

static enum err translate(const struct namespace_view *view,
			  struct slice folder, struct buf *name,
			  struct buf *why)
{
	struct buf composed = { 0 };
	enum err err;

	if (unicode_nfc(folder, &composed)) {
		buf_add_str(why, "contains ");
		(void)printable_add_fault(folder, why);
		return ERR_INVALID;
	}
	err = namespace_to_internal(view, buf_slice(&composed), name);
	if (err == ERR_NOTFOUND)
		buf_add_str(why, "is the prefix of a namespace");
	else if (err)
		namespace_explain(view, buf_slice(&composed), why);
	buf_fini(&composed);
	return err;
}

enum err user_names_folder(const struct namespace_view *view,
			   struct store_txn *txn, struct slice folder,
			   struct buf *name, struct buf *why)
{
	enum err err = translate(view, folder, name, why);

	if (err)
		return err;
	if (!names_is_owner(buf_slice(name), view->user))
		directory_mailbox_resolve(txn, view->default_domain, name);
	return names_explain(buf_slice(name), why);
}

struct access_site user_names_site(const struct settings *settings)
{
	return (struct access_site){
		.default_domain = user_names_default_domain(settings),
		.shared_by_domain = settings->shared_by_domain,
		.has_admin_page = settings->admin_page,
		.has_sources = login_settings_are_external(settings),
	};
}
