/*
 * The watch over one writer's references to bodies (body_watch.h).
 */
#include "store/bodies/body_watch.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"

struct body_watch {
	pthread_mutex_t lock;
	struct body_filter *filter;
	struct buf added;    /* prefixes, of the open transaction */
	struct buf released; /* likewise */
	struct buf queue;
	bool incomplete;
};

struct body_watch *body_watch_new(void)
{
	struct body_watch *watch = mem_zalloc(1, sizeof(*watch));

	/* tidy: allow mutex_init: a mark must precede its commit */
	mutex_init(&watch->lock);
	return watch;
}

void body_watch_free(struct body_watch **watchp)
{
	struct body_watch *watch = *watchp;

	*watchp = NULL;
	if (!watch)
		return;
	mutex_fini(&watch->lock);
	buf_fini(&watch->added);
	buf_fini(&watch->released);
	buf_fini(&watch->queue);
	mem_free(watch);
}

static void record(struct body_watch *watch, struct buf *list,
		   const struct sha256 *hash)
{
	uint64_t prefix = body_prefix(hash);

	mutex_lock(&watch->lock);
	buf_add(list, &prefix, sizeof(prefix));
	if (watch->filter && !MUTANT("apply_unmarked"))
		body_filter_add(watch->filter, prefix);
	mutex_unlock(&watch->lock);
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
	mutex_lock(&watch->lock);
	if ((watch->queue.len + watch->released.len) / sizeof(uint64_t) >
	    TUNED(released_max, BODY_WATCH_QUEUE_MAX))
		watch->incomplete = true;
	if (watch->incomplete)
		buf_fini(&watch->queue);
	else
		buf_add_slice(&watch->queue, buf_slice(&watch->released));
	buf_clear(&watch->added);
	buf_clear(&watch->released);
	mutex_unlock(&watch->lock);
}

void body_watch_set_incomplete(struct body_watch *watch)
{
	mutex_lock(&watch->lock);
	watch->incomplete = true;
	mutex_unlock(&watch->lock);
}

void body_watch_attach(struct body_watch *watch, struct body_filter *filter)
{
	const uint64_t *added;

	mutex_lock(&watch->lock);
	MUST(!filter || !watch->filter);
	watch->filter = filter;
	added = (const void *)watch->added.data;
	for (size_t i = 0; filter && i < watch->added.len / sizeof(*added); i++)
		body_filter_add(filter, added[i]);
	mutex_unlock(&watch->lock);
}

size_t body_watch_queued(struct body_watch *watch)
{
	size_t count;

	mutex_lock(&watch->lock);
	count = watch->queue.len / sizeof(uint64_t);
	mutex_unlock(&watch->lock);
	return count;
}

bool body_watch_take(struct body_watch *watch, struct buf *prefixes)
{
	struct buf queue;
	bool complete;

	mutex_lock(&watch->lock);
	queue = watch->queue;
	complete = !watch->incomplete;
	watch->queue = (struct buf){ 0 };
	watch->incomplete = false;
	mutex_unlock(&watch->lock);
	buf_add_slice(prefixes, buf_slice(&queue));
	buf_fini(&queue);
	return complete;
}
