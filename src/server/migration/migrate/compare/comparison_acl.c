/*
 * Findings that follow from the ACLs alone. They also hold for users whom the
 * cluster does not know yet.
 */
#include "cluster/access/access.h"
#include "cluster/access/domains.h"
#include "server/migration/migrate/compare/comparison_impl.h"

#define GROUP SLICE_LIT(ROSTER_GROUP_PREFIX)

static void check_groups(struct comparison *comparison, struct store_txn *txn,
			 const struct folder *folder)
{
	struct slice acl = buf_slice(&folder->acl.text);
	struct buf cure = { 0 };
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		struct slice group = slice_from(entry.identifier, GROUP.len);
		struct finding finding = {
			.kind = entry.negative ? FINDING_WIDER
					       : FINDING_NARROWER,
			.severity = entry.negative ? PULL_LOSS : PULL_NOTE,
			.folder = buf_slice(&folder->name),
		};

		if (!slice_has_prefix_nocase(entry.identifier, GROUP) ||
		    access_is_group(txn, entry.identifier))
			continue;
		buf_clear(&cure);
		buf_printf(&cure, "run `murderctl acl-group add %.*s USER...`",
			   SLICE_FMT(group));
		finding.cure = buf_cstr(&cure);
		finding_set_add(&comparison->findings, finding,
				"its ACL has entries that %s nothing here: the "
				"group %.*s has no members",
				entry.negative ? "deny" : "grant",
				SLICE_FMT(group));
	}
	buf_fini(&cure);
}

static void check_translation(struct comparison *comparison,
			      const struct folder *folder)
{
	struct finding finding = { .kind = FINDING_ACL,
				   .folder = buf_slice(&folder->name) };

	if (folder->acl.global.len > 0)
		finding_set_add(&comparison->findings,
				(struct finding){ .kind = FINDING_ACL },
				"there is no global ACL here: the rights that "
				"it gives the compared users are written into "
				"each folder's ACL");
	if (folder->acl.had_administrators)
		finding_set_add(
			&comparison->findings,
			(struct finding){
				.kind = FINDING_NARROWER,
				.cure = "run `murderctl user set USER --admin` "
					"for each administrator" },
			"the ACL entries for \"administrators\" are left out");
	if (folder->acl.rewritten)
		finding_set_add(
			&comparison->findings, finding,
			"its ACL gets negative entries, because entries "
			"replace each other in Dovecot and add up here");
	finding.kind = FINDING_WIDER;
	finding.severity = PULL_LOSS;
	if (folder->acl.wider)
		finding_set_add(&comparison->findings, finding,
				"its ACL has entries that deny nothing here, "
				"so more users could get access");
}

/* Public folders move last, when the cluster knows all users. */
static void check_unknown_readers(struct comparison *comparison,
				  const struct folder *folder)
{
	const struct identity anyone = { 0 };
	const struct finding finding = { .kind = FINDING_SEEN,
					 .folder = buf_slice(&folder->name),
					 .cure = CURE_MAKE_READERS_KNOWN };

	if (!comparison->migrator->request.shared && !folder->shares_seen &&
	    folder->messages.count > 0 &&
	    acl_rights(buf_slice(&folder->acl.text), finding.folder, &anyone) &
		    RIGHT_READ)
		finding_set_add(
			&comparison->findings, finding,
			"anyone can read it; the \\Seen flags of users "
			"whom the cluster does not know yet are not copied");
}

static bool is_open_to_anyone(const struct folder *folder)
{
	struct slice acl = buf_slice(&folder->acl.text);
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (!entry.negative && entry.rights & RIGHTS_REVEALING &&
		    slice_eq(entry.identifier, SLICE_LIT("anyone")))
			return true;
	}
	return false;
}

/* The names of one domain are next to each other, between "d!" and "d\"". */
static bool has_other_domain(struct comparison *comparison,
			     struct store_txn *txn, struct slice domain)
{
	const char *starts[] = { "", arena_printf(&comparison->arena, "%.*s\"",
						  SLICE_FMT(domain)) };
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool found = false;

	for (size_t i = 0; i < ARRAY_LEN(starts) && !found; i++) {
		directory_mailbox_walk(&walk, txn, SLICE_NONE,
				       slice_str(starts[i]));
		found = directory_mailbox_next(&walk, &mailbox) &&
			!slice_eq(names_domain(mailbox.name), domain);
		directory_walk_end(&walk);
	}
	return found;
}

/*
 * In Cyrus, "anyone" means the users of the mailbox's domain. Other domains
 * cannot name a domain's shared folders.
 */
static void check_domain(struct comparison *comparison, struct store_txn *txn)
{
	const struct migrator *migrator = comparison->migrator;
	struct slice domain = names_domain(migrator->top);
	struct finding finding = { .kind = FINDING_WIDER };

	if (!pull_is_cyrus(migrator->pull) || migrator->request.shared ||
	    domain.len == 0 || domain_is_separate(txn, domain))
		return;
	if (has_other_domain(comparison, txn, domain))
		finding.severity = PULL_LOSS;
	finding.cure = arena_printf(&comparison->arena,
				    "run `murderctl domain add %.*s`",
				    SLICE_FMT(domain));
	finding_set_add(&comparison->findings, finding,
			"folders shared with \"anyone\" are open to all "
			"domains until you %s",
			finding.cure);
}

/* A warning: as an error it would stop every Dovecot site that has ACLs. */
static void report_unlistable(struct comparison *comparison)
{
	const struct finding finding = {
		.kind = FINDING_UNCHECKED,
		.cure = FINDING_HIDDEN_CURE,
		.site_wide = true,
	};

	finding_set_add(&comparison->findings, finding, FINDING_HIDDEN_TEXT);
}

void comparison_check_acls(struct comparison *comparison, struct store_txn *txn)
{
	const struct pull *pull = comparison->migrator->pull;
	bool anyone = false;

	for (const struct folder *it = comparison_next_folder(pull, NULL); it;
	     it = comparison_next_folder(pull, it)) {
		check_groups(comparison, txn, it);
		check_translation(comparison, it);
		check_unknown_readers(comparison, it);
		anyone |= is_open_to_anyone(it);
	}
	if (pull_is_dovecot(pull) && pull_can(pull, "ACL"))
		report_unlistable(comparison);
	if (anyone)
		check_domain(comparison, txn);
}
