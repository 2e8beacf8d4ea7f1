/*
 * A user's folder list on the old server and here: names, special uses, and the
 * folders of others.
 */
#include "base/slice_set.h"
#include "cluster/access/access.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/compare/differences.h"

#define PARENTS_NAMED_MAX 20 /* in one finding; the rest are counted */

struct finding differences_finding(const struct differences *diff,
				   enum finding_kind kind, struct slice folder)
{
	return (struct finding){ .kind = kind,
				 .folder = folder,
				 .user = diff->view->source.user };
}

/* ---- names ---- */

static void report_vanished(struct differences *diff,
			    const struct old_folder *old, const char *why)
{
	finding_set_add(
		diff->findings,
		differences_finding(diff, FINDING_NAMES, old->name.text),
		"\"%.*s\" disappears from the folder list of %.*s; the old "
		"server lists it %s",
		SLICE_FMT(old->shown), SLICE_FMT(diff->view->source.user), why);
}

void differences_report_name(struct differences *diff,
			     const struct old_folder *old)
{
	struct slice user = diff->view->source.user;
	struct slice name = old->name.text;
	const struct source_folder names = { old->raw.text, old->shown, name };
	struct renamed_folders *renamed;
	struct namespace_view here;
	struct buf text = { 0 };

	user_names_view(diff->settings, user, &here);
	renamed = &diff->renamed[namespace_kind_of(&here, name)];
	if (!namespace_to_client(&here, name, &text))
		return;
	if (!old->listed && old->rights & RIGHT_LOOKUP)
		finding_set_add(diff->findings,
				differences_finding(diff, FINDING_NAMES, name),
				"appears in the folder list of %.*s; the old "
				"server grants access but does not list it",
				SLICE_FMT(user));
	/* LSUB hides the name too if dovecot-acl-list lacks it. */
	if (!old->listed && old->rights & RIGHT_LOOKUP && diff->view->dovecot &&
	    !old->subscribed) {
		struct finding finding =
			differences_finding(diff, FINDING_SUBSCRIPTIONS, name);

		finding.cure = "subscribe to it again after the switch";
		finding_set_add(
			diff->findings, finding,
			"%.*s may lose a subscription to it, as the old "
			"server does not list it",
			SLICE_FMT(user));
	}
	if (old->listed && old->has_rights && !(old->rights & RIGHT_LOOKUP) &&
	    !names_is_owner(name, user))
		report_vanished(diff, old, "without the right l");
	if (old->listed && !slice_eq(old->shown, buf_slice(&text)) &&
	    renamed->count++ == 0) {
		renamed->example =
			arena_printf(&diff->arena, "\"%.*s\" becomes \"%s\"",
				     SLICE_FMT(old->shown), buf_cstr(&text));
		buf_clear(&text);
		if (!old->altered)
			source_name_cure(&diff->view->source, names, &here,
					 &text);
		renamed->cure =
			arena_printf(&diff->arena, "%s", buf_cstr(&text));
	}
	buf_fini(&text);
}

/* The text names no user, so that all readers of a tree share one finding. */
void differences_end(struct differences *diff)
{
	for (size_t i = 0; i < ARRAY_LEN(diff->renamed); i++) {
		const struct renamed_folders *renamed = &diff->renamed[i];
		const struct finding finding = { .kind = FINDING_NAMES,
						 .cure = renamed->cure };

		if (renamed->count > 0)
			finding_set_add(
				diff->findings, finding,
				"clients see new names for %llu %sfolder%s "
				"(%s) and download them again",
				(unsigned long long)renamed->count,
				i == NAMESPACE_PERSONAL ? "" : "shared ",
				renamed->count == 1 ? "" : "s",
				renamed->example);
	}
	arena_fini(&diff->arena);
}

void differences_report_nameless(struct differences *diff)
{
	TREE_FOREACH (&diff->view->by_raw, it) {
		const struct old_folder *old = old_folder_by_raw(it);
		struct finding finding = differences_finding(
			diff,
			old->listed ? FINDING_MAIL_LEFT : FINDING_SUBSCRIPTIONS,
			SLICE_NONE);

		finding.cure = old->listed ? "rename it on the old server" : "";
		if (old->name.text.len == 0)
			finding_set_add(diff->findings, finding,
					"the %s \"%.*s\" is left out: no "
					"folder can have that name here",
					old->listed ? "folder"
						    : "subscription to",
					SLICE_FMT(old->shown));
	}
}

static void report_shared_placeholders(struct differences *diff)
{
	const struct old_view *view = diff->view;

	for (struct slice rest = buf_slice(&view->shared_placeholders);
	     rest.len > 0;) {
		struct slice prefix = slice_cut(&rest, 0);
		struct slice name = slice_first(prefix, prefix.len - 1);

		if (!old_view_lists_below(view, prefix))
			finding_set_add(
				diff->findings,
				differences_finding(diff, FINDING_LEFT_OUT,
						    SLICE_NONE),
				"\"%.*s\" is left out for %.*s: it cannot hold "
				"mail (\\Noselect) and shows no subfolder",
				SLICE_FMT(name), SLICE_FMT(view->source.user));
	}
}

/* Such a name is listed here only if the pattern omits its subfolders. */
static void report_parents(struct differences *diff)
{
	const struct old_view *view = diff->view;
	struct finding finding =
		differences_finding(diff, FINDING_LEFT_OUT, SLICE_NONE);
	struct slice_set parents = { 0 };
	struct buf names = { 0 };
	size_t count = 0;

	for (struct slice rest = buf_slice(&view->levels); rest.len > 0;) {
		struct slice prefix = slice_cut(&rest, 0);
		struct slice name = slice_first(prefix, prefix.len - 1);

		if (old_view_lists_below(view, prefix) &&
		    slice_set_add(&parents, name) &&
		    ++count <= PARENTS_NAMED_MAX)
			buf_printf(&names, "%s\"%.*s\"", count > 1 ? ", " : "",
				   SLICE_FMT(name));
	}
	if (count > PARENTS_NAMED_MAX)
		buf_printf(&names, " and %zu more", count - PARENTS_NAMED_MAX);
	if (count > 0)
		finding_set_add(
			diff->findings, finding,
			"LIST \"*\" no longer shows %.*s these parent "
			"folders, which cannot hold mail (\\Noselect): %s",
			SLICE_FMT(finding.user), buf_cstr(&names));
	slice_set_fini(&parents);
	buf_fini(&names);
}

void differences_report_placeholders(struct differences *diff)
{
	if (!diff->view->only_tree)
		report_parents(diff);
	report_shared_placeholders(diff);
	for (struct slice rest = buf_slice(&diff->view->placeholders);
	     rest.len > 0;) {
		const struct finding finding = {
			.kind = FINDING_LEFT_OUT,
			.folder = slice_cut(&rest, 0),
			.cure = "create it after the switch if it is needed",
		};

		if (!old_view_find(diff->view, finding.folder) &&
		    !old_view_has_children(diff->view, finding.folder))
			finding_set_add(
				diff->findings, finding,
				"is left out: it cannot hold mail (\\Noselect) "
				"and has no subfolder that can");
	}
}

static void report_added_subscriptions(struct differences *diff,
				       uint64_t user_id)
{
	struct slice_set there = { 0 };
	struct directory_walk walk;
	struct slice name;

	TREE_FOREACH (&diff->view->by_raw, it) {
		if (old_folder_by_raw(it)->subscribed)
			(void)slice_set_add(&there,
					    old_folder_by_raw(it)->name.text);
	}
	directory_subscription_walk(&walk, diff->txn, user_id, SLICE_NONE);
	while (directory_subscription_next(&walk, &name)) {
		if (!slice_set_has(&there, name))
			finding_set_add(
				diff->findings,
				differences_finding(diff, FINDING_SUBSCRIPTIONS,
						    name),
				"%.*s is subscribed to it only here",
				SLICE_FMT(diff->view->source.user));
	}
	directory_walk_end(&walk);
	slice_set_fini(&there);
}

/* `user add` and `user import` make and subscribe the default folders. */
void differences_report_additions(struct differences *diff, struct slice top)
{
	const char *below = arena_printf(&diff->arena, "%.*s.", SLICE_FMT(top));
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct directory_user user;

	if (!directory_user_find(diff->txn, diff->view->source.user, &user))
		return;
	report_added_subscriptions(diff, user.id);
	directory_mailbox_walk(&walk, diff->txn, slice_str(below), SLICE_NONE);
	while (directory_subtree_next(&walk, &mailbox)) {
		if (directory_is_served(&mailbox) &&
		    source_name_dav(mailbox.name) == SOURCE_DAV_NONE &&
		    !old_view_find(diff->view, mailbox.name))
			finding_set_add(
				diff->findings,
				differences_finding(diff, FINDING_NAMES,
						    mailbox.name),
				"appears in the folder list of %.*s; it exists "
				"only here",
				SLICE_FMT(user.name));
	}
	directory_walk_end(&walk);
}

/* ---- special use ---- */

void differences_report_use(struct differences *diff,
			    const struct old_folder *old,
			    const struct directory_mailbox *mailbox)
{
	struct finding finding =
		differences_finding(diff, FINDING_SPECIAL_USE, mailbox->name);
	bool own = names_is_owner(mailbox->name, finding.user);
	unsigned here = special_use_of(diff->settings, diff->txn, mailbox,
				       finding.user);

	if (own)
		finding.cure = "give folders their use by name with the "
			       "special_use settings";
	for (unsigned use = 1; old->listed && use < 1U << DIRECTORY_USES;
	     use <<= 1) {
		if ((here ^ old->special_use) & use)
			finding_set_add(diff->findings, finding,
					"is marked %s for %.*s only %s",
					imap_special_use_name(
						(enum imap_special_use)use),
					SLICE_FMT(finding.user),
					here & use ? "here"
						   : "on the old server");
	}
}

/* ---- the folders of others ---- */

/* A backend of a Cyrus murder does not show the folders of other backends. */
static void expect_shared_with(const struct settings *settings,
			       struct store_txn *txn,
			       const struct identity *who,
			       struct old_view *view)
{
	const struct differences diff = { .settings = settings,
					  .txn = txn,
					  .view = view };
	const struct access access = { txn, who->user,
				       user_names_default_domain(settings) };
	struct directory_shared_walk walk;
	struct directory_mailbox mailbox;
	struct slice name;

	directory_shared_walk(&walk, txn, who, 0);
	while (directory_shared_next(&walk, &name)) {
		if (!names_is_owner(name, who->user) &&
		    directory_mailbox_find(txn, name, &mailbox) &&
		    access_rights(&access, &mailbox) & RIGHTS_REVEALING &&
		    differences_can_name(&diff, name) &&
		    directory_is_served(&mailbox) &&
		    directory_uidvalidity_was_used(txn, name,
						   mailbox.uidvalidity, 0) &&
		    !directory_tree_was_migrated(txn, name)) {
			buf_add_slice(&view->expected, name);
			buf_add_octet(&view->expected, 0);
		}
	}
	directory_shared_walk_end(&walk);
}

void differences_expect_shared(const struct settings *settings,
			       struct store_txn *txn, struct old_view *view)
{
	const struct access access = { txn, view->source.user,
				       user_names_default_domain(settings) };
	struct slice groups[IDENTITY_GROUPS_MAX];
	struct buf identifiers = { 0 };
	struct slice rest;

	access_add_group_identifiers(&access, &identifiers);
	rest = buf_slice(&identifiers);
	do {
		struct identity who = { access.user, groups, 0 };

		while (rest.len > 0 && who.group_count < IDENTITY_GROUPS_MAX)
			groups[who.group_count++] = slice_cut(&rest, 0);
		expect_shared_with(settings, txn, &who, view);
	} while (rest.len > 0);
	buf_fini(&identifiers);
}

/* An ACL that was changed here since the switch may differ on purpose. */
static enum pull_severity severity_of(const struct directory_mailbox *mailbox)
{
	return mailbox->changed_index == mailbox->created_index ? PULL_LOSS
								: PULL_NOTE;
}

/* `user import` makes folders, which the owner's migration replaces. */
static bool awaits_migration(const struct differences *diff,
			     const struct directory_mailbox *mailbox)
{
	return names_is_personal(mailbox->name) &&
	       !directory_tree_is_adopted(diff->txn,
					  names_root(mailbox->name)) &&
	       !(differences_rights_here(diff, mailbox) & RIGHTS_REVEALING);
}

static void report_absent(struct differences *diff, struct slice name)
{
	struct slice root = names_root(name);
	struct finding finding =
		differences_finding(diff, FINDING_SHARING, root);
	struct directory_mailbox top;

	if (directory_mailbox_find(diff->txn, root, &top) &&
	    !awaits_migration(diff, &top)) {
		finding.folder = name;
		finding.cure = "";
	} else if (!names_is_personal(name)) {
		finding.cure = arena_printf(&diff->arena,
					    "after the users, run `murderctl "
					    "migrate shared %.*s --user USER`",
					    SLICE_FMT(names_local(root)));
	}
	finding_set_add(diff->findings, finding,
			"%.*s has access to it on the old server, but it is "
			"not in this cluster",
			SLICE_FMT(finding.user));
}

void differences_report_shared(struct differences *diff)
{
	const struct old_view *view = diff->view;
	struct directory_mailbox mailbox;

	TREE_FOREACH (&view->by_name, it) {
		const struct old_folder *old = old_folder_by_name(it);
		struct slice name = old->name.text;

		if (names_is_owner(name, view->source.user))
			continue;
		if (!view->source.cyrus)
			differences_report_name(diff, old);
		if (!directory_mailbox_find(diff->txn, name, &mailbox) ||
		    awaits_migration(diff, &mailbox)) {
			report_absent(diff, name);
		} else if (directory_is_served(&mailbox)) {
			differences_report_use(diff, old, &mailbox);
			differences_report_rights(diff, old, &mailbox,
						  severity_of(&mailbox));
		}
	}
	/* Dovecot may list another user's INBOX under two names. */
	TREE_FOREACH (&view->by_raw, it) {
		const struct old_folder *old = old_folder_by_raw(it);

		if (old->phantom)
			report_vanished(diff, old,
					"but has no such shared folder");
		if (old->listed && old->name.text.len > 0 &&
		    old_view_find(view, old->name.text) != old)
			differences_report_name(diff, old);
	}
	for (struct slice rest = buf_slice(&view->expected); rest.len > 0;) {
		struct slice name = slice_cut(&rest, 0);

		if (!old_view_find(view, name) &&
		    directory_mailbox_find(diff->txn, name, &mailbox))
			differences_report_rights(diff, NULL, &mailbox,
						  severity_of(&mailbox));
	}
}
