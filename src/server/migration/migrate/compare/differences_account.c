/*
 * A migrated user's own folders, subscriptions, quota and scripts, against the
 * old server's. What exists only here is no difference: the user has gone on
 * working.
 */
#include "cluster/directory/accounts/scripts.h"
#include "server/migration/migrate/compare/differences.h"

static void report_missing(struct differences *diff,
			   const struct old_folder *old)
{
	struct finding finding =
		differences_finding(diff, FINDING_MAIL_LEFT, old->name.text);
	bool was_here = old->uidvalidity != 0 &&
			directory_uidvalidity_was_used(
				diff->txn, old->name.text, old->uidvalidity, 0);

	finding.cure = "";
	if (was_here || (old->had_late_mail && old->exists == 0)) {
		finding.kind = FINDING_NAMES;
		finding_set_add(diff->findings, finding,
				"was migrated, and has been renamed or deleted "
				"since; its messages are not compared");
	} else if (!(old->special_use & (IMAP_USE_ALL | IMAP_USE_FLAGGED))) {
		finding.severity = old->exists > 0 || old->unreadable
					   ? PULL_LOSS
					   : PULL_NOTE;
		finding.cure = CURE_NEVER_COPIED;
		finding_set_add(diff->findings, finding,
				"is only on the old server, with %llu messages",
				(unsigned long long)old->exists);
	}
}

static void report_own(struct differences *diff, const struct old_folder *old)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(diff->txn, old->name.text, &mailbox) ||
	    !directory_is_served(&mailbox)) {
		report_missing(diff, old);
		return;
	}
	if (!diff->view->source.cyrus)
		differences_report_name(diff, old);
	differences_report_use(diff, old, &mailbox);
	differences_report_rights(diff, old, &mailbox, PULL_LOSS);
	if (old->had_late_mail && old->uidvalidity != mailbox.uidvalidity) {
		if (old->exists > 0)
			finding_set_add(diff->findings,
					differences_finding(diff, FINDING_NAMES,
							    mailbox.name),
					"is another folder here; its messages "
					"are not compared");
	} else if (old->uidvalidity != 0 &&
		   old->uidvalidity != mailbox.uidvalidity)
		finding_set_add(diff->findings,
				differences_finding(diff, FINDING_MESSAGES,
						    mailbox.name),
				"has another UIDVALIDITY here, so clients "
				"download it again");
}

void differences_report_account(struct differences *diff,
				const struct directory_user *user)
{
	TREE_FOREACH (&diff->view->by_raw, it) {
		const struct old_folder *old = old_folder_by_raw(it);
		struct slice name = old->name.text;

		if (name.len == 0)
			continue;
		if (old->listed && names_is_owner(name, user->name))
			report_own(diff, old);
		if (old->subscribed &&
		    !directory_is_subscribed(diff->txn, user->id, name))
			finding_set_add(
				diff->findings,
				differences_finding(diff, FINDING_SUBSCRIPTIONS,
						    name),
				"%.*s is subscribed to it only on the old "
				"server",
				SLICE_FMT(user->name));
	}
	differences_report_quota(diff, differences_old_quota(diff),
				 quota_of_user(diff->txn, user));
}

void differences_report_scripts(struct differences *diff, uint64_t user_id,
				const struct download *scripts)
{
	for (size_t i = 0; i < scripts->count; i++) {
		const struct downloaded_script *old = &scripts->scripts[i];
		const char *how = NULL;
		struct script here;

		if (!script_find(diff->txn, user_id, old->name, &here))
			how = "is only on the old server";
		else if (here.active != old->active)
			how = old->active ? "is not active here"
					  : "is active only here";
		else if (!slice_eq(here.text, old->text))
			how = "has another text here";
		if (how)
			finding_set_add(diff->findings,
					differences_finding(diff, FINDING_SIEVE,
							    SLICE_NONE),
					"Sieve script \"%.*s\" %s",
					SLICE_FMT(old->name), how);
	}
}
