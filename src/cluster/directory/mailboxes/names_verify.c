/*
 * Walks the users and our own mailboxes once and judges their names. A failure
 * of the transaction ends the walks; the transaction keeps the error.
 */
#include "cluster/directory/mailboxes/names_verify.h"

#include "base/slice_set.h"
#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "base/text/printable.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "raft/apply/findings.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/accounts/user_lookup.h"

struct checking {
	struct findings findings;
	struct store_txn *txn;
	struct slice default_domain;
	struct slice user; /* whose twins are searched */
	const char *difference;
	struct slice_set domains; /* the international ones so far */
	struct buf why;
};

/* Each pair is met twice, and reported from its lower name. */
static void report_pair(void *arg, struct slice other)
{
	struct checking *c = arg;

	if (slice_cmp(c->user, other) < 0)
		findings_add(&c->findings,
			     "users \"%.*s\" and \"%.*s\" differ only %s: the "
			     "exact spelling wins; remove one of them",
			     SLICE_FMT(c->user), SLICE_FMT(other),
			     c->difference);
}

static bool has_users_without_domain(struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool found;

	directory_mailbox_walk(&walk, txn, SLICE_LIT("user."), SLICE_NONE);
	found = directory_subtree_next(&walk, &mailbox);
	directory_walk_end(&walk);
	return found;
}

static void compare_forms(struct checking *c, struct slice domain,
			  struct slice other)
{
	if (domain_form_is_stored(c->txn, other))
		findings_add(&c->findings,
			     "domains \"%.*s\" and \"%.*s\" are two forms of "
			     "one, and stay apart; move the users, aliases, "
			     "groups and folders to one form, and remove the "
			     "other",
			     SLICE_FMT(domain), SLICE_FMT(other));
	else if (letter_case_eq(other, c->default_domain) &&
		 has_users_without_domain(c->txn))
		findings_add(&c->findings,
			     "domain \"%.*s\" stays apart from the users "
			     "without a domain; write default_domain in this "
			     "form, not as \"%.*s\"",
			     SLICE_FMT(domain), SLICE_FMT(other));
}

static void check_domain(struct checking *c, struct slice domain)
{
	struct idn_forms forms;

	if (idn_is_plain(domain))
		return;
	buf_clear(&c->why);
	idn_add_key(domain, &c->why);
	if (!slice_set_add(&c->domains, buf_slice(&c->why)))
		return;
	idn_forms_init(&forms, domain);
	for (size_t i = 1; i < forms.count; i++)
		compare_forms(c, domain, forms.at[i]);
	idn_forms_fini(&forms);
}

static void check_rosters(struct checking *c)
{
	struct directory_walk walk;
	struct roster_entry entry;
	struct slice domain;

	directory_domain_walk(&walk, c->txn, SLICE_NONE);
	while (directory_domain_next(&walk, &domain))
		check_domain(c, domain);
	directory_walk_end(&walk);
	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_GROUP; kind++) {
		roster_walk(&walk, c->txn, (enum roster_kind)kind, NULL);
		while (roster_next(&walk, &entry)) {
			names_split_user(entry.name, &entry.name, &domain);
			check_domain(c, domain);
		}
		directory_walk_end(&walk);
	}
}

static void check_user(struct checking *c, struct slice user)
{
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_USER,
		.found = report_pair,
		.arg = c,
	};
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(user, c->default_domain, &other);

	buf_clear(&c->why);
	if (name_rules_user(user, &c->why))
		findings_add(&c->findings,
			     "user \"%.*s\": the name %s; move the mail to "
			     "another user and remove this one",
			     SLICE_FMT(user), buf_cstr(&c->why));
	c->user = user;
	for (size_t i = 0; i < forms.count; i++) {
		search.name = forms.at[i];
		if (user_names_differ_in_form(user, search.name,
					      c->default_domain))
			c->difference = "by the form of the domain";
		else
			c->difference =
				i > 0 ? "by the default domain" : "in case";
		(void)spelling_search(c->txn, &search);
	}
	buf_fini(&other);
}

/* The name of a user is reported once, with the user. */
static void check_identifier(struct checking *c, struct slice mailbox,
			     struct slice identifier)
{
	struct slice word = acl_word(identifier);
	struct directory_user user;

	buf_clear(&c->why);
	if (!name_rules_identifier(identifier, &c->why) && word.len > 0 &&
	    !acl_is_word(identifier))
		buf_printf(&c->why, "has no effect, unlike \"%.*s\"",
			   SLICE_FMT(word));
	if (c->why.len > 0 && !directory_user_find(c->txn, identifier, &user))
		findings_add(&c->findings,
			     "%.*s: the identifier \"%.*s\" %s; change it with "
			     "`murderctl mailbox acl`",
			     SLICE_FMT(mailbox), SLICE_FMT(identifier),
			     buf_cstr(&c->why));
}

static void check_mailbox(struct checking *c,
			  const struct directory_mailbox *mailbox)
{
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	check_domain(c, names_domain(mailbox->name));
	buf_clear(&c->why);
	if (printable_add_fault(mailbox->name, &c->why))
		findings_add(&c->findings,
			     "%.*s: the name contains %s; rename the mailbox",
			     SLICE_FMT(mailbox->name), buf_cstr(&c->why));
	while (acl_next(&acl, &entry))
		check_identifier(c, mailbox->name, entry.identifier);
}

uint64_t names_verify(struct store_txn *txn, struct slice default_domain,
		      directory_finding *finding, void *arg)
{
	struct checking c = {
		.findings = { .txn = txn, .tell = finding, .arg = arg },
		.txn = txn,
		.default_domain = default_domain,
	};
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct directory_walk walk;

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user))
		check_user(&c, user.name);
	directory_walk_end(&walk);
	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox))
		if (mailbox.group != 0)
			check_mailbox(&c, &mailbox);
	directory_walk_end(&walk);
	check_rosters(&c);
	slice_set_fini(&c.domains);
	buf_fini(&c.why);
	buf_fini(&c.findings.text);
	return c.findings.count;
}
