/*
 * Walks the users and our own mailboxes once and judges their names. A failure
 * of the transaction ends the walks; the transaction keeps the error.
 */
#include "cluster/directory/mailboxes/names_verify.h"

#include "base/text/printable.h"
#include "cluster/directory/directory_row.h"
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

static void check_user(struct checking *c, struct slice user)
{
	struct spelling_search search = {
		.table = DIRECTORY_TABLE_USER,
		.name = user,
		.found = report_pair,
		.arg = c,
	};
	struct buf other = { 0 };

	buf_clear(&c->why);
	if (name_rules_user(user, &c->why))
		findings_add(&c->findings,
			     "user \"%.*s\": the name %s; move the mail to "
			     "another user and remove this one",
			     SLICE_FMT(user), buf_cstr(&c->why));
	c->user = user;
	c->difference = "in case";
	(void)spelling_search(c->txn, &search);
	if (user_name_add_other_form(user, c->default_domain, &other)) {
		c->difference = "by the default domain";
		search.name = buf_slice(&other);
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
	buf_fini(&c.why);
	buf_fini(&c.findings.text);
	return c.findings.count;
}
