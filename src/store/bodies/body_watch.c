/*
 * The watch over one writer's references to bodies (body_watch.h).
 */
#include "store/bodies/body_watch.h"

#include <pthread.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"

struct body_watch {
	pthread_mutex_t lock;
	struct body_filter *filter;
	struct buf added;    /* prefixes, of the open transaction */
	struct buf released; /* likewise */
	struct buf queue;
	bool incomplete;
};

static void lock(struct body_watch *watch)
{
	/* tidy: allow pthread_mutex_lock: a mark must precede its commit */
	MUST(pthread_mutex_lock(&watch->lock) == 0);
}

static void unlock(struct body_watch *watch)
{
	MUST(pthread_mutex_unlock(&watch->lock) == 0);
}

struct body_watch *body_watch_new(void)
{
	struct body_watch *watch = mem_zalloc(1, sizeof(*watch));

	MUST(pthread_mutex_init(&watch->lock, NULL) == 0);
	return watch;
}

void body_watch_free(struct body_watch **watchp)
{
	struct body_watch *watch = *watchp;

	*watchp = NULL;
	if (!watch)
		return;
	MUST(pthread_mutex_destroy(&watch->lock) == 0);
	buf_fini(&watch->added);
	buf_fini(&watch->released);
	buf_fini(&watch->queue);
	mem_free(watch);
}

static void record(struct body_watch *watch, struct buf *list,
		   const struct sha256 *hash)
{
	uint64_t prefix = body_prefix(hash);

	lock(watch);
	buf_add(list, &prefix, sizeof(prefix));
	if (watch->filter && !MUTANT("apply_unmarked"))
		body_filter_add(watch->filter, prefix);
	unlock(watch);
}

void body_watch_add(struct body_watch *watch, const struct sha256 *hash)
{
	record(watch, &watch->added, hash);
}

/* It is marked too: a backup or a user move may just have read the row. */
void body_watch_release(struct body_watch *watch, const struct sha256 *hash)
{
	record(watch, &watch->released, hash);
}

void body_watch_end(struct body_watch *watch)
{
	lock(watch);
	if ((watch->queue.len + watch->released.len) / sizeof(uint64_t) >
	    TUNED(released_max, BODY_WATCH_QUEUE_MAX))
		watch->incomplete = true;
	if (watch->incomplete)
		buf_fini(&watch->queue);
	else
		buf_add_slice(&watch->queue, buf_slice(&watch->released));
	buf_clear(&watch->added);
	buf_clear(&watch->released);
	unlock(watch);
}

void body_watch_set_incomplete(struct body_watch *watch)
{
	lock(watch);
	watch->incomplete = true;
	unlock(watch);
}

void body_watch_attach(struct body_watch *watch, struct body_filter *filter)
{
	const uint64_t *added;

	lock(watch);
	MUST(!filter || !watch->filter);
	watch->filter = filter;
	added = (const void *)watch->added.data;
	for (size_t i = 0; filter && i < watch->added.len / sizeof(*added); i++)
		body_filter_add(filter, added[i]);
	unlock(watch);
}

size_t body_watch_queued(struct body_watch *watch)
{
	size_t count;

	lock(watch);
	count = watch->queue.len / sizeof(uint64_t);
	unlock(watch);
	return count;
}

bool body_watch_take(struct body_watch *watch, struct buf *prefixes)
{
	struct buf queue;
	bool complete;

	lock(watch);
	queue = watch->queue;
	complete = !watch->incomplete;
	watch->queue = (struct buf){ 0 };
	watch->incomplete = false;
	unlock(watch);
	buf_add_slice(prefixes, buf_slice(&queue));
	buf_fini(&queue);
	return complete;
}
