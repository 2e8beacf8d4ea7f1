/*
 * Whose views are compared: the owner's, those of the users and group members
 * in the ACLs, and those of other users if the ACLs do not name all who have
 * access.
 */
#include "base/fault.h"
#include "base/text/letter_case.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/compare/comparison_impl.h"

#define GROUP SLICE_LIT(ROSTER_GROUP_PREFIX)

#define USERS_MAX TUNED(migrate_users_max, COMPARISON_USERS_MAX)
#define SAMPLE_MAX 50     /* users who are not expected to have access */
#define WALKED_MAX 100000 /* records that are read in one turn of the loop */

struct choice {
	struct comparison *comparison;
	struct store_txn *txn;
	struct slice default_domain;
	size_t others_max; /* users whom no ACL names */
	bool anyone;       /* an ACL admits them */
	bool overflows;    /* a user whom an ACL admits is left out */
};

/* False: there is no room. */
static bool add_user(struct choice *choice, struct slice name, bool named)
{
	struct comparison *comparison = choice->comparison;
	struct directory_user user;
	bool has_record = directory_user_resolve(choice->txn, name,
						 choice->default_domain, &user);

	if (has_record)
		name = user.name;
	for (size_t i = 0; i < comparison->user_count; i++) {
		if (slice_eq(comparison->users[i].name, name))
			return true;
	}
	if (comparison->user_count == USERS_MAX) {
		comparison->incomplete = true;
		choice->overflows |= named;
		return false;
	}
	comparison->users[comparison->user_count++] = (struct compared_user){
		.name = arena_slice(&comparison->arena, name),
		.named = named,
		.has_record = has_record,
	};
	return true;
}

static bool is_proxy_user(const struct choice *choice, struct slice name)
{
	return user_names_are_alike(name,
				    choice->comparison->migrator->backend.user,
				    choice->default_domain);
}

static void want_others(struct choice *choice, size_t count)
{
	if (count > choice->others_max)
		choice->others_max = count;
}

static void add_members(struct choice *choice, struct slice group)
{
	struct directory_walk walk;
	struct roster_entry member;
	struct buf name = { 0 };

	letter_case_fold(group, &name);
	if (roster_exists(choice->txn, ROSTER_GROUP, buf_slice(&name))) {
		roster_walk_members(&walk, choice->txn, ROSTER_GROUP,
				    buf_slice(&name));
		while (!choice->comparison->incomplete &&
		       roster_next(&walk, &member))
			add_user(choice, member.user, true);
		directory_walk_end(&walk);
	}
	buf_fini(&name);
}

static void add_identifiers(struct choice *choice, struct slice acl,
			    bool global)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		struct slice name = entry.identifier;

		if (slice_has_prefix_nocase(name, GROUP)) {
			add_members(choice, slice_from(name, GROUP.len));
			want_others(choice, SAMPLE_MAX);
		} else if (slice_eq(name, SLICE_LIT("anyone"))) {
			if (entry.negative ||
			    !(entry.rights & RIGHTS_REVEALING))
				continue;
			choice->anyone |= !global;
			want_others(choice,
				    global ? SAMPLE_MAX : COMPARISON_USERS_MAX);
		} else if (is_proxy_user(choice, name)) {
			choice->comparison->names_proxy_user = true;
		} else if (!acl_is_word(name) && !names_check_user(name)) {
			add_user(choice, name, true);
		}
	}
}

/* Whether "anyone" in the ACLs of the tree would mean this user too. */
static bool is_within_reach(const struct choice *choice, struct slice user)
{
	struct slice top = choice->comparison->migrator->top;
	struct slice tree = names_domain(top);
	struct slice domain;
	struct slice local;

	names_split_user(user, &local, &domain);
	if (tree.len == 0 && !names_is_personal(top))
		return true;
	if (tree.len == 0)
		tree = choice->default_domain;
	if (domain.len == 0)
		domain = choice->default_domain;
	return slice_eq_nocase(domain, tree) ||
	       (choice->anyone && names_is_personal(top) &&
		!domain_is_separate(choice->txn, tree) &&
		!domain_is_separate(choice->txn, domain));
}

/* Accounts of servers have no mail anywhere. */
static bool is_person(const struct choice *choice,
		      const struct directory_user *user)
{
	struct directory_backend backend;

	return !is_proxy_user(choice, user->name) &&
	       (user->mailboxes > 0 ||
		directory_user_home(choice->txn, user->name, &backend) !=
			DIRECTORY_HOME_LOCAL);
}

static void add_others(struct choice *choice)
{
	struct comparison *comparison = choice->comparison;
	/* By is_within_reach. */
	size_t room[2] = { SAMPLE_MAX,
			   choice->anyone ? WALKED_MAX : choice->others_max };
	struct directory_walk walk;
	struct directory_user user;
	size_t walked = 0;

	directory_user_walk(&walk, choice->txn, SLICE_NONE);
	while (!choice->overflows && directory_user_next(&walk, &user)) {
		bool near = is_within_reach(choice, user.name);

		if (++walked > WALKED_MAX || room[0] + room[1] == 0) {
			comparison->incomplete = true;
			choice->overflows = choice->anyone;
			break;
		}
		comparison->incomplete |= room[near] == 0;
		if (room[near] == 0 || !is_person(choice, &user))
			continue;
		room[near]--;
		if (!add_user(choice, user.name, false))
			choice->overflows = near && choice->anyone;
	}
	directory_walk_end(&walk);
}

/* A user whom no ACL admits can lose rights unnoticed, but gain none. */
static void report_left_out(const struct choice *choice)
{
	struct comparison *comparison = choice->comparison;
	struct finding finding = {
		.kind = FINDING_UNCHECKED,
		.cure = "run `murderctl migrate verify --all` afterwards",
	};

	if (choice->overflows) {
		finding.kind = FINDING_WIDER;
		finding.severity = PULL_LOSS;
		finding.cure = "use --accept-wider-rights, and run `murderctl "
			       "migrate verify --all` afterwards";
	}
	finding_set_add(
		&comparison->findings, finding,
		"rights and \\Seen flags are compared for %zu users; %s",
		comparison->user_count,
		choice->overflows ? "the ACLs admit more, who may gain rights "
				    "and lose their \\Seen flags"
				  : "others may have access too");
}

void comparison_choose_users(struct comparison *comparison,
			     struct store_txn *txn)
{
	const struct migrator *migrator = comparison->migrator;
	bool shared = migrator->request.shared;
	struct slice first = shared ? migrator->request.reader : migrator->user;
	struct choice choice = {
		.comparison = comparison,
		.txn = txn,
		.default_domain =
			user_names_default_domain(migrator->node->settings),
	};
	const struct folder *last = NULL;

	if (first.len > 0)
		add_user(&choice, first, true);
	/* GETACL does not show the default ACL of a public namespace. */
	if (shared && pull_is_dovecot(migrator->pull))
		want_others(&choice, COMPARISON_USERS_MAX);
	for (const struct folder *it =
		     comparison_next_folder(migrator->pull, NULL);
	     it; it = comparison_next_folder(migrator->pull, it)) {
		if (!it->has_acl)
			want_others(&choice, SAMPLE_MAX);
		if (!last || !slice_eq(buf_slice(&last->acl.text),
				       buf_slice(&it->acl.text)))
			add_identifiers(&choice, buf_slice(&it->acl.text),
					false);
		if (!last || !slice_eq(buf_slice(&last->acl.global),
				       buf_slice(&it->acl.global)))
			add_identifiers(&choice, buf_slice(&it->acl.global),
					true);
		last = it;
	}
	if (choice.others_max > 0)
		add_others(&choice);
	if (comparison->incomplete)
		report_left_out(&choice);
	if (comparison->user_count == 0 && pull_can(migrator->pull, "QUOTA"))
		finding_set_add(&comparison->findings,
				(struct finding){ .kind = FINDING_QUOTA,
						  .folder = migrator->top },
				"its quota, if any, is not kept: no reader is "
				"known; name one with --user");
}
