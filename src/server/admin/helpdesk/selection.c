/*
 * Choosing mailboxes by owner, name and special use (selection.h).
 */
#include "server/admin/helpdesk/selection.h"

#include "base/mem.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "imap/list_match.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/mail/expiry/expire_rules.h"
#include "server/mail/mailbox/mail_find.h"

struct page {
	struct selection *selection;
	const struct settings *settings;
	struct store_txn *txn;
	struct list *out;
	struct arena arena;
	struct expire_rules rules;
	struct buf user; /* of the current mailbox */
	struct buf folder;
	struct slice only_name; /* the one mailbox that is meant, if any */
};

/* Without a user, `name` is an internal name. */
static bool find_folder(struct page *page, struct slice user, struct slice name,
			struct directory_mailbox *mailbox_r)
{
	struct namespace_view view;

	if (user.len == 0)
		return directory_mailbox_find(page->txn, name, mailbox_r);
	user_names_view(page->settings, user, &view);
	return !mail_find(&view, page->txn, name, &page->arena, mailbox_r);
}

/*
 * With --all the target is a folder of each owner. For a shared folder the same
 * word must not be taken for an internal name, which others may be able to
 * read.
 */
static uint64_t find_target(struct page *page)
{
	const struct selection *selection = page->selection;
	struct slice user =
		selection->all ? buf_slice(&page->user) : selection->user;
	uint8_t use = (uint8_t)imap_special_use_find(selection->target);
	struct directory_mailbox target;
	bool found;

	if (user.len == 0 && (selection->all || use != 0))
		return 0;
	found = use != 0 ? special_use_find(page->settings, page->txn, user,
					    use, &target)
			 : find_folder(page, user, selection->target, &target);
	return found && directory_is_served(&target) ? target.id : 0;
}

static void name_mailbox(struct page *page, struct slice name)
{
	struct namespace_view view;

	buf_clear(&page->user);
	buf_clear(&page->folder);
	if (!names_add_owner(name, &page->user))
		return;
	user_names_view(page->settings, buf_slice(&page->user), &view);
	(void)namespace_to_client(&view, name, &page->folder);
}

static bool matches(const struct page *page,
		    const struct directory_mailbox *mailbox)
{
	const struct selection *selection = page->selection;
	uint32_t use;

	if (!selection->pattern)
		return true;
	if (page->user.len == 0)
		return false;
	use = imap_special_use_find(selection->mailbox);
	if (use != 0)
		return (special_use_for_owner(page->settings, page->txn,
					      mailbox) &
			use) != 0;
	return imap_pattern_match(selection->pattern, buf_slice(&page->folder));
}

static bool is_in_other_domain(const struct selection *selection,
			       struct slice name)
{
	struct slice within = selection->caller->actor.domain;

	return within.len > 0 && !letter_case_eq(names_domain(name), within);
}

static bool may_reach(const struct page *page, struct slice name)
{
	const struct admin_caller *caller = page->selection->caller;
	struct permit permit;

	if (page->user.len > 0)
		return admin_may_reach(caller, page->txn,
				       buf_slice(&page->user));
	permit = permit_for_name(page->txn, &caller->actor, name);
	return permit_allows(&permit, caller->action);
}

static struct selected *add_selected(struct page *page,
				     const struct directory_mailbox *mailbox)
{
	struct selected *selected = mem_zalloc(1, sizeof(*selected));
	struct buf title = { 0 };

	selected->mailbox = *mailbox;
	selected->mailbox.name = arena_slice(&selected->arena, mailbox->name);
	selected->mailbox.acl = SLICE_NONE;
	selected->mailbox.location = SLICE_NONE;
	selected->user = arena_slice(&selected->arena, buf_slice(&page->user));
	selected->folder =
		arena_slice(&selected->arena, buf_slice(&page->folder));
	admin_folder_add_title(page->settings, mailbox->name, &title);
	selected->title = arena_take(&selected->arena, &title);
	selected->is_on_hold = legal_hold_is_on(page->txn, mailbox->root);
	list_append(page->out, &selected->link);
	return selected;
}

/* `held` is NULL, unless the mailbox is deleted. */
static void consider_as(struct page *page,
			const struct directory_mailbox *mailbox,
			const char *held)
{
	struct selection *selection = page->selection;
	struct selected *selected;
	int64_t cutoff_s = 0;
	uint64_t target = 0;

	if (is_in_other_domain(selection, mailbox->name))
		return;
	name_mailbox(page, mailbox->name);
	if (mailbox->is_collection || !matches(page, mailbox))
		return;
	if (!may_reach(page, mailbox->name)) {
		selection->excluded++;
		return;
	}
	selection->found = true;
	if (selection->expiry_ms != 0) {
		cutoff_s = expire_rules_cutoff_s(&page->rules, mailbox,
						 selection->expiry_ms);
		if (cutoff_s == 0)
			return;
	}
	if (selection->target.len > 0)
		target = find_target(page);
	if (target != 0 && target == mailbox->id)
		return;

	selected = add_selected(page, mailbox);
	selected->target = target;
	selected->cutoff_s = cutoff_s;
	selected->held = held;
	if (!selection->with_held || !selected->is_on_hold)
		return;
	selected = add_selected(page, mailbox);
	selected->mailbox.id = mailgroup_kept_id(mailbox->id);
	selected->held = "expunged";
}

static void consider_deleted(void *arg, const struct directory_mailbox *deleted)
{
	struct page *page = arg;

	if (page->only_name.len == 0 ||
	    slice_eq(deleted->name, page->only_name))
		consider_as(page, deleted, "deleted");
}

/* The deleted mailboxes of a user on hold follow the INBOX, or a namesake. */
static void consider(struct page *page, const struct directory_mailbox *mailbox)
{
	struct directory_user owner;

	consider_as(page, mailbox, NULL);
	if (page->selection->with_held &&
	    (page->only_name.len > 0 || names_is_root(mailbox->name)) &&
	    legal_hold_is_on(page->txn, mailbox->root) &&
	    undo_user_find(page->txn, mailbox->root, &owner))
		legal_hold_each_deleted(page->txn, &owner, consider_deleted,
					page);
}

/* A user's folder whose name has a wildcard stands only for itself. */
static void begin(struct page *page)
{
	struct selection *selection = page->selection;
	struct directory_mailbox mailbox;
	struct buf pattern = { 0 };

	selection->has_backends = directory_has_backends(page->txn);
	if (selection->mailbox.len == 0)
		return;
	if (!selection->all) {
		bool exists = find_folder(page, selection->user,
					  selection->mailbox, &mailbox);

		if (exists) {
			page->only_name = mailbox.name;
			consider(page, &mailbox);
		}
		selection->ended = exists || selection->user.len == 0;
	}
	if (unicode_nfc(selection->mailbox, &pattern))
		selection->ended = true;
	else
		selection->pattern = imap_pattern_new(
			&selection->arena, SLICE_LIT(""), buf_slice(&pattern),
			page->settings->separator);
	buf_fini(&pattern);
}

/*
 * Sets `after` past all names of another domain. The wanted one has no single
 * prefix, as it may be stored in any letter case.
 */
static bool skip_domain(struct selection *selection, struct slice name)
{
	struct slice domain = names_domain(name);

	if (!selection->all || domain.len == 0 ||
	    !is_in_other_domain(selection, name))
		return false;
	buf_clear(&selection->after);
	buf_printf(&selection->after, "%.*s!\xff", SLICE_FMT(domain));
	return true;
}

static void walk_page(struct page *page)
{
	struct selection *selection = page->selection;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf prefix = { 0 };

	if (!selection->all) {
		names_add_inbox(selection->user, &prefix);
		if (selection->after.len == 0 &&
		    directory_mailbox_find(page->txn, buf_slice(&prefix),
					   &mailbox))
			consider(page, &mailbox);
		buf_add_octet(&prefix, '.');
	}
	directory_mailbox_walk(&walk, page->txn, buf_slice(&prefix),
			       buf_slice(&selection->after));
	for (unsigned i = 0; i < SELECTION_PAGE_ROWS; i++) {
		selection->ended =
			selection->all
				? !directory_mailbox_next(&walk, &mailbox)
				: !directory_subtree_next(&walk, &mailbox);
		if (selection->ended)
			break;
		consider(page, &mailbox);
		buf_set(&selection->after, mailbox.name);
		if (skip_domain(selection, mailbox.name)) {
			directory_walk_end(&walk);
			directory_mailbox_walk(&walk, page->txn, SLICE_NONE,
					       buf_slice(&selection->after));
		}
	}
	directory_walk_end(&walk);
	buf_fini(&prefix);
}

enum err selection_read(struct selection *selection, const struct node *node,
			struct store_txn *txn, struct list *out)
{
	struct page page = { .selection = selection,
			     .settings = node->settings,
			     .txn = txn,
			     .out = out };
	const struct admin_caller *caller = selection->caller;
	struct permit permit = permit_for_realm(txn, &caller->actor);

	if (!permit_allows(&permit, caller->action))
		return ERR_DENIED;
	if (selection->expiry_ms != 0)
		expire_rules_init(&page.rules, node, selection->is_background,
				  txn, &page.arena);
	if (selection->after.len == 0)
		begin(&page);
	if (!selection->ended)
		walk_page(&page);
	selection->is_outvoted |= page.rules.is_outvoted;
	arena_fini(&page.arena);
	buf_fini(&page.user);
	buf_fini(&page.folder);
	return ERR_NONE;
}

struct selected *selection_take(struct selection *selection,
				const struct settings *settings,
				struct store_txn *txn,
				const struct directory_mailbox *mailbox)
{
	struct selected *selected = NULL;
	struct list one;
	struct page page = { .selection = selection,
			     .settings = settings,
			     .txn = txn,
			     .out = &one };

	list_init(&one);
	if (selection->mailbox.len > 0 && !selection->pattern)
		begin(&page);
	if (!selection->ended)
		consider(&page, mailbox);
	if (!list_empty(&one)) {
		selected = LIST_ENTRY(one.next, struct selected, link);
		list_remove(&selected->link);
	}
	arena_fini(&page.arena);
	buf_fini(&page.user);
	buf_fini(&page.folder);
	return selected;
}

void selection_fini(struct selection *selection)
{
	buf_fini(&selection->after);
	arena_fini(&selection->arena);
}

void selected_free(struct selected **selectedp)
{
	struct selected *selected = *selectedp;

	*selectedp = NULL;
	arena_fini(&selected->arena);
	mem_free(selected);
}
