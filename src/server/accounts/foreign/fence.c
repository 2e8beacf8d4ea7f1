/*
 * From the backend's name of a mailbox to its tree and that tree's gate.
 *
 * A name without a domain may mean a tree of the user's domain, as in Cyrus, or
 * one without a domain, as in Dovecot. The fence guards both.
 */
#include "server/accounts/foreign/fence.h"

#include "base/mem.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/core/conn/loop.h"
#include "server/accounts/foreign/route.h"

struct fence_pass {
	struct gate_pass gate;
	struct list link;
	struct fence *fence;
	struct buf root;
};

/* ---- passes ---- */

static void pass_free(struct fence_pass *pass)
{
	gate_leave(&pass->gate);
	list_remove(&pass->link);
	pass->fence->count--;
	buf_fini(&pass->root);
	mem_free(pass);
}

static void gate_woke(struct gate_pass *gate, enum err err)
{
	struct fence_pass *pass = container_of(gate, struct fence_pass, gate);
	struct fence *fence = pass->fence;

	pass_free(pass);
	fence->wake(fence, err);
}

/* A pass that gets inside also covers the earlier commands for its tree. */
static bool enter(struct fence *fence, struct store_txn *txn, struct slice root)
{
	struct fence_pass *pass = mem_zalloc(1, sizeof(*pass));
	bool inside;

	pass->fence = fence;
	buf_add_slice(&pass->root, root);
	gate_pass_init(&pass->gate, fence->loop, gate_woke);
	inside = gate_enter_tree(&pass->gate, txn, root);
	LIST_FOREACH_SAFE (&fence->passes, it) {
		struct fence_pass *old =
			LIST_ENTRY(it, struct fence_pass, link);

		if (inside && slice_eq(buf_slice(&old->root), root))
			pass_free(old);
	}
	list_append(&fence->passes, &pass->link);
	fence->count++;
	return inside;
}

bool fence_is_full(const struct fence *fence)
{
	return fence->count >= FENCE_TREES_MAX;
}

void fence_release(struct fence *fence)
{
	LIST_FOREACH_SAFE (&fence->passes, it) {
		struct fence_pass *pass =
			LIST_ENTRY(it, struct fence_pass, link);

		if (pass->gate.place == GATE_INSIDE)
			pass_free(pass);
	}
}

void fence_init(struct fence *fence, struct server_loop *loop,
		struct slice backend, const struct backend_view *view,
		fence_wake *wake)
{
	*fence = (struct fence){ .loop = loop, .wake = wake };
	backend_view_copy(&fence->view, view);
	buf_add_slice(&fence->backend, backend);
	list_init(&fence->passes);
}

void fence_fini(struct fence *fence)
{
	LIST_FOREACH_SAFE (&fence->passes, it)
		pass_free(LIST_ENTRY(it, struct fence_pass, link));
	backend_view_fini(&fence->view);
	buf_fini(&fence->backend);
}

/* ---- trees ---- */

/* Appends the root that `viewer` means by the first level of a namespace. */
static bool find_root(struct slice viewer, enum imap_space_kind kind,
		      struct slice top, struct buf *root)
{
	struct namespace_view view;
	struct buf path = { 0 };
	bool found;

	namespace_init(&view, viewer);
	view.alternate = false;
	if (kind != IMAP_SPACE_SHARED)
		buf_add_str(&path, "user/");
	/* Cyrus writes '^' for a dot if that is its separator. */
	for (size_t i = 0; i < top.len; i++)
		buf_add_octet(&path, top.data[i] == '^' ? '.' : top.data[i]);
	found = !namespace_to_internal(&view, buf_slice(&path), root) &&
		!names_check(buf_slice(root));
	buf_fini(&path);
	return found;
}

/* Gives a user's `root` its stored spelling. False: it is on a backend. */
static bool may_be_local(const struct fence *fence, struct store_txn *txn,
			 struct buf *root)
{
	enum directory_home home = DIRECTORY_HOME_LOCAL;
	struct directory_backend backend;
	struct buf stored = { 0 };
	struct buf typed = { 0 };

	if (names_add_owner(buf_slice(root), &typed)) {
		home = foreign_route_user(fence->loop->node->settings, txn,
					  buf_slice(&typed), &stored, &backend);
		buf_clear(root);
		names_add_inbox(buf_slice(&stored), root);
	}
	buf_fini(&stored);
	buf_fini(&typed);
	return home == DIRECTORY_HOME_LOCAL;
}

/* The tree may have another name here by now. */
static bool has_old_copy(const struct fence *fence, struct store_txn *txn,
			 struct slice root)
{
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct buf owner = { 0 };
	struct old_copy copy;
	bool found;

	if (names_add_owner(root, &owner))
		found = foreign_route_migrated(fence->loop->node->settings, txn,
					       buf_slice(&fence->backend),
					       buf_slice(&owner), &user);
	else
		found = old_copy_find_top(txn, buf_slice(&fence->backend), root,
					  &copy) &&
			directory_mailbox_find_id(txn, copy.mailbox, &mailbox);
	buf_fini(&owner);
	return found;
}

/* Other login names of the session's account, by the id of their INBOX. */
static enum relay_verdict judge_inbox_id(struct fence *fence,
					 struct store_txn *txn,
					 struct slice user, bool writes)
{
	enum relay_verdict verdict = RELAY_GO;
	struct directory_walk walk;
	struct old_copy copy;

	old_copy_walk_inbox(&walk, txn, fence->view.inbox_id);
	while (verdict == RELAY_GO && old_copy_next(&walk, &copy)) {
		if (user_names_are_alike(copy.login, user,
					 user_names_default_domain(
						 fence->loop->node->settings)))
			continue;
		if (old_copy_is_current(txn, &copy))
			verdict = RELAY_MOVED;
		else if (writes && !enter(fence, txn, copy.top))
			verdict = RELAY_WAIT;
	}
	directory_walk_end(&walk);
	return verdict;
}

static enum relay_verdict judge_root(struct fence *fence, struct store_txn *txn,
				     struct buf *root, bool writes)
{
	bool is_copy = has_old_copy(fence, txn, buf_slice(root)) ||
		       (may_be_local(fence, txn, root) &&
			directory_tree_is_adopted(txn, buf_slice(root)));
	enum way_back_state state =
		way_back_state_of_tree(txn, buf_slice(root));

	if (state == WAY_BACK_CLOSED || (is_copy && state != WAY_BACK_AWAY))
		return RELAY_MOVED;
	return !writes || enter(fence, txn, buf_slice(root)) ? RELAY_GO
							     : RELAY_WAIT;
}

/* Dovecot may name an owner DOMAIN/USER or DOMAIN/USER@DOMAIN. */
static bool find_root_below(struct slice viewer, struct slice mailbox,
			    struct slice domain, struct buf *root)
{
	size_t end = (size_t)(domain.data - mailbox.data) + domain.len;
	struct buf owner = { 0 };
	struct slice level;
	struct slice user;
	bool found;

	if (end == mailbox.len)
		return false;
	level = slice_from(mailbox, end + 1);
	level = slice_first(level, slice_find(level, mailbox.data[end]));
	user = slice_cut(&level, '@');
	if (user.len == 0 || slice_has(domain, '@') ||
	    (level.len > 0 && !slice_eq_nocase(level, domain)))
		return false;
	buf_add_slice(&owner, user);
	buf_add_octet(&owner, '@');
	buf_add_slice(&owner, domain);
	found = find_root(viewer, IMAP_SPACE_OTHERS, buf_slice(&owner), root);
	buf_fini(&owner);
	return found;
}

enum relay_verdict fence_judge(struct fence *fence, struct store_txn *txn,
			       struct slice user, struct slice mailbox,
			       bool writes)
{
	const struct slice viewers[] = {
		slice_first(user, slice_find(user, '@')),
		user,
	};
	size_t count = viewers[0].len < user.len ? 2 : 1;
	enum relay_verdict verdict = RELAY_GO;
	struct buf root = { 0 };
	struct slice top;
	enum imap_space_kind kind =
		backend_view_locate(&fence->view, mailbox, &top);

	if (kind == IMAP_SPACE_PERSONAL && fence->view.inbox_id != 0)
		return judge_inbox_id(fence, txn, user, writes);
	if (kind == IMAP_SPACE_PERSONAL)
		top = buf_slice(&fence->view.owner);
	if (top.len == 0)
		return RELAY_GO;
	for (size_t i = 0; verdict == RELAY_GO && i < count; i++) {
		buf_clear(&root);
		if (find_root(viewers[i], kind, top, &root))
			verdict = judge_root(fence, txn, &root, writes);
	}
	buf_clear(&root);
	if (verdict == RELAY_GO && kind == IMAP_SPACE_OTHERS &&
	    find_root_below(viewers[0], mailbox, top, &root))
		verdict = judge_root(fence, txn, &root, writes);
	buf_fini(&root);
	return verdict;
}
