/*
 * The accounts of the users that this node pushes for (push.h).
 */
#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "server/protocols/jmap/push/push.h"
#include "server/mail/mailbox/feeds.h"
#include "server/mail/mailbox/mail_service.h"

/*
 * From a change in a shared account that the user has never opened, to the
 * round that checks whether that is still so.
 */
#define UNOPENED_MS 30000

struct push_folder {
	struct watcher watcher;
	struct push_account *account;
	uint64_t id;
};

struct group_use {
	uint32_t group;
	unsigned accounts;
};

/* ---- feeds ---- */

static struct group_use *groups_of(const struct jmap_pusher *pusher,
				   size_t *count_r)
{
	*count_r = pusher->groups.len / sizeof(struct group_use);
	return (struct group_use *)(void *)pusher->groups.data;
}

static void set_group(struct push_account *account, uint32_t group)
{
	struct jmap_pusher *pusher = account->user->pusher;
	const struct group_use first = { group, 1 };
	bool is_known = group == 0;
	size_t count;
	struct group_use *uses = groups_of(pusher, &count);

	for (size_t i = 0; i < count; i++) {
		uses[i].accounts += uses[i].group == group;
		uses[i].accounts -= uses[i].group == account->group;
		is_known |= uses[i].group == group;
	}
	if (!is_known)
		buf_add(&pusher->groups, &first, sizeof(first));
	account->group = group;
}

static void use_feeds(struct jmap_pusher *pusher, bool uses)
{
	atomic_uint *watches = &pusher->node->server->mail->watches;

	if (uses && !pusher->uses_feeds)
		atomic_fetch_add(watches, 1);
	else if (!uses && pusher->uses_feeds)
		atomic_fetch_sub(watches, 1);
	pusher->uses_feeds = uses;
}

void push_check_feeds(struct jmap_pusher *pusher)
{
	struct node *node = pusher->node;
	bool has_remote = false;
	size_t count;
	const struct group_use *uses = groups_of(pusher, &count);

	for (size_t i = 0; i < count && atomic_load(&pusher->is_on); i++)
		if (uses[i].accounts > 0 &&
		    !node_serving_replica(node, uses[i].group)) {
			has_remote = true;
			use_feeds(pusher, true);
			notify_feeds_want(node->server->mail->feeds,
					  uses[i].group);
		}
	use_feeds(pusher, has_remote);
}

/* ---- folders ---- */

static void mark_stale(struct push_account *account)
{
	account->is_stale = true;
	push_schedule(account->user,
		      account->has_index || account->root == account->user->id
			      ? PUSH_COALESCE_MS
			      : TUNED(push_unopened_ms, UNOPENED_MS));
}

static void folder_changed(struct watcher *watcher)
{
	mark_stale(container_of(watcher, struct push_folder, watcher)->account);
}

/* push_root_changed reports the same, and to fewer users. */
static void rights_changed(struct watcher *watcher unused_arg)
{
}

static void unwatch(struct push_account *account)
{
	for (size_t i = 0; i < account->folder_count; i++)
		server_loop_unwatch(account->user->pusher->loop,
				    &account->folders[i].watcher);
	mem_free(account->folders);
}

void push_account_watch(struct push_account *account,
			const struct emails_sync *sync)
{
	struct push_user *user = account->user;
	const struct emails_folders *now = &sync->folders;
	bool is_same = now->count == account->folder_count;

	account->has_index = sync->header.version != 0;
	if (account->root != user->id && account->group != sync->group) {
		set_group(account, sync->group);
		push_check_feeds(user->pusher);
	}
	for (size_t i = 0; i < now->count && is_same; i++)
		is_same = account->folders[i].id == now->listed[i].id;
	if (is_same)
		return;
	unwatch(account);
	account->folder_count = now->count;
	account->folders = mem_zalloc(now->count, sizeof(*account->folders));
	for (size_t i = 0; i < now->count; i++) {
		struct push_folder *folder = &account->folders[i];

		*folder = (struct push_folder){ { .changed = folder_changed,
						  .rights = rights_changed },
						account,
						now->listed[i].id };
		list_init(&folder->watcher.link);
		server_loop_watch(user->pusher->loop, &folder->watcher,
				  folder->id);
	}
	mark_stale(account);
}

/* ---- accounts ---- */

static const struct push_account *account_at(const struct tree_node *node)
{
	return (const struct push_account *)(const void *)node;
}

/* Many may watch one name. A key without a user comes before all of them. */
static int compare_accounts(const void *left, const void *right)
{
	const struct push_account *a = left;
	const struct push_account *b = right;

	if (a->name_hash != b->name_hash)
		return compare_numbers(a->name_hash, b->name_hash);
	return a->user ? compare_numbers((uintptr_t)a, (uintptr_t)b) : -1;
}

void push_watches_init(struct jmap_pusher *pusher)
{
	_Static_assert(offsetof(struct push_account, node) == 0, "account_at");
	tree_init(&pusher->roots, compare_accounts,
		  TREE_WHOLE(struct push_account, node));
}

void push_root_changed(struct jmap_pusher *pusher, uint64_t name_hash)
{
	for (struct tree_node *at = tree_lower(
		     &pusher->roots,
		     &(struct push_account){ .name_hash = name_hash });
	     at && account_at(at)->name_hash == name_hash; at = tree_next(at))
		mark_stale(TREE_ENTRY(at, struct push_account, node));
}

struct push_account *push_account_of(struct push_user *user,
				     const struct jmap_account *account)
{
	uint64_t name_hash = xxh3(account->internal);
	struct push_account *found;

	LIST_FOREACH (&user->accounts, it) {
		found = LIST_ENTRY(it, struct push_account, link);
		if (found->root == account->root &&
		    found->name_hash == name_hash)
			return found;
	}
	found = mem_alloc(sizeof(*found));
	*found = (struct push_account){ .user = user,
					.root = account->root,
					.name_hash = name_hash,
					.is_stale = true,
					.states = json_object() };
	list_append(&user->accounts, &found->link);
	(void)tree_insert(&user->pusher->roots, &found->node);
	return found;
}

void push_account_free(struct push_account *account)
{
	unwatch(account);
	set_group(account, 0);
	list_remove(&account->link);
	tree_remove(&account->user->pusher->roots, &account->node);
	json_decref(account->states);
	mem_free(account);
}
