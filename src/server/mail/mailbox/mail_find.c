/*
 * Names, rights and quotas for every protocol (mail_find.h).
 */
#include "server/mail/mailbox/mail_find.h"

#include "base/panic.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/core/account_bounds.h"
#include "node/settings/inheritance.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/memo.h"

/* Bytes of names. What one user shares with anyone is in every user's list. */
#define SHARES_KEPT_MAX ((size_t)64 * 1024)

enum err mail_find(const struct namespace_view *view, struct store_txn *txn,
		   struct slice folder, struct arena *arena,
		   struct directory_mailbox *mailbox_r)
{
	struct buf internal = { 0 };
	struct buf why = { 0 };
	enum err err = user_names_folder(view, txn, folder, &internal, &why);
	struct slice name =
		err ? SLICE_NONE : arena_slice(arena, buf_slice(&internal));
	buf_fini(&internal);
	buf_fini(&why);
	if (!err && directory_mailbox_find(txn, name, mailbox_r) &&
	    directory_is_served(mailbox_r))
		return ERR_NONE;
	*mailbox_r = (struct directory_mailbox){ .name = name };
	return err ? err : ERR_NOTFOUND;
}

bool mail_find_parent(const struct settings *settings, struct store_txn *txn,
		      struct slice name, struct slice user,
		      struct directory_mailbox *parent_r)
{
	if (!inheritance_reaches(settings, txn, name, user))
		return false;
	while (names_parent(name, &name))
		if (directory_mailbox_find(txn, name, parent_r))
			return true;
	return false;
}

/*
 * The index has all the user's own folders too. One walk takes only so many
 * identifiers.
 */
static void walk_shares(const struct access *access, mail_share_visit *visit,
			void *arg)
{
	struct slice others[IDENTITY_GROUPS_MAX];
	struct identity who = { .user = access->user, .groups = others };
	struct directory_shared_walk walk;
	struct arena arena = { 0 };
	struct buf groups = { 0 };
	bool wants_more = true;
	struct slice rest;
	struct slice name;

	who.group_count = acl_other_spellings(
		access->txn, who.user, access->default_domain, &arena, others);
	access_add_group_identifiers(access, &groups);
	rest = buf_slice(&groups);
	do {
		while (rest.len > 0 && who.group_count < IDENTITY_GROUPS_MAX)
			others[who.group_count++] = slice_cut(&rest, 0);
		directory_shared_walk(&walk, access->txn, &who, 0);
		while (wants_more && directory_shared_next(&walk, &name))
			wants_more = names_is_owner(name, who.user) ||
				     visit(arg, access, name);
		directory_shared_walk_end(&walk);
		who.group_count = 0;
	} while (wants_more && rest.len > 0);
	buf_fini(&groups);
	arena_fini(&arena);
}

static bool keep_share(void *arg, const struct access *access unused_arg,
		       struct slice name)
{
	struct buf *names = arg;

	buf_add_slice(names, name);
	buf_add_octet(names, 0);
	return names->len <= SHARES_KEPT_MAX;
}

static enum err read_shares(struct memo *memo, struct store_txn *txn unused_arg,
			    struct buf *out)
{
	walk_shares(memo->owner, keep_share, out);
	return ERR_NONE;
}

void mail_find_shares(const struct node *node, const struct access *access,
		      struct arena *arena, mail_share_visit *visit, void *arg)
{
	struct access own = *access;
	struct memo memo = { .node = node,
			     .kind = MEMO_SHARES,
			     .subject = xxh3(access->default_domain),
			     .read = read_shares,
			     .input = access->user,
			     .owner = &own };
	struct directory_user user;
	struct buf names = { 0 };
	struct slice rest = SLICE_NONE;

	if (directory_user_find(access->txn, access->user, &user))
		memo.user = user.id;
	MUST(!memo_read(&memo, access->txn, &names));
	if (names.len > SHARES_KEPT_MAX)
		walk_shares(access, visit, arg);
	else
		rest = arena_take(arena, &names);
	buf_fini(&names);
	while (rest.len > 0 && visit(arg, access, slice_cut(&rest, 0)))
		continue;
}

bool mail_is_junk(struct slice name, uint8_t uses)
{
	struct slice folder =
		names_is_personal(name)
			? slice_from(name, names_root(name).len + 1)
			: names_leaf(name);

	return (uses & DIRECTORY_USE_JUNK) != 0 ||
	       slice_eq_nocase(folder, SLICE_LIT("Junk")) ||
	       slice_eq_nocase(folder, SLICE_LIT("Spam"));
}

uint8_t mail_flags_allowed(const struct permit *permit)
{
	uint8_t flags = 0;

	if (permit_allows(permit, ACTION_MARK_SEEN))
		flags |= MAILGROUP_SEEN;
	if (permit_allows(permit, ACTION_MARK_DELETED))
		flags |= MAILGROUP_DELETED;
	if (permit_allows(permit, ACTION_WRITE))
		flags |= MAILGROUP_ANSWERED | MAILGROUP_FLAGGED |
			 MAILGROUP_DRAFT;
	return flags;
}

static struct mailgroup_target
target_of(const struct settings *settings, struct store_txn *txn,
	  const struct directory_mailbox *mailbox, enum domain_excess excess)
{
	struct mailgroup_target target = { .mailbox = mailbox->id,
					   .root = mailbox->root };
	struct quota_limits limits = { QUOTA_UNLIMITED, QUOTA_UNLIMITED };

	if (domain_refuses_mail(settings, txn, names_domain(mailbox->name),
				excess))
		limits.bytes = 0;
	else
		limits = account_limits(settings, txn, mailbox->name);
	quota_for_command(limits, &target.quota_octets, &target.quota_messages);
	return target;
}

struct mailgroup_target mail_target(const struct settings *settings,
				    struct store_txn *txn,
				    const struct directory_mailbox *mailbox)
{
	return target_of(settings, txn, mailbox, DOMAIN_EXCESS_KEPT);
}

struct mailgroup_target
mail_delivery_target(const struct settings *settings, struct store_txn *txn,
		     const struct directory_mailbox *mailbox)
{
	return target_of(settings, txn, mailbox, DOMAIN_EXCESS_KEPT_DELIVERY);
}

bool mail_find_id(struct store_txn *txn, uint64_t id, bool with_held,
		  struct directory_mailbox *mailbox_r)
{
	uint64_t origin = with_held ? id & ~MAILGROUP_KEPT_BIT : id;
	bool found;

	if (directory_mailbox_find_id(txn, origin, mailbox_r))
		found = directory_is_served(mailbox_r) &&
			(origin == id ||
			 legal_hold_is_on(txn, mailbox_r->root));
	else
		found = with_held &&
			legal_hold_find_deleted(txn, origin, mailbox_r);
	mailbox_r->id = id;
	return found;
}
