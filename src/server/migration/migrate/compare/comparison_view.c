/*
 * Compares one user's view with the mailboxes that the switch will create.
 * Where the old server's MYRIGHTS differs from what the translated ACL gives,
 * an entry for that user corrects the ACL.
 */
#include "base/pack.h"
#include "cluster/access/actor.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/settings/special_use.h"
#include "server/migration/migrate/compare/comparison_impl.h"
#include "server/migration/migrate/left_behind.h"

/* The switch gives the owner all rights if the ACL is empty. */
static struct directory_mailbox planned(const struct comparison *comparison,
					struct differences *diff,
					const struct folder *folder)
{
	const struct acl_entry owner = { comparison->migrator->user, false,
					 RIGHTS_ALL };
	struct directory_mailbox mailbox = {
		.name = buf_slice(&folder->name),
		.acl = buf_slice(&folder->acl.text),
		.special_use = folder->special_use,
	};
	struct buf acl = { 0 };

	if (mailbox.acl.len == 0 && owner.identifier.len > 0) {
		acl_add_entry(&owner, &acl);
		mailbox.acl = arena_slice(&diff->arena, buf_slice(&acl));
	}
	buf_fini(&acl);
	return mailbox;
}

/* A name gives no use that the switch will store for an unlisted name. */
static uint8_t uses_by_name(const struct comparison *comparison,
			    const struct differences *diff, struct slice name)
{
	uint8_t uses = special_use_by_name(diff->settings, diff->txn, name);

	if (uses == 0)
		return 0;
	TREE_FOREACH (&comparison->migrator->pull->listed, it) {
		const struct folder *other =
			container_of(it, struct folder, by_raw);

		if (other->special_use & uses)
			uses &= (uint8_t)(~other->special_use |
					  special_use_by_name(
						  diff->settings, diff->txn,
						  buf_slice(&other->name)));
	}
	return uses;
}

/* ---- rights ---- */

/* Adds the entry if that changes the user's rights. */
static bool correct(struct comparison *comparison, struct differences *diff,
		    struct folder *folder, const struct old_folder *old,
		    struct acl_entry entry)
{
	struct directory_mailbox mailbox = planned(comparison, diff, folder);
	struct rights_change before =
		differences_of_rights(diff, old, &mailbox);
	struct rights_change after = before;
	struct buf acl = { 0 };
	bool helps;

	if (acl_set(mailbox.acl, &entry, ACL_ADD, &acl) == ERR_NONE) {
		mailbox.acl = buf_slice(&acl);
		after = differences_of_rights(diff, old, &mailbox);
	}
	helps = after.gained != before.gained || after.lost != before.lost;
	if (helps) {
		source_acl_correct(&folder->acl, &folder->correction,
				   mailbox.acl);
		finding_set_add(
			diff->findings,
			differences_finding(diff, FINDING_ACL, mailbox.name),
			"its ACL gets %s entry for %.*s, who has %s rights on "
			"the old server than the ACL would give here",
			entry.negative ? "a negative" : "an",
			SLICE_FMT(entry.identifier),
			entry.negative ? "fewer" : "more");
	}
	buf_fini(&acl);
	return helps;
}

/*
 * Only Dovecot has rights that GETACL does not show. Without `acl_user` it
 * answers with the proxy user's rights, and an ACL then names that user. What
 * a group grants must end when the member leaves it.
 */
static bool may_grant(const struct comparison *comparison,
		      const struct differences *diff,
		      const struct directory_mailbox *mailbox, uint32_t rights)
{
	return diff->view->dovecot && !comparison->names_proxy_user &&
	       differences_missing_group(diff, mailbox, rights).len == 0;
}

static void check_rights(struct comparison *comparison,
			 struct differences *diff, struct folder *folder,
			 const struct old_folder *old)
{
	const struct compared_user *user =
		&comparison->users[comparison->users_done];
	struct directory_mailbox mailbox = planned(comparison, diff, folder);
	struct rights_change change =
		differences_of_rights(diff, old, &mailbox);
	const struct finding others = { .kind = FINDING_WIDER,
					.severity = PULL_LOSS,
					.folder = mailbox.name };

	if (!old && change.gained && folder->altered) {
		struct finding renamed = others;

		renamed.user = user->name;
		renamed.cure = "rename it on the old server, or use "
			       "--accept-wider-rights";
		finding_set_add(diff->findings, renamed,
				"is renamed, so the rights of %.*s are not "
				"compared and the \\Seen flags not copied",
				SLICE_FMT(user->name));
		return;
	}
	if (change.lost && may_grant(comparison, diff, &mailbox, change.lost))
		(void)correct(
			comparison, diff, folder, old,
			(struct acl_entry){ user->name, false, change.lost });
	if (old && change.gained &&
	    correct(comparison, diff, folder, old,
		    (struct acl_entry){ user->name, true, change.gained }) &&
	    !user->named && comparison->incomplete)
		finding_set_add(
			diff->findings, others,
			"the old server restricts users whom its ACL does not "
			"name, and not all users could be compared");
	mailbox = planned(comparison, diff, folder);
	differences_report_rights(diff, old, &mailbox, PULL_LOSS);
	mailbox.special_use |= uses_by_name(comparison, diff, mailbox.name);
	if (old)
		differences_report_use(diff, old, &mailbox);
}

/*
 * The account may be locked there with rights that GETACL does not show, or may
 * be gone while a namesake exists here. A user who was only ever here belongs
 * to "anyone" like every later one.
 */
void comparison_check_refused(struct comparison *comparison,
			      struct store_txn *txn, const char *why)
{
	const struct migrator *migrator = comparison->migrator;
	const struct compared_user *user =
		&comparison->users[comparison->users_done];
	struct differences diff = { .settings = migrator->node->settings,
				    .txn = txn,
				    .view = comparison->reader.view,
				    .findings = &comparison->findings };
	struct finding finding = { .kind = FINDING_UNCHECKED,
				   .user = user->name };
	struct directory_user record;

	if (directory_user_find(txn, user->name, &record) &&
	    account_is_able(txn, &record, ACCOUNT_LOGS_IN) &&
	    (user->named || !left_behind_is_possible(txn, user->name))) {
		finding.kind = FINDING_WIDER;
		finding.severity = PULL_LOSS;
		finding.cure = "allow that login on the old server (see "
			       "`murderctl backend check BACKEND USER`), run "
			       "`murderctl user set USER --no-login`, or use "
			       "--accept-wider-rights";
	}
	for (struct folder *it = comparison_next_folder(migrator->pull, NULL);
	     it; it = comparison_next_folder(migrator->pull, it)) {
		struct directory_mailbox mailbox =
			planned(comparison, &diff, it);

		finding.folder = mailbox.name;
		if (differences_rights_here(&diff, &mailbox) & RIGHTS_REVEALING)
			finding_set_add(
				diff.findings, finding,
				"its ACL gives %.*s access here, which cannot "
				"be "
				"checked without a login as that user: %s",
				SLICE_FMT(user->name), why);
	}
	differences_end(&diff);
}

/* ---- \Seen ---- */

static uint64_t count_unseen(const struct folder *folder)
{
	uint64_t count = 0;

	for (size_t i = 0; i < folder->messages.count; i++)
		count += !(folder->messages.items[i].flags & MAILGROUP_SEEN);
	return count;
}

static void check_seen(struct comparison *comparison, struct differences *diff,
		       const struct folder *folder,
		       const struct old_folder *old)
{
	struct compared_user *user = &comparison->users[comparison->users_done];
	struct finding finding =
		differences_finding(diff, FINDING_SEEN, old->name.text);

	if (!comparison->seen_is_private && old->uidvalidity != 0 &&
	    old->exists == folder->messages.count)
		comparison->seen_is_private =
			old->unseen != count_unseen(folder);
	pack_bytes(&user->readable, old->name.text);
	pack_bytes(&user->readable, old->raw.text);
	finding.cure = CURE_MAKE_READERS_KNOWN;
	if (!user->has_record && old->unseen < old->exists &&
	    !folder->shares_seen)
		finding_set_add(diff->findings, finding,
				"the \\Seen flags of %.*s are not copied: the "
				"cluster does not know that user yet",
				SLICE_FMT(user->name));
}

/* Dovecot does not tell whether \Seen is common, but it is by default. */
void comparison_check_shared_seen(struct comparison *comparison)
{
	const struct migrator *migrator = comparison->migrator;
	struct finding finding = { .kind = FINDING_SEEN };

	if (migrator->request.shared_seen && comparison->seen_is_private) {
		finding.cure = "leave out --shared-seen";
		finding_set_add(&comparison->findings, finding,
				"readers have their own \\Seen flags on the "
				"old server, and get common ones here");
	} else if (!migrator->request.shared_seen &&
		   !comparison->seen_is_private &&
		   pull_is_dovecot(migrator->pull) &&
		   comparison->reader_count >
			   (migrator->request.shared ? 1 : 0)) {
		finding.cure = "use --shared-seen, unless Dovecot has a "
			       "private index (INDEXPVT)";
		finding_set_add(&comparison->findings, finding,
				"\\Seen may be common to all readers on the "
				"old server; here each reader gets a copy");
	}
}

/* ---- quota ---- */

/* A limit that was set for the user here stays. */
static uint64_t carry_limit(uint64_t stored, uint64_t here, uint64_t old)
{
	if (stored != QUOTA_DEFAULT || old == QUOTA_UNLIMITED || old == here)
		return stored;
	return old == 0 ? QUOTA_ZERO : old;
}

static void check_quota(struct comparison *comparison, struct differences *diff)
{
	const struct migrator *migrator = comparison->migrator;
	struct quota_limits old = differences_old_quota(diff);
	struct directory_user_set set = { .name = migrator->user,
					  .fields = DIRECTORY_USER_QUOTA };
	struct directory_user user;
	struct quota_limits here;

	/* A server may show a quota root only to users who may read. */
	comparison->knows_quota =
		diff->view->quotas ||
		(diff->view->has_quota && comparison->reader_count > 0);
	if (migrator->request.shared) {
		comparison->sets_shared_quota = quota_is_limited(old);
		comparison->shared_quota = old;
		return;
	}
	if (!directory_user_find(diff->txn, migrator->user, &user))
		user = (struct directory_user){ 0 };
	here = quota_of_user(diff->txn, &user);
	set.quota_octets =
		carry_limit(user.quota_octets, here.bytes, old.bytes);
	set.quota_messages =
		carry_limit(user.quota_messages, here.messages, old.messages);
	if (set.quota_octets != user.quota_octets ||
	    set.quota_messages != user.quota_messages) {
		comparison->quota = set;
		user.quota_octets = set.quota_octets;
		user.quota_messages = set.quota_messages;
		here = quota_of_user(diff->txn, &user);
	}
	differences_report_quota(diff, old, here);
	differences_report_usage(diff, pull_report(migrator->pull, NULL, NULL),
				 here);
}

/* ---- the view ---- */

/* A reader in another domain may have another folder of the same name. */
static const struct old_folder *find_same(const struct differences *diff,
					  const struct folder *folder)
{
	struct slice name = buf_slice(&folder->name);
	const struct old_folder *old = old_view_find(diff->view, name);

	if (!old || (diff->view->cyrus && !old->listed &&
		     !differences_can_name(diff, name)))
		return NULL;
	return old->uidvalidity == 0 ||
			       old->uidvalidity == folder->staged.uidvalidity
		       ? old
		       : NULL;
}

/* A name that cannot be kept may be altered differently for each user. */
static bool was_surveyed(const struct pull *pull, const struct old_folder *old)
{
	if (pull_has_folder(pull, old->name.text) ||
	    pull_leaves_out(pull, old->name.text))
		return true;
	PULL_FOREACH (pull, it) {
		if (it->altered && it->status.uidvalidity == old->uidvalidity)
			return true;
	}
	return false;
}

/* A reader may see folders that are not listed to the user who copies them. */
static void check_unlisted(const struct pull *pull, struct differences *diff)
{
	TREE_FOREACH (&diff->view->by_name, it) {
		const struct old_folder *old = old_folder_by_name(it);
		struct finding finding = differences_finding(
			diff, FINDING_MAIL_LEFT, old->name.text);

		if (was_surveyed(pull, old) ||
		    !differences_can_name(diff, finding.folder))
			continue;
		if (old->exists > 0 || old->uidvalidity == 0)
			finding.severity = PULL_LOSS;
		finding.cure = "give the owner, or the user of --user, the "
			       "rights l, r and a in it";
		finding_set_add(diff->findings, finding,
				"is not copied: the old server lists it to "
				"%.*s, but not to the user who reads the tree",
				SLICE_FMT(finding.user));
	}
}

/* A namespace whose folders are all views or excluded does no harm. */
static void check_hidden(const struct pull *pull, struct differences *diff,
			 struct slice prefix)
{
	struct finding finding = {
		.severity = PULL_LOSS,
		.cure = "set hidden = no for that namespace in Dovecot",
	};
	bool copied = false;
	bool omitted = false;

	PULL_FOREACH (pull, it) {
		if (slice_has_prefix(buf_slice(&it->raw), prefix)) {
			copied |= it->listed;
			omitted |= it->omitted != OMIT_NOTHING;
		}
	}
	finding.kind = copied ? FINDING_WIDER : FINDING_MAIL_LEFT;
	if (copied || !omitted)
		finding_set_add(
			diff->findings, finding,
			"the old server hides the namespace \"%.*s\", so %s",
			SLICE_FMT(prefix),
			copied ? "its folders would become this user's own, "
				 "even if they are shared"
			       : "its folders and subscriptions are neither "
				 "compared nor copied");
}

static void check_hidden_from_owner(const struct pull *pull,
				    struct differences *diff)
{
	TREE_FOREACH (&diff->view->by_raw, it) {
		const struct old_folder *old = old_folder_by_raw(it);
		struct finding finding = differences_finding(
			diff, FINDING_LEFT_OUT, old->name.text);

		if (!old->denied)
			continue;
		if (!pull_excludes_name(
			    pull, old->shown,
			    diff->view->source.spaces[0].separator)) {
			finding.kind = FINDING_MAIL_LEFT;
			finding.severity = PULL_LOSS;
			finding.cure =
				"give the owner the rights l, r and a in it";
		}
		finding_set_add(
			diff->findings, finding,
			"is not copied: its ACL hides it from its owner");
	}
}

static void check_owner(struct differences *diff, struct slice top)
{
	if (diff->view->only_tree)
		return;
	differences_report_additions(diff, top);
	differences_report_nameless(diff);
	differences_report_shared(diff);
	if (diff->view->hidden_unknown)
		finding_set_add(
			diff->findings,
			(struct finding){ .kind = FINDING_UNCHECKED,
					  .site_wide = true,
					  .cure = "look for `hidden = yes` in "
						  "`doveconf -n`" },
			"the old server does not show whether it has hidden "
			"namespaces");
	if (!diff->view->has_acl && old_view_has_namespace(diff->view, top))
		finding_set_add(
			diff->findings,
			(struct finding){ .kind = FINDING_UNCHECKED,
					  .site_wide = true,
					  .cure = "in Dovecot, enable the "
						  "imap_acl plugin" },
			"the old server does not offer the ACL extension, so "
			"only the owner gets access");
}

void comparison_check_view(struct comparison *comparison, struct store_txn *txn)
{
	const struct migrator *migrator = comparison->migrator;
	struct differences diff = {
		.settings = migrator->node->settings,
		.txn = txn,
		.view = comparison->reader.view,
		.findings = &comparison->findings,
	};
	bool owner = names_is_owner(migrator->top, diff.view->source.user);
	bool reads = false;

	for (struct folder *it = comparison_next_folder(migrator->pull, NULL);
	     it; it = comparison_next_folder(migrator->pull, it)) {
		const struct old_folder *old = find_same(&diff, it);

		if (old || !owner)
			check_rights(comparison, &diff, it, old);
		if (!old || owner)
			continue;
		/* In a Cyrus murder, clients already see this cluster's names.
		 */
		if (!migrator->located)
			differences_report_name(&diff, old);
		if (old->uidvalidity != 0 || old->rights & RIGHT_READ) {
			check_seen(comparison, &diff, it, old);
			reads = true;
		}
	}
	if (reads) {
		comparison->reader_count++;
		buf_add_slice(&comparison->readers, diff.view->source.user);
		buf_add_octet(&comparison->readers, 0);
	}
	if (owner)
		check_owner(&diff, migrator->top);
	else if (!migrator->located)
		check_unlisted(migrator->pull, &diff);
	check_hidden_from_owner(migrator->pull, &diff);
	for (struct slice rest = buf_slice(&diff.view->hidden); rest.len > 0;)
		check_hidden(migrator->pull, &diff, slice_cut(&rest, 0));
	if (comparison->users_done == 0)
		differences_report_placeholders(&diff);
	if (diff.view->with_quota)
		check_quota(comparison, &diff);
	differences_end(&diff);
}
