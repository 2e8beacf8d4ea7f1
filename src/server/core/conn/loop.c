/*
 * Session loops: who watches which mailbox, and which views are shared.
 */
#include "server/core/conn/loop.h"

#include <string.h>

#include "base/buf.h"
#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/meters.h"
#include "node/core/node.h"

static void read_directory(void *node, struct read_index *read,
			   read_index_done *done)
{
	replica_read_index(node_directory(node), read, done);
}

struct server_loop *server_loop_new(struct node *node, unsigned number)
{
	struct server_loop *loop = mem_zalloc(1, sizeof(*loop));
	struct buf name = { 0 };

	buf_printf(&name, "session-%u", number);
	loop->node = node;
	loop->number = number;
	loop->capacity = capacity_of(node);
	loop->meters = mem_zalloc(1, sizeof(*loop->meters));
	loop->io = io_loop_new(buf_cstr(&name));
	io_loop_share(loop->io, IO_SHARE_WAKEUPS);
	if (node->settings->threads_poll)
		io_loop_allow_spin(loop->io, SPIN_BRIEFLY);
	loop->executor = io_loop_executor(loop->io);
	pacer_init(&loop->pacer, loop->io);
	loop->directory_reads = (struct shared_reads){
		.home = loop->executor,
		.clock = io_loop_clock(loop->io),
		.request = read_directory,
		.arg = node,
	};
	list_init(&loop->links);
	list_init(&loop->dials);
	list_init(&loop->channels);
	list_init(&loop->names.followers);
	tree_init(&loop->mailboxes, compare_u64,
		  TREE_KEY(struct watched_mailbox, node, id));
	buf_fini(&name);
	return loop;
}

void server_loop_free(struct server_loop **loopp)
{
	struct server_loop *loop = *loopp;

	*loopp = NULL;
	MUST(list_empty(&loop->links));
	MUST(tree_empty(&loop->mailboxes));
	MUST(list_empty(&loop->names.followers));
	pacer_fini(&loop->pacer);
	io_loop_free(&loop->io);
	mem_free(loop->meters);
	mem_free(loop);
}

/* ---- connections ---- */

void server_link_enter(struct server_link *link, struct server_loop *loop)
{
	link->loop = loop;
	list_append(&loop->links, &link->link);
	loop->link_count++;
}

void server_link_leave(struct server_link *link)
{
	list_remove(&link->link);
	link->loop->link_count--;
	if (link->loop->link_left)
		link->loop->link_left(link->loop);
}

/* ---- watching ---- */

static struct watched_mailbox *find(struct server_loop *loop, uint64_t id)
{
	struct tree_node *node = tree_find(&loop->mailboxes, &id);

	return node ? TREE_ENTRY(node, struct watched_mailbox, node) : NULL;
}

static atomic_uint *slot_of(struct server_loop *loop, uint64_t id)
{
	return &loop->watched_slots[id % WATCHED_SLOTS];
}

void server_loop_watch(struct server_loop *loop, struct watcher *watcher,
		       uint64_t mailbox_id)
{
	struct watched_mailbox *mailbox;

	server_loop_unwatch(loop, watcher);
	mailbox = find(loop, mailbox_id);
	if (!mailbox) {
		mailbox = mem_zalloc(1, sizeof(*mailbox));
		mailbox->id = mailbox_id;
		list_init(&mailbox->watchers);
		tree_insert(&loop->mailboxes, &mailbox->node);
		__atomic_add_fetch(&loop->watched, 1, __ATOMIC_SEQ_CST);
		atomic_fetch_add(slot_of(loop, mailbox_id), 1);
	}
	watcher->mailbox = mailbox;
	list_append(&mailbox->watchers, &watcher->link);
}

/* Forgets a mailbox that nobody watches, unless its watchers are being told. */
static void release(struct server_loop *loop, struct watched_mailbox *mailbox)
{
	if (mailbox->telling || !list_empty(&mailbox->watchers))
		return;
	if (mailbox->latest)
		imap_view_unref(&mailbox->latest);
	tree_remove(&loop->mailboxes, &mailbox->node);
	atomic_fetch_sub(slot_of(loop, mailbox->id), 1);
	mem_free(mailbox);
	__atomic_sub_fetch(&loop->watched, 1, __ATOMIC_SEQ_CST);
}

void server_loop_unwatch(struct server_loop *loop, struct watcher *watcher)
{
	struct watched_mailbox *mailbox = watcher->mailbox;

	if (!mailbox)
		return;
	list_remove(&watcher->link);
	watcher->mailbox = NULL;
	release(loop, mailbox);
}

void server_loop_offer_view(struct server_loop *loop, struct imap_view *view)
{
	struct watched_mailbox *mailbox = find(loop, view->mailbox_id);

	if (!mailbox)
		return;
	if (mailbox->latest)
		imap_view_unref(&mailbox->latest);
	mailbox->latest = imap_view_ref(view);
}

struct imap_view *server_loop_view(struct server_loop *loop,
				   uint64_t mailbox_id)
{
	struct watched_mailbox *mailbox = find(loop, mailbox_id);

	return mailbox ? mailbox->latest : NULL;
}

/* ---- what the appliers say ---- */

struct publication {
	struct task task;
	struct server_loop *loop;
	bool rights;
	size_t count;
	struct {
		uint64_t id;
		uint64_t reader;
	} changes[];
};

/* A watcher that is told may leave, and others with it, or begin anew. */
static void tell(struct server_loop *loop, struct watched_mailbox *mailbox,
		 uint64_t reader, bool rights)
{
	struct list waiting;
	struct list *link;

	list_init(&waiting);
	list_splice(&waiting, &mailbox->watchers);
	mailbox->telling = true;
	while ((link = list_take(&waiting))) {
		struct watcher *watcher =
			LIST_ENTRY(link, struct watcher, link);

		list_append(&mailbox->watchers, link);
		if (rights)
			watcher->rights(watcher);
		else if (reader == 0 || watcher->user == 0 ||
			 watcher->user == reader)
			watcher->changed(watcher);
	}
	mailbox->telling = false;
	release(loop, mailbox);
}

/* The first mailbox above `id`, which may be gone by now. */
static struct watched_mailbox *above(struct server_loop *loop, uint64_t id)
{
	uint64_t next = id + 1;
	struct tree_node *node = tree_lower(&loop->mailboxes, &next);

	return node ? TREE_ENTRY(node, struct watched_mailbox, node) : NULL;
}

static void tell_all(struct server_loop *loop, bool rights)
{
	struct watched_mailbox *mailbox = above(loop, 0);

	while (mailbox) {
		uint64_t id = mailbox->id;

		tell(loop, mailbox, 0, rights);
		mailbox = above(loop, id);
	}
}

static void published(struct task *task)
{
	struct publication *publication =
		container_of(task, struct publication, task);
	struct server_loop *loop = publication->loop;

	if (publication->count == 0)
		tell_all(loop, publication->rights);
	for (size_t i = 0; i < publication->count; i++) {
		struct watched_mailbox *mailbox =
			find(loop, publication->changes[i].id);

		if (mailbox)
			tell(loop, mailbox, publication->changes[i].reader,
			     publication->rights);
	}
	mem_free(publication);
}

/* Count 0: any mailbox. */
static bool may_be_watched(struct server_loop *loop, const uint64_t *ids,
			   size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (atomic_load(slot_of(loop, ids[i])) > 0)
			return true;
	return count == 0 &&
	       __atomic_load_n(&loop->watched, __ATOMIC_SEQ_CST) > 0;
}

static void publish(struct server_loop *loop, const uint64_t *ids,
		    const uint64_t *readers, size_t count, bool rights)
{
	struct publication *publication;

	/* Whoever begins to watch later takes his picture later too. */
	if (!may_be_watched(loop, ids, count))
		return;
	publication = mem_alloc(sizeof(*publication) +
				count * sizeof(*publication->changes));
	publication->loop = loop;
	publication->rights = rights;
	publication->count = count;
	for (size_t i = 0; i < count; i++) {
		publication->changes[i].id = ids[i];
		publication->changes[i].reader = readers ? readers[i] : 0;
	}
	task_post(loop->executor, &publication->task, published);
}

void server_loop_publish(struct server_loop *loop, const uint64_t *ids,
			 size_t count)
{
	server_loop_publish_for(loop, ids, NULL, count);
}

void server_loop_publish_for(struct server_loop *loop, const uint64_t *ids,
			     const uint64_t *readers, size_t count)
{
	if (count)
		publish(loop, ids, readers, count, false);
}

void server_loop_publish_all(struct server_loop *loop)
{
	publish(loop, NULL, NULL, 0, false);
}

void server_loop_publish_rights(struct server_loop *loop, const uint64_t *ids,
				size_t count)
{
	publish(loop, ids, NULL, count, true);
}

/* ---- names ---- */

void server_loop_follow(struct server_loop *loop,
			struct names_follower *follower)
{
	if (follower->follows)
		return;
	follower->follows = true;
	list_append(&loop->names.followers, &follower->link);
	atomic_fetch_add(&loop->names.count, 1);
}

void server_loop_unfollow(struct server_loop *loop,
			  struct names_follower *follower)
{
	if (!follower->follows)
		return;
	follower->follows = false;
	list_remove(&follower->link);
	atomic_fetch_sub(&loop->names.count, 1);
}

/* A follower that is told may leave, and others with it. */
static void names_published(struct task *task)
{
	struct server_loop *loop =
		container_of(task, struct server_loop, names.task);
	struct list waiting;
	struct list *link;

	atomic_store(&loop->names.told, false);
	list_init(&waiting);
	list_splice(&waiting, &loop->names.followers);
	while ((link = list_take(&waiting))) {
		struct names_follower *follower =
			LIST_ENTRY(link, struct names_follower, link);

		list_append(&loop->names.followers, link);
		follower->changed(follower);
	}
}

void server_loop_publish_names(struct server_loop *loop)
{
	if (atomic_load(&loop->names.count) > 0 &&
	    !atomic_exchange(&loop->names.told, true))
		task_post(loop->executor, &loop->names.task, names_published);
}
