/*
 * The limits of a tree (account_bounds.h).
 */
#include "node/core/account_bounds.h"

#include "base/text/letter_case.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/settings/user_names.h"

#define TRASH_BYTES_MIN (1024ULL * 1024)
#define TRASH_MESSAGES_MIN 1000

static uint64_t doubled(uint64_t limit)
{
	return limit > QUOTA_MAX / 2 ? limit : 2 * limit;
}

static struct quota_limits quota_doubled(struct quota_limits limits)
{
	return (struct quota_limits){ doubled(limits.bytes),
				      doubled(limits.messages) };
}

struct quota_limits trash_limits(struct quota_limits limits)
{
	limits = quota_doubled(limits);
	if (limits.bytes < TRASH_BYTES_MIN)
		limits.bytes = TRASH_BYTES_MIN;
	if (limits.messages < TRASH_MESSAGES_MIN)
		limits.messages = TRASH_MESSAGES_MIN;
	return limits;
}

static struct quota_limits own_limits(struct store_txn *txn, struct slice name)
{
	struct quota_limits limits = { QUOTA_UNLIMITED, QUOTA_UNLIMITED };
	struct directory_mailbox top;
	struct directory_user user;
	struct buf owner = { 0 };

	if (names_add_owner(name, &owner)) {
		if (directory_user_find(txn, buf_slice(&owner), &user))
			limits = quota_of_user(txn, &user);
	} else if (directory_mailbox_find(txn, names_root(name), &top) &&
		   top.group != 0) {
		limits = quota_of_shared(txn, top.id);
	}
	buf_fini(&owner);
	return limits;
}

static struct quota_limits domain_limits(const struct settings *settings,
					 struct store_txn *txn,
					 struct slice domain)
{
	struct quota_limits limits = { QUOTA_UNLIMITED, QUOTA_UNLIMITED };
	struct buf folded = { 0 };

	if (domain.len == 0)
		domain = user_names_default_domain(settings);
	if (domain.len == 0)
		return limits;
	letter_case_fold(domain, &folded);
	limits = domain_quota_get(txn, buf_slice(&folded)).limits;
	buf_fini(&folded);
	return limits;
}

struct quota_limits account_limits(const struct settings *settings,
				   struct store_txn *txn, struct slice name)
{
	struct quota_limits limits = own_limits(txn, name);
	struct quota_limits most;

	/* Doubled, so that the domain is full before its user is warned. */
	most = quota_doubled(domain_limits(settings, txn, names_domain(name)));
	if (limits.bytes > most.bytes)
		limits.bytes = most.bytes;
	if (limits.messages > most.messages)
		limits.messages = most.messages;
	return with_message_limit(limits);
}

struct quota_limits with_message_limit(struct quota_limits limits)
{
	if (limits.bytes != QUOTA_UNLIMITED &&
	    limits.messages == QUOTA_UNLIMITED)
		limits.messages = QUOTA_MESSAGES_MIN +
				  limits.bytes / QUOTA_BYTES_PER_MESSAGE;
	return limits;
}

bool domain_has_excess(const struct settings *settings, struct store_txn *txn,
		       struct slice domain, enum domain_excess excess)
{
	struct buf folded = { 0 };
	bool marked;

	if (domain.len == 0)
		domain = user_names_default_domain(settings);
	if (domain.len == 0)
		return false;
	letter_case_fold(domain, &folded);
	marked = domain_excess_get(txn, buf_slice(&folded), excess);
	buf_fini(&folded);
	return marked;
}

bool domain_refuses_mail(const struct settings *settings, struct store_txn *txn,
			 struct slice domain, enum domain_excess excess)
{
	if (domain.len == 0)
		domain = user_names_default_domain(settings);
	return domain_quota_refuses(txn, domain) ||
	       domain_has_excess(settings, txn, domain, excess);
}
