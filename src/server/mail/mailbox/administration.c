/*
 * Views, rights and commands of administrators. As in Cyrus, an INBOX stands
 * for its user.
 */
#include "server/mail/mailbox/administration.h"

#include "auth/keys.h"
#include "base/log_event.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "node/settings/new_folders.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/recipient/recipient.h"

/* ---- views ---- */

static bool owns(struct store_txn *txn, struct slice user, const char *folder)
{
	struct directory_mailbox mailbox;
	struct buf name = { 0 };
	bool found;

	names_add_inbox(user, &name);
	buf_add_str(&name, folder);
	found = directory_mailbox_find(txn, buf_slice(&name), &mailbox) ||
		directory_has_children(txn, buf_slice(&name));
	buf_fini(&name);
	return found;
}

static void choose_views(struct mail_user *user, struct store_txn *txn)
{
	struct slice name = buf_slice(&user->name);
	const struct permit cluster = permit_for_cluster(txn, &user->actor);
	struct slice local;

	if (!permit_allows(&cluster, ACTION_ADMINISTER))
		names_split_user(name, &local, &user->ns.admin_domain);
	user->ns.admin = !owns(txn, name, "");
	/* An own folder called "user" keeps that name. */
	user->sees_users = !user->ns.alternate || !owns(txn, name, ".user");
}

void administration_begin(struct mail_access *access, enum actor_proof proof)
{
	struct mail_user *user = &access->user;
	struct store_txn *txn;

	if (!node_read_begin(access->loop->node, 0, &txn))
		return;
	user->actor = actor_user(txn, user->actor.site, user->actor.name,
				 user->id, proof);
	if (actor_is_administrator(&user->actor))
		choose_views(user, txn);
	store_end(&txn);
}

bool administration_view(const struct mail_access *access, struct slice client,
			 struct namespace_view *view_r)
{
	const struct mail_user *user = &access->user;
	struct slice rest = client;
	struct slice head = slice_cut(&rest, (uint8_t)user->ns.separator);

	*view_r = user->ns;
	if (view_r->admin || !actor_is_administrator(&user->actor) ||
	    !user->sees_users || head.len == client.len ||
	    !slice_eq(head, SLICE_LIT("user")))
		return view_r->admin;
	/* Without those prefixes, all users write "user/". */
	view_r->admin = namespace_has_prefixes(view_r);
	return true;
}

/* ---- rights ---- */

struct access administration_access(const struct mail_access *access,
				    struct store_txn *txn)
{
	return (struct access){ txn, access->user.actor.name,
				access->user.ns.default_domain };
}

bool administration_manages(const struct mail_access *access,
			    struct store_txn *txn, struct slice name)
{
	const struct actor *actor = &access->user.actor;
	struct permit account = { 0 };
	struct buf owner = { 0 };

	if (names_is_root(name) && !names_is_owner(name, actor->name) &&
	    names_add_owner(name, &owner))
		account = permit_for_account(txn, actor, buf_slice(&owner));
	buf_fini(&owner);
	return permit_allows(&account, ACTION_MANAGE_ACCOUNT);
}

/* ---- users ---- */

static struct slice owner_of(const struct administration_command *out,
			     struct slice inbox)
{
	struct buf owner = { 0 };

	(void)names_add_owner(inbox, &owner);
	return arena_take(out->ask->arena, &owner);
}

/* SASLprep must not change the name: rights were checked for this one. */
static enum err check_new_user(const struct administration_command *out,
			       struct slice name)
{
	struct buf prepared = { 0 };
	struct buf why = { 0 };
	enum err err = name_rules_user(name, &why);

	if (!err && (auth_user_prepare(name, &prepared) ||
		     !slice_eq(buf_slice(&prepared), name))) {
		buf_add_str(&why, "has a character that SASLprep (RFC 4013) "
				  "forbids or replaces");
		err = ERR_INVALID;
	}
	if (err)
		out->ask->why = arena_printf(
			out->ask->arena, "the user name %s", buf_cstr(&why));
	buf_fini(&prepared);
	buf_fini(&why);
	return err;
}

/* A new name without a domain gets mail in other domains too. */
static bool exceeds_domain(const struct administration_command *out,
			   struct slice name)
{
	const struct permit cluster =
		permit_for_cluster(out->txn, &out->access->user.actor);
	struct directory_user user;

	return !slice_has(name, '@') &&
	       !permit_allows(&cluster, ACTION_MANAGE_CLUSTER) &&
	       !directory_user_find(out->txn, name, &user);
}

/*
 * An INBOX of this name must not take the mail of someone else. murderctl warns
 * of that; IMAP cannot. `user` is the one who is renamed, or empty.
 */
static enum err check_name_is_free(const struct administration_command *out,
				   struct slice name, struct slice user)
{
	struct directory_backend backend;
	struct directory_user holder;
	struct buf stored = { 0 };
	enum directory_home home =
		foreign_route_user(out->access->loop->node->settings, out->txn,
				   name, &stored, &backend);

	buf_fini(&stored);
	if (home != DIRECTORY_HOME_NONE && home != DIRECTORY_HOME_LOCAL)
		out->ask->why = "the name belongs to a foreign backend; use "
				"murderctl";
	else if (roster_name_hides_alias(out->txn, name,
					 out->access->user.ns.default_domain,
					 user))
		out->ask->why = "an alias has this name; use murderctl";
	else if (recipient_is_reserved(out->access->loop->node->settings,
				       out->txn, &out->access->user.actor, name,
				       &holder))
		out->ask->why = "the name is an address of an administrator or "
				"a service account";
	else if (exceeds_domain(out, name))
		out->ask->why = "this name would also apply in other domains; "
				"write it with its domain";
	else
		return ERR_NONE;
	return ERR_CANNOT;
}

enum err administration_add_user(struct administration_command *out,
				 struct slice inbox)
{
	const struct directory_user_add command = {
		.name = owner_of(out, inbox),
		.enabled = true,
		.folders = node_new_folders(out->access->loop->node),
	};
	const struct directory_create create = { .name = inbox };
	struct directory_user user;
	enum err err = check_name_is_free(out, command.name, SLICE_NONE);

	if (err)
		return err;
	if (directory_user_find(out->txn, command.name, &user)) {
		out->kind = DIRECTORY_CREATE;
		return directory_create_encode(&create, out->body);
	}
	out->kind = DIRECTORY_USER_ADD;
	err = check_new_user(out, command.name);
	return err ? err : directory_user_add_encode(&command, out->body);
}

enum err administration_remove_user(struct administration_command *out,
				    struct slice inbox)
{
	const struct directory_user_remove command = {
		.name = owner_of(out, inbox),
		.keep_ms = out->access->loop->node->settings->keep_deleted_ms,
		.in_steps = true,
	};

	out->kind = DIRECTORY_USER_REMOVE;
	return directory_user_remove_encode(&command, out->body);
}

enum err administration_rename_user(struct administration_command *out,
				    struct slice from, struct slice to,
				    struct directory_user_rename *rename_r)
{
	struct slice name = owner_of(out, to);
	struct directory_user user;
	enum err err;

	out->kind = DIRECTORY_USER_RENAME;
	if (!directory_user_find(out->txn, owner_of(out, from), &user))
		return ERR_NOTFOUND;
	err = check_new_user(out, name);
	if (!err)
		err = check_name_is_free(out, name, user.name);
	*rename_r = (struct directory_user_rename){
		.from = arena_slice(out->ask->arena, user.name),
		.to = name,
		.id = user.id,
	};
	return err;
}

static void log_owner(struct log_event *event, const char *key,
		      struct slice inbox)
{
	struct buf owner = { 0 };

	if (names_add_owner(inbox, &owner))
		log_event_text(event, key, buf_slice(&owner));
	buf_fini(&owner);
}

void administration_log(struct mail_access *access, uint16_t kind,
			struct slice inbox, struct slice to)
{
	const char *name = kind == DIRECTORY_USER_ADD      ? "user_add"
			   : kind == DIRECTORY_USER_REMOVE ? "user_remove"
							   : "user_rename";
	struct log_event event;

	if (access->hooks->log_begin)
		access->hooks->log_begin(access, name, &event);
	else
		log_event_begin(&event, name);
	log_owner(&event, "user", inbox);
	log_owner(&event, "to", to);
	log_event_text(&event, "by", access->user.actor.name);
	log_event_write(&event, LOG_LEVEL_INFO);
}
