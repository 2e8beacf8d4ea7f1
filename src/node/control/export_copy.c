/*
 * Copies of states for peers, made by the first read of a worker.
 *
 * The hash at the end is that of all octets, also for a peer who gets them in
 * two parts: it grows as they are read for the first time.
 */
#include "node/control/export_copy.h"

#include "base/fault.h"
#include "base/mem.h"
#include "raft/replica/replica.h"
#include "raft/replica/replica_import.h"
#include "node/control/import_wire.h"
#include "store/tables/copy.h"

#define READ_MAX (128u * 1024) /* octets at a time */

void export_copies_init(struct export_copies *copies, struct timers *timers,
			struct executor *pool, uint32_t start_count)
{
	*copies = (struct export_copies){
		.timers = timers,
		.pool = pool,
		.last_id = (uint64_t)start_count << 32,
	};
	list_init(&copies->kept);
}

/* ---- keeping ---- */

/* On a worker: the space of a large file is freed with its last descriptor. */
static void close_run(struct task *task)
{
	struct export_copy *copy = container_of(task, struct export_copy, task);
	struct export_copies *copies = copy->copies;

	if (copy->file)
		store_copy_close(&copy->file);
	if (copy->hash)
		sha256_free(&copy->hash);
	mem_free(copy);
	__atomic_sub_fetch(&copies->closing, 1, __ATOMIC_SEQ_CST);
}

void export_copy_drop(struct export_copy *copy)
{
	__atomic_add_fetch(&copy->copies->closing, 1, __ATOMIC_SEQ_CST);
	task_post(copy->copies->pool, &copy->task, close_run);
}

static void unkeep(struct export_copy *copy)
{
	timer_stop(copy->copies->timers, &copy->timer);
	list_remove(&copy->link);
	copy->copies->kept_count--;
}

static void drop_first(struct export_copies *copies)
{
	struct export_copy *copy =
		LIST_ENTRY(copies->kept.next, struct export_copy, link);

	unkeep(copy);
	export_copy_drop(copy);
}

/* All are kept for the same time: it is the oldest. */
static void kept_long(struct timer *timer)
{
	drop_first(container_of(timer, struct export_copy, timer)->copies);
}

void export_copy_keep(struct export_copy *copy)
{
	struct export_copies *copies = copy->copies;

	if (copies->stopped || !copy->file) {
		export_copy_drop(copy);
		return;
	}
	list_append(&copies->kept, &copy->link);
	copies->kept_count++;
	timer_set(copies->timers, &copy->timer, EXPORT_KEEP_MS);
	if (copies->kept_count > EXPORT_KEPT_MAX)
		drop_first(copies);
}

void export_copies_stop(struct export_copies *copies)
{
	copies->stopped = true;
	while (copies->kept_count > 0)
		drop_first(copies);
}

bool export_copies_are_busy(const struct export_copies *copies)
{
	return __atomic_load_n(&copies->closing, __ATOMIC_SEQ_CST) > 0;
}

/* ---- giving ---- */

static struct export_copy *find(struct export_copies *copies, uint32_t node,
				uint32_t group, uint64_t id)
{
	struct export_copy *other = NULL;

	LIST_FOREACH (&copies->kept, it) {
		struct export_copy *copy =
			LIST_ENTRY(it, struct export_copy, link);

		if (copy->node != node || copy->group != group)
			continue;
		if (copy->id == id)
			return copy;
		other = copy;
	}
	return other;
}

static struct export_copy *copy_new(struct export_copies *copies, uint32_t node,
				    uint32_t group)
{
	struct export_copy *copy = mem_zalloc(1, sizeof(*copy));

	copy->copies = copies;
	copy->node = node;
	copy->group = group;
	copy->id = ++copies->last_id;
	copy->hash = sha256_new();
	list_init(&copy->link);
	timer_init(&copy->timer, kept_long);
	return copy;
}

struct export_copy *export_copy_take(struct export_copies *copies,
				     uint32_t node, uint32_t group, uint64_t id,
				     uint64_t offset)
{
	struct export_copy *copy = find(copies, node, group, id);

	if (!copy)
		return copy_new(copies, node, group);
	unkeep(copy);
	if (copy->id != id || offset > copy->hashed) {
		export_copy_drop(copy); /* he begins anew */
		return copy_new(copies, node, group);
	}
	PROBE("export: a peer comes back for the rest of a copy");
	copy->next = EXPORT_COPY_HEAD;
	copy->offset = offset;
	return copy;
}

static enum err read_head(struct export_copy *copy, struct replica *replica,
			  struct buf *out)
{
	const struct store_env *env = replica_env(replica);
	struct import_copy_head head;
	enum err err = ERR_NONE;

	if (copy->file && copy->env != env)
		return ERR_STALE;
	copy->env = env;
	if (!copy->file)
		err = replica_export_copy(replica, &copy->file);
	if (err)
		return err;
	head = (struct import_copy_head){
		.copy = copy->id,
		.first = copy->offset,
		.size = store_copy_size(copy->file),
	};
	import_copy_head_encode(&head, out);
	copy->next = EXPORT_COPY_OCTETS;
	return ERR_NONE;
}

/* Of those that were not read before. */
static void hash_add(struct export_copy *copy, struct slice octets)
{
	uint64_t known = copy->hashed - copy->offset;

	if (known >= octets.len)
		return;
	octets = slice_from(octets, (size_t)known);
	sha256_add(copy->hash, octets);
	copy->hashed += octets.len;
	if (copy->hashed == store_copy_size(copy->file))
		sha256_finish(&copy->hash, &copy->whole);
}

static enum err read_octets(struct export_copy *copy, struct buf *out)
{
	uint8_t *room = buf_reserve(out, READ_MAX);
	size_t got;
	enum err err =
		store_copy_read(copy->file, copy->offset, room, READ_MAX, &got);

	if (err)
		return err;
	hash_add(copy, slice_of(room, got));
	out->len += got;
	copy->offset += got;
	if (copy->offset < store_copy_size(copy->file))
		return got > 0 ? ERR_NONE : ERR_IO; /* it was longer before */
	buf_add(out, copy->whole.octets, SHA256_SIZE);
	copy->next = EXPORT_COPY_END;
	return ERR_NONE;
}

enum err export_copy_read(struct export_copy *copy, struct replica *replica,
			  struct buf *out)
{
	switch (copy->next) {
	case EXPORT_COPY_HEAD:
		return read_head(copy, replica, out);
	case EXPORT_COPY_OCTETS:
		return read_octets(copy, out);
	case EXPORT_COPY_END:
		break;
	}
	return ERR_END;
}
