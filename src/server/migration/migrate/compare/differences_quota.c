/*
 * The old server's quota roots against the quotas here.
 */
#include "base/text/letter_case.h"
#include "base/text/units.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/compare/differences.h"

static const char *describe(struct differences *diff,
			    struct quota_limits limits)
{
	struct buf text = { 0 };
	const char *result;

	if (limits.bytes != QUOTA_UNLIMITED)
		units_format_size(limits.bytes, &text);
	if (limits.messages != QUOTA_UNLIMITED)
		buf_printf(&text, "%s%llu messages",
			   text.len > 0 ? " and " : "",
			   (unsigned long long)limits.messages);
	result = arena_printf(&diff->arena, "%s",
			      text.len > 0 ? buf_cstr(&text) : "unlimited");
	buf_fini(&text);
	return result;
}

/*
 * Dovecot lists the user's root before that of a domain. Cyrus gives the root
 * of the domain to a user who has none.
 */
static bool is_users_root(const struct old_view *view,
			  const struct old_quota *quota)
{
	struct slice folder = quota->folder->name.text;

	return quota == view->quotas && names_is_root(folder) &&
	       names_is_owner(folder, view->source.user) &&
	       (!view->cyrus ||
		slice_eq_nocase(quota->root, SLICE_LIT("INBOX")) ||
		slice_has_prefix(quota->root, SLICE_LIT("user")));
}

/* A root of another name covers more: a domain, or a namespace of Dovecot. */
static bool is_shared_root(const struct differences *diff,
			   const struct old_quota *quota)
{
	struct slice folder = quota->folder->name.text;

	return !diff->view->dovecot && names_is_root(folder) &&
	       !names_is_personal(folder) &&
	       slice_eq(quota->root, quota->folder->raw.text);
}

/* Has the administrator given these limits to the domain of the tree? */
static bool is_set_for_domain(const struct differences *diff,
			      const struct old_quota *quota)
{
	struct slice folder = quota->folder->name.text;
	struct slice domain = names_domain(folder);
	struct buf folded = { 0 };
	struct quota_limits here;

	if (domain.len == 0)
		domain = user_names_default_domain(diff->settings);
	letter_case_fold(domain, &folded);
	here = domain_quota_get(diff->txn, buf_slice(&folded)).limits;
	buf_fini(&folded);
	return names_is_root(folder) && here.bytes == quota->limits.bytes &&
	       here.messages == quota->limits.messages;
}

/* Cyrus shows the root of a domain to its users as NIL. */
static struct slice root_name(const struct old_view *view,
			      const struct old_quota *quota)
{
	return view->cyrus && slice_eq(quota->root, SLICE_LIT("NIL"))
		       ? names_domain(quota->folder->name.text)
		       : quota->root;
}

struct quota_limits differences_old_quota(struct differences *diff)
{
	struct quota_limits own = { QUOTA_UNLIMITED, QUOTA_UNLIMITED };

	for (const struct old_quota *quota = diff->view->quotas; quota;
	     quota = quota->next) {
		const struct finding finding = {
			.kind = FINDING_QUOTA,
			.folder = quota->folder->name.text
		};

		if (is_users_root(diff->view, quota) ||
		    is_shared_root(diff, quota))
			own = quota->limits;
		else if (quota_is_limited(quota->limits) &&
			 !is_set_for_domain(diff, quota))
			finding_set_add(
				diff->findings, finding,
				"the quota root \"%.*s\" (%s) is not kept: "
				"see `murderctl quota domain` and `murderctl "
				"quota shared`",
				SLICE_FMT(root_name(diff->view, quota)),
				describe(diff, quota->limits));
	}
	return own;
}

void differences_report_quota(struct differences *diff, struct quota_limits old,
			      struct quota_limits here)
{
	struct finding finding =
		differences_finding(diff, FINDING_QUOTA, SLICE_NONE);

	finding.cure = "run `murderctl user set USER --quota SIZE`";
	if (diff->view->quota_refused)
		finding_set_add(diff->findings, finding,
				"the old server refuses to show the quota; "
				"here it is %s",
				describe(diff, here));
	else if (old.bytes / 1024 != here.bytes / 1024 ||
		 old.messages != here.messages)
		finding_set_add(
			diff->findings, finding,
			"the quota is %s here, and %s on the old server",
			describe(diff, here),
			diff->view->has_quota ? describe(diff, old)
					      : "not shown");
}

/* The old server may not count all folders, or may count compressed sizes. */
void differences_report_usage(struct differences *diff, struct pull_totals used,
			      struct quota_limits here)
{
	struct finding finding =
		differences_finding(diff, FINDING_QUOTA, SLICE_NONE);

	finding.cure = "run `murderctl user set USER --quota SIZE`";
	if (used.bytes >= here.bytes || used.messages >= here.messages)
		finding_set_add(
			diff->findings, finding,
			"the mail (%s) fills the quota (%s), so no more is "
			"accepted here",
			describe(diff, (struct quota_limits){ used.bytes,
							      used.messages }),
			describe(diff, here));
}
