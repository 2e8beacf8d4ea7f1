/*
 * What the migrator asks the directory: where a tree lives, whether it may be
 * switched, and who else reads it.
 */
#include "auth/keys.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/migration/way_back.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/left_behind.h"
#include "server/migration/migrate/migrator_impl.h"
#include "server/migration/migrate/source_names.h"

bool migrator_read(struct migrator *migrator, struct store_txn **txn_r)
{
	if (node_read_begin(migrator->node, 0, txn_r))
		return true;
	migrator_fail(migrator, ERR_UNAVAILABLE, MIGRATOR_UNREADABLE);
	return false;
}

bool migrator_read_end(struct migrator *migrator, struct store_txn **txnp)
{
	bool good = store_txn_error(*txnp) == ERR_NONE;

	store_end(txnp);
	if (!good)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the directory is damaged on this node; see "
			      "`murderctl status`");
	return good;
}

void migrator_finding(struct migrator *migrator, enum finding_kind kind,
		      enum pull_severity severity, struct slice folder,
		      const char *format, ...)
{
	const struct finding finding = { .kind = kind,
					 .severity = severity,
					 .folder = folder };
	va_list args;

	va_start(args, format);
	finding_set_vadd(&migrator->findings, finding, format, args);
	va_end(args);
}

/* Walks the mailboxes below the top of the tree. */
static void walk_tree(struct migrator *migrator, struct store_txn *txn,
		      struct directory_walk *walk)
{
	directory_mailbox_walk(
		walk, txn,
		slice_str(arena_printf(&migrator->arena, "%.*s.",
				       SLICE_FMT(migrator->top))),
		SLICE_NONE);
}

/* ---- where it lives ---- */

static enum err locate_user(struct migrator *migrator, struct store_txn *txn,
			    enum directory_home *home_r, struct buf *why)
{
	struct slice typed = migrator->request.name;
	struct buf prepared = { 0 };
	struct buf name = { 0 };
	enum err err = ERR_NONE;

	if (auth_user_prepare(typed, &prepared) == ERR_NONE)
		typed = buf_slice(&prepared);
	typed = foreign_route_present_name(migrator->node->settings, txn,
					   migrator->request.from, typed);
	*home_r = foreign_route_user(migrator->node->settings, txn, typed,
				     &name, &migrator->backend);
	migrator->user = arena_slice(&migrator->arena, buf_slice(&name));
	buf_clear(&name);
	if (*home_r != DIRECTORY_HOME_LOCAL &&
	    *home_r != DIRECTORY_HOME_ASSIGNED)
		err = name_rules_user(migrator->user, &name);
	if (err) {
		buf_printf(why, "the name %s", buf_cstr(&name));
	} else {
		names_add_inbox(migrator->user, &name);
		migrator->top = arena_slice(&migrator->arena, buf_slice(&name));
	}
	buf_fini(&prepared);
	buf_fini(&name);
	return err;
}

/* A new public folder goes into the domain in which its reader will see it. */
static struct slice in_readers_domain(struct migrator *migrator,
				      struct store_txn *txn, struct slice name)
{
	const struct settings *settings = migrator->node->settings;
	struct slice reader = migrator->request.reader;
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct directory_user user;
	struct slice domain;

	if (user_names_resolve(settings, txn, reader, &user))
		reader = user.name;
	user_names_view(settings, reader, &view);
	domain = source_shared_domain(&view, reader);
	if (domain.len == 0 || names_check(name) ||
	    names_domain(name).len > 0 ||
	    directory_mailbox_find(txn, name, &mailbox) ||
	    directory_has_children(txn, name))
		return name;
	return slice_str(arena_printf(&migrator->arena, "%.*s!%.*s",
				      SLICE_FMT(domain), SLICE_FMT(name)));
}

/* Cyrus's tools write `example.org!news` as "news@example.org". */
static struct slice internal_name(struct migrator *migrator,
				  struct store_txn *txn)
{
	struct slice typed = migrator->request.name;
	struct directory_mailbox mailbox;
	struct slice domain;
	struct slice local;
	struct slice name;

	names_split_user(typed, &local, &domain);
	if (domain.len == 0)
		return typed;
	name = slice_str(arena_printf(&migrator->arena, "%.*s!%.*s",
				      SLICE_FMT(domain), SLICE_FMT(local)));
	if (directory_mailbox_find(txn, name, &mailbox) ||
	    directory_has_children(txn, name))
		return name;
	/* Without MUPDATE, only the reader's domain confirms this reading. */
	return slice_has_suffix(migrator->request.reader,
				slice_from(typed, local.len))
		       ? name
		       : typed;
}

static enum err locate_shared(struct migrator *migrator, struct store_txn *txn,
			      enum directory_home *home_r, struct buf *why)
{
	struct slice top =
		in_readers_domain(migrator, txn, internal_name(migrator, txn));
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (names_check(top) || names_is_personal(top) || !names_is_root(top)) {
		buf_add_str(why, "this is not the internal name of a top-level "
				 "shared folder, such as news or "
				 "example.org!news");
		return ERR_INVALID;
	}
	migrator->top = top;
	walk_tree(migrator, txn, &walk);
	if (directory_mailbox_find(txn, top, &mailbox) ||
	    directory_subtree_next(&walk, &mailbox))
		*home_r = directory_mailbox_home(txn, &mailbox,
						 &migrator->backend);
	else if (directory_backend_default(txn, &migrator->backend))
		*home_r = DIRECTORY_HOME_DEFAULT;
	else
		*home_r = DIRECTORY_HOME_NONE;
	directory_walk_end(&walk);
	return ERR_NONE;
}

static enum err choose_backend(struct migrator *migrator, struct store_txn *txn,
			       enum directory_home home, struct buf *why)
{
	struct slice from = migrator->request.from;
	struct directory_backend named;

	if (from.len > 0 && !directory_backend_find(txn, from, &named)) {
		buf_printf(why, "there is no backend \"%.*s\"",
			   SLICE_FMT(from));
		return ERR_NOTFOUND;
	}
	if (way_back_has_left(txn, migrator->top)) {
		buf_add_str(why, "`migrate back` has left a frozen copy here; "
				 "see \"Moving again\" in going-back.md");
		return ERR_CANNOT;
	}
	if (home == DIRECTORY_HOME_LOCAL)
		return ERR_EXISTS;
	if (home == DIRECTORY_HOME_UNREACHABLE) {
		buf_add_str(why, "MUPDATE lists it as reserved, or on a server "
				 "that `murderctl backend add` has not added");
		return ERR_UNAVAILABLE;
	}
	if (from.len == 0 && home == DIRECTORY_HOME_NONE) {
		buf_add_str(why, "it is not known here, and there is no "
				 "default backend; name one with --from");
		return ERR_NOTFOUND;
	}
	if (from.len == 0)
		return ERR_NONE;
	if (home != DIRECTORY_HOME_NONE && home != DIRECTORY_HOME_DEFAULT &&
	    !slice_eq(named.name, migrator->backend.name)) {
		buf_printf(why, "it lives on the backend %.*s, not on %.*s",
			   SLICE_FMT(migrator->backend.name), SLICE_FMT(from));
		return ERR_INVALID;
	}
	if (migrator->request.assign_only &&
	    (home == DIRECTORY_HOME_NONE ||
	     !slice_eq(named.name, migrator->backend.name))) {
		buf_add_str(why, "it is not known here; use `murderctl user "
				 "set --backend`");
		return ERR_NOTFOUND;
	}
	migrator->backend = named;
	return ERR_NONE;
}

/*
 * Cyrus shows a user of a domain the shared folders of that domain, without the
 * domain. They must not be taken for another domain's folders of the same name.
 */
static enum err check_reader(struct migrator *migrator, struct buf *why)
{
	struct slice reader = migrator->request.reader.len > 0
				      ? migrator->request.reader
				      : migrator->backend.user;
	struct slice domain;
	struct slice local;

	names_split_user(reader, &local, &domain);
	if (domain.len > 0 &&
	    slice_eq_nocase(domain, names_domain(migrator->top)))
		return ERR_NONE;
	migrator->all_domains = true;
	if (domain.len == 0 ||
	    slice_eq_nocase(domain, user_names_default_domain(
					    migrator->node->settings)))
		return ERR_NONE;
	buf_printf(why,
		   "%.*s is in another domain than the folder; name a user of "
		   "the folder's domain with --user",
		   SLICE_FMT(reader));
	return ERR_INVALID;
}

enum err migrator_locate(struct migrator *migrator, struct store_txn *txn,
			 struct buf *why)
{
	enum directory_home home = DIRECTORY_HOME_NONE;
	enum err err = migrator->request.shared
			       ? locate_shared(migrator, txn, &home, why)
			       : locate_user(migrator, txn, &home, why);

	if (!err)
		err = choose_backend(migrator, txn, home, why);
	if (err) {
		migrator->backend = (struct directory_backend){ 0 };
		return err;
	}
	directory_backend_keep(&migrator->backend, &migrator->arena);
	migrator->located = home == DIRECTORY_HOME_LOCATED;
	if (migrator->backend.user.len > 0 ||
	    migrator->request.password.len > 0)
		return migrator->located && migrator->request.shared
			       ? check_reader(migrator, why)
			       : ERR_NONE;
	buf_printf(why,
		   "the backend %.*s has no proxy user; give it one with "
		   "`murderctl backend set --user`, or give this user's "
		   "password with --passwords",
		   SLICE_FMT(migrator->backend.name));
	return ERR_CANNOT;
}

/* ---- whether it may be switched ---- */

static enum err read_relayed(struct flow *flow, struct store_txn *txn)
{
	struct migrator *migrator = flow->owner;
	struct directory_account account;
	struct directory_walk walk;
	bool found = false;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_account_next(&walk, &account))
		found = slice_eq_nocase(account.backend,
					migrator->backend.name);
	buf_clear(&migrator->relayed_user);
	if (found)
		buf_add_slice(&migrator->relayed_user, account.user);
	directory_walk_end(&walk);
	return ERR_NONE;
}

struct flow_next migrator_find_relayed(struct migrator *migrator, unsigned next)
{
	if (!migrator->request.shared || migrator->request.accept_loss ||
	    migrator->located)
		return flow_go(&migrator->flow, next);
	return flow_read_on_pool(&migrator->flow, 0, read_relayed, next);
}

/* Relayed users see only the old copy of a shared folder. */
static enum err check_relayed(const struct migrator *migrator, struct buf *why)
{
	struct slice user = buf_slice(&migrator->relayed_user);

	if (user.len == 0)
		return ERR_NONE;
	buf_printf(why,
		   "users such as %.*s still live on %.*s and would go "
		   "on using the old copy; migrate them first, or use "
		   "--accept-loss",
		   SLICE_FMT(user), SLICE_FMT(migrator->backend.name));
	return ERR_INUSE;
}

static bool is_on_source(const struct migrator *migrator, struct store_txn *txn,
			 const struct directory_mailbox *mailbox)
{
	struct directory_backend backend;

	return directory_mailbox_home(txn, mailbox, &backend) ==
		       DIRECTORY_HOME_LOCATED &&
	       slice_eq(backend.name, migrator->backend.name);
}

/*
 * Cyrus hides folders from a reader without the lookup right, and some from an
 * administrator if another domain has the same name. After the switch they
 * could not follow. Folders are counted, because a copy may have another name.
 */
static enum err check_all_listed(struct migrator *migrator,
				 struct store_txn *txn, struct buf *why)
{
	uint64_t copied = pull_report(migrator->pull, NULL, NULL).folders;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	uint64_t count = directory_mailbox_find(txn, migrator->top, &mailbox);

	/* Until the hold, folders come and go. */
	if (migrator->hold == 0 && !migrator->request.dry_run)
		return ERR_NONE;
	walk_tree(migrator, txn, &walk);
	while (directory_subtree_next(&walk, &mailbox))
		count += is_on_source(migrator, txn, &mailbox);
	directory_walk_end(&walk);
	if (count <= copied)
		return ERR_NONE;
	buf_printf(why,
		   "%.*s shows only %llu of its %llu folders; --user names a "
		   "user who can read them all",
		   SLICE_FMT(migrator->backend.name),
		   (unsigned long long)copied, (unsigned long long)count);
	return ERR_CANNOT;
}

enum err migrator_check_switch(struct migrator *migrator, struct store_txn *txn,
			       struct buf *why)
{
	const struct migrator_request *request = &migrator->request;
	struct directory_user user;

	if (request->shared && request->accept_loss)
		return ERR_NONE;
	if (request->shared)
		return migrator->located ? check_all_listed(migrator, txn, why)
					 : check_relayed(migrator, why);
	if (request->no_password || request->password.len > 0 ||
	    login_settings_are_external(migrator->node->settings) ||
	    (directory_user_find(txn, migrator->user, &user) &&
	     (user.keys.iterations > 0 || user.keys.hash.len > 0)))
		return ERR_NONE;
	buf_add_str(why, "the user has no password here and could not log in; "
			 "wait for login.learn, run `murderctl user passwd`, "
			 "or use --no-password");
	return ERR_CANNOT;
}

/* ---- other users ---- */

struct search {
	struct migrator *migrator;
	struct store_txn *txn;
	bool anyone;
};

static void add_reader(struct migrator *migrator,
		       const struct directory_user *user)
{
	if (slice_eq(user->name, migrator->user))
		return;
	for (size_t i = 0; i < migrator->reader_count; i++) {
		if (migrator->readers[i].id == user->id)
			return;
	}
	if (migrator->reader_count == MIGRATOR_READERS_MAX) {
		migrator->too_many_readers = true;
		return;
	}
	migrator->readers[migrator->reader_count++] = (struct migrator_reader){
		.name = arena_slice(&migrator->arena, user->name),
		.id = user->id,
	};
}

static void add_named_readers(void *arg, struct slice name unused_arg,
			      struct slice acl)
{
	struct search *search = arg;
	struct directory_user user;
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (entry.negative || !(entry.rights & RIGHT_READ))
			continue;
		if (slice_eq(entry.identifier, SLICE_LIT("anyone")))
			search->anyone = true;
		else if (user_names_resolve(search->migrator->node->settings,
					    search->txn, entry.identifier,
					    &user))
			add_reader(search->migrator, &user);
	}
}

void migrator_find_readers(struct migrator *migrator, struct store_txn *txn)
{
	struct search search = { .migrator = migrator, .txn = txn };
	struct directory_backend backend;
	struct directory_walk walk;
	struct directory_user user;

	migrator->readers = arena_zalloc(&migrator->arena, MIGRATOR_READERS_MAX,
					 sizeof(*migrator->readers));
	migrator->reader_count = 0;
	migrator->readers_done = 0;
	migrator->readers_failed = 0;
	pull_each_acl(migrator->pull, add_named_readers, &search);
	for (struct slice rest = comparison_readers(migrator->comparison);
	     rest.len > 0;) {
		if (directory_user_find(txn, slice_cut(&rest, 0), &user))
			add_reader(migrator, &user);
	}
	if (!search.anyone || !migrator->request.shared)
		return;
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (!migrator->too_many_readers &&
	       directory_user_next(&walk, &user)) {
		/* Accounts of servers have no mail anywhere. */
		if (user.mailboxes > 0 ||
		    directory_user_home(txn, user.name, &backend) !=
			    DIRECTORY_HOME_LOCAL)
			add_reader(migrator, &user);
	}
	directory_walk_end(&walk);
}

/* A relayed user sees only the old server, and so the old copy. */
static void report_sharing(void *arg, struct slice name, struct slice acl)
{
	struct search *search = arg;
	struct migrator *migrator = search->migrator;
	struct directory_backend backend;
	struct buf user = { 0 };
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		buf_clear(&user);
		if (entry.negative ||
		    slice_eq(entry.identifier, SLICE_LIT("owner")) ||
		    foreign_route_user(migrator->node->settings, search->txn,
				       entry.identifier, &user,
				       &backend) == DIRECTORY_HOME_LOCAL ||
		    slice_eq(buf_slice(&user), migrator->user))
			continue;
		migrator_finding(migrator, FINDING_SHARING, PULL_NOTE, name,
				 "shared with %.*s; users who are still on the "
				 "old server can only read its old copy, so "
				 "migrate them now",
				 SLICE_FMT(entry.identifier));
	}
	buf_fini(&user);
}

static void report_unlisted(struct migrator *migrator,
			    const struct directory_mailbox *mailbox)
{
	migrator_finding(migrator, FINDING_MAIL_LEFT, PULL_NOTE, mailbox->name,
			 "not copied and still at %.*s: %.*s does not list it "
			 "under this name",
			 SLICE_FMT(mailbox->location),
			 SLICE_FMT(migrator->backend.name));
}

static void report_left_behind(struct migrator *migrator, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (directory_mailbox_find(txn, migrator->top, &mailbox) &&
	    mailbox.group == 0 &&
	    !pull_has_folder(migrator->pull, mailbox.name))
		report_unlisted(migrator, &mailbox);
	walk_tree(migrator, txn, &walk);
	while (directory_subtree_next(&walk, &mailbox)) {
		enum source_dav dav = source_name_dav(mailbox.name);

		if (mailbox.group != 0 ||
		    left_behind_moves_as_scripts(&migrator->backend,
						 mailbox.name) ||
		    pull_has_folder(migrator->pull, mailbox.name) ||
		    pull_leaves_out(migrator->pull, mailbox.name))
			continue;
		if (dav == SOURCE_DAV_COLLECTION)
			migrator_finding(migrator, FINDING_OTHER, PULL_NOTE,
					 mailbox.name, PULL_COLLECTION_NOTE);
		else if (dav == SOURCE_DAV_NONE)
			report_unlisted(migrator, &mailbox);
	}
	directory_walk_end(&walk);
}

void migrator_report_directory(struct migrator *migrator, struct store_txn *txn)
{
	struct search search = { .migrator = migrator, .txn = txn };

	if (migrator->located) {
		report_left_behind(migrator, txn);
	} else if (!migrator->request.shared) {
		pull_each_acl(migrator->pull, report_sharing, &search);
	}
}
