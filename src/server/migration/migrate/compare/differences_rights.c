/*
 * A user's rights by the old server's MYRIGHTS, against those that sessions get
 * here.
 */
#include "cluster/access/access.h"
#include "cluster/directory/accounts/roster.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/compare/differences.h"

static struct access access_of(const struct differences *diff)
{
	return (struct access){
		.txn = diff->txn,
		.user = diff->view->source.user,
		.default_domain = user_names_default_domain(diff->settings),
	};
}

bool differences_can_name(const struct differences *diff, struct slice name)
{
	struct namespace_view here;
	struct buf shown = { 0 };
	bool can;

	user_names_view(diff->settings, diff->view->source.user, &here);
	can = namespace_to_client(&here, name, &shown);
	buf_fini(&shown);
	return can;
}

uint32_t differences_rights_here(const struct differences *diff,
				 const struct directory_mailbox *mailbox)
{
	const struct access access = access_of(diff);

	return differences_can_name(diff, mailbox->name)
		       ? access_rights(&access, mailbox)
		       : 0;
}

struct rights_change
differences_of_rights(const struct differences *diff,
		      const struct old_folder *old,
		      const struct directory_mailbox *mailbox)
{
	/* Most servers lack the right n. */
	const uint32_t compared = RIGHTS_ALL & ~(uint32_t)RIGHT_ANNOTATE;
	uint32_t before = old ? old->rights & compared : 0;
	uint32_t after = differences_rights_here(diff, mailbox) & compared;

	if (!old && !(after & RIGHTS_REVEALING))
		return (struct rights_change){ 0 };
	if (old && !old->has_rights && after == 0)
		return (struct rights_change){ .lost = RIGHT_LOOKUP };
	/* Dovecot's STATUS denies that such a mailbox exists. */
	if (!old && diff->view->dovecot &&
	    !(after & (RIGHT_LOOKUP | RIGHT_READ)))
		return (struct rights_change){ .unknown = true };
	if (old ? !old->has_rights
		: !old_view_has_namespace(diff->view, mailbox->name))
		return (struct rights_change){ .unknown = true };
	return (struct rights_change){ .gained = after & ~before,
				       .lost = before & ~after };
}

/* The first identifier with one of `rights` that matches the user in this way.
 */
static struct slice find_entry(const struct differences *diff,
			       const struct directory_mailbox *mailbox,
			       enum access_match match, bool negative,
			       uint32_t rights)
{
	const struct access access = access_of(diff);
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (entry.negative == negative && entry.rights & rights &&
		    access_match(&access, mailbox, &entry) == match)
			return entry.identifier;
	}
	return SLICE_NONE;
}

struct slice differences_missing_group(const struct differences *diff,
				       const struct directory_mailbox *mailbox,
				       uint32_t rights)
{
	struct slice group =
		find_entry(diff, mailbox, ACCESS_NO_GROUP, false, rights);

	if (group.len == 0)
		group = find_entry(diff, mailbox, ACCESS_NOT_MEMBER, false,
				   rights);
	return slice_from(group, strlen(ROSTER_GROUP_PREFIX));
}

/* "rt (read, delete messages)" */
static const char *describe(struct differences *diff, uint32_t rights)
{
	static const char *const meanings[] = {
		"list",
		"read",
		"mark as read",
		"set flags",
		"add messages",
		"post",
		"create folders",
		"delete the folder",
		"delete messages",
		"expunge",
		"annotate",
		"change the ACL",
	};
	const char *before = " (";
	struct buf text = { 0 };
	const char *result;

	rights_add_text(rights, &text);
	for (unsigned bit = 0; bit < ARRAY_LEN(meanings); bit++) {
		if (rights & 1U << bit) {
			buf_printf(&text, "%s%s", before, meanings[bit]);
			before = ", ";
		}
	}
	result = arena_printf(&diff->arena, "%s)", buf_cstr(&text));
	buf_fini(&text);
	return result;
}

static const char *cure_for_gain(struct differences *diff,
				 const struct directory_mailbox *mailbox,
				 uint32_t gained)
{
	struct slice user = diff->view->source.user;
	struct slice theirs = names_domain(mailbox->name);
	struct slice domain;
	struct slice local;

	names_split_user(user, &local, &domain);
	if (names_is_owner(mailbox->name, user))
		return "owners always have the rights lkxa here; use "
		       "--accept-wider-rights";
	if (names_is_personal(mailbox->name) &&
	    !slice_eq_nocase(domain, theirs) &&
	    find_entry(diff, mailbox, ACCESS_BY_ANYONE, false, gained).len > 0)
		return arena_printf(
			&diff->arena, "run `murderctl domain add %.*s`",
			SLICE_FMT(theirs.len > 0 ? theirs : domain));
	if (find_entry(diff, mailbox, ACCESS_BY_GROUP, false, gained).len > 0 ||
	    find_entry(diff, mailbox, ACCESS_NOT_MEMBER, true, gained).len >
		    0 ||
	    find_entry(diff, mailbox, ACCESS_NO_GROUP, true, gained).len > 0)
		return "give the ACL groups the old server's members with "
		       "`murderctl acl-group`";
	return NULL;
}

static const char *cure_for_loss(struct differences *diff,
				 const struct directory_mailbox *mailbox,
				 uint32_t lost)
{
	struct slice group = differences_missing_group(diff, mailbox, lost);

	if (!differences_can_name(diff, mailbox->name))
		return names_is_personal(mailbox->name)
			       ? "set default_domain"
			       : "set namespace.shared_by_domain = false "
				 "before you migrate";
	if (find_entry(diff, mailbox, ACCESS_BY_GROUP, true, lost).len > 0)
		return "a group's denial has no exceptions here; replace the "
		       "group's entry by entries for users";
	if (group.len > 0)
		return arena_printf(
			&diff->arena,
			"run `murderctl acl-group add %.*s USER...`",
			SLICE_FMT(group));
	return NULL;
}

static const char *effect_on_filters(uint32_t lost, uint32_t kept)
{
	const uint32_t filing = RIGHT_INSERT | RIGHT_POST;
	bool flags = (lost & RIGHT_WRITE) != 0;

	if (kept & filing)
		return flags ? ", so that user's filters cannot set flags" : "";
	if (!(lost & filing))
		return "";
	return flags ? ", so that user's filters cannot file into it and "
		       "cannot set flags"
		     : ", so that user's filters cannot file into it";
}

/*
 * For rights that the old server has not shown. Dovecot and Courier accept
 * SETACL even if they share nothing. Dovecot conceals a mailbox that the user
 * can only write to, which exposes no mail unless the user can change its ACL.
 */
static bool may_be_wider(const struct differences *diff,
			 const struct old_folder *old,
			 const struct directory_mailbox *mailbox)
{
	struct directory_user user;

	if (old)
		return diff->view->has_acl;
	if (old_view_has_namespace(diff->view, mailbox->name))
		return (differences_rights_here(diff, mailbox) & RIGHT_ADMIN) !=
		       0;
	return diff->view->dovecot ||
	       directory_user_find(diff->txn, diff->view->source.user, &user);
}

void differences_report_rights(struct differences *diff,
			       const struct old_folder *old,
			       const struct directory_mailbox *mailbox,
			       enum pull_severity severity)
{
	struct rights_change change = differences_of_rights(diff, old, mailbox);
	struct finding finding =
		differences_finding(diff, FINDING_UNCHECKED, mailbox->name);
	bool owner = names_is_owner(mailbox->name, finding.user);

	if (change.unknown && may_be_wider(diff, old, mailbox)) {
		finding.kind = FINDING_WIDER;
		finding.severity = severity;
	} else if (change.unknown && !old && diff->view->dovecot &&
		   !diff->view->with_messages) {
		/* A write-only mailbox, before the switch. */
		finding.severity = severity;
		finding.cure = "check it with `doveadm acl debug`, then use "
			       "--accept-unchecked";
	}
	if (change.unknown && !owner)
		finding_set_add(
			diff->findings, finding,
			"its ACL gives %.*s access here, but the old server %s",
			SLICE_FMT(finding.user),
			old_view_has_namespace(diff->view, mailbox->name)
				? "does not show that user's rights"
				: "shows that user no namespace for such "
				  "folders");
	if (change.gained) {
		finding.kind = FINDING_WIDER;
		finding.severity = severity;
		finding.cure = cure_for_gain(diff, mailbox, change.gained);
		finding_set_add(
			diff->findings, finding, "%.*s gains the rights %s%s",
			SLICE_FMT(finding.user), describe(diff, change.gained),
			old ? ""
			    : " by its ACL, and has no access on the old "
			      "server");
	}
	if (change.lost) {
		/* A new entry in the ACL would not help these. */
		bool locked_out =
			change.lost & RIGHT_READ &&
			(owner || (!names_is_personal(mailbox->name) &&
				   !differences_can_name(diff, mailbox->name)));

		finding.kind = FINDING_NARROWER;
		finding.severity = locked_out ? severity : PULL_NOTE;
		finding.cure = cure_for_loss(diff, mailbox, change.lost);
		finding_set_add(
			diff->findings, finding, "%.*s loses the rights %s%s",
			SLICE_FMT(finding.user), describe(diff, change.lost),
			effect_on_filters(change.lost, differences_rights_here(
							       diff, mailbox)));
	}
}
