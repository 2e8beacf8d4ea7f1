/*
 * The cache of object_cache.h. The lock is never held during I/O: a reader or
 * writer holds a reference to the slab instead, which keeps its file and its
 * entries. Each BODY_CHUNK bytes of a body have a checksum in memory.
 */
#include "store/objects/object_cache.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/tree.h"
#include "store/bodies/body_stream.h"

#define FILE_NAME "object-cache" /* for an instant */

struct slab {
	struct list link; /* in cache->slabs, unless it is evicted */
	struct list bodies;
	int fd;
	uint64_t size;
	uint64_t weight;
	unsigned refs;   /* one is the list's */
	bool is_filling; /* with its one large body, so it must stay */
	bool is_evicted;
};

struct cached_body {
	struct tree_node node; /* first: see body_of */
	struct list link;      /* in slab->bodies */
	struct sha256 hash;
	struct slab *slab;
	uint64_t offset;
	uint64_t length;
	uint64_t written;
	void *mark;
	bool is_listed; /* in the tree */
	uint64_t sums[];
};

struct object_cache {
	struct body_fallback fallback;
	struct object_cache_options options;
	struct buf directory;
	struct buf path;
	pthread_mutex_t begin_lock; /* of the file's name; before `lock` */
	pthread_mutex_t lock;
	struct tree bodies;
	struct list slabs;    /* least recently used first */
	struct slab *current; /* takes the next small body; or NULL */
	uint64_t weight;
	uint64_t size;
	uint64_t unchecked; /* bytes since the disk was found to have room */
};

/* Under the lock. */
static struct cached_body *find(struct object_cache *cache,
				const struct sha256 *hash)
{
	struct tree_node *node = tree_find(&cache->bodies, hash);

	return node ? TREE_ENTRY(node, struct cached_body, node) : NULL;
}

/* ---- slabs ---- */

static void slab_unref(struct object_cache *cache, struct slab *slab)
{
	struct list *link;
	bool is_last;

	mutex_lock(&cache->lock);
	is_last = --slab->refs == 0;
	mutex_unlock(&cache->lock);
	if (!is_last)
		return;
	cache->options.disk->close(cache->options.disk, slab->fd);
	while ((link = list_take(&slab->bodies))) {
		struct cached_body *body =
			LIST_ENTRY(link, struct cached_body, link);

		mem_free(body->mark);
		mem_free(body);
	}
	mem_free(slab);
}

/* Under the lock. The caller gets the list's reference. */
static void evict(struct object_cache *cache, struct slab *slab)
{
	LIST_FOREACH (&slab->bodies, it) {
		struct cached_body *body =
			LIST_ENTRY(it, struct cached_body, link);

		if (body->is_listed)
			tree_remove(&cache->bodies, &body->node);
		body->is_listed = false;
	}
	list_remove(&slab->link);
	slab->is_evicted = true;
	cache->weight -= slab->weight;
	cache->size -= slab->size;
	if (cache->current == slab)
		cache->current = NULL;
}

/* Under the lock. */
static struct slab *next_to_evict(struct object_cache *cache)
{
	LIST_FOREACH (&cache->slabs, it) {
		struct slab *slab = LIST_ENTRY(it, struct slab, link);

		if (!slab->is_filling)
			return slab;
	}
	return NULL;
}

/* False: it is within both bounds, or nothing can be evicted. */
static bool evict_one(struct object_cache *cache, uint64_t weight_max,
		      uint64_t size_max)
{
	struct slab *slab = NULL;

	mutex_lock(&cache->lock);
	if (cache->weight > weight_max || cache->size > size_max)
		slab = next_to_evict(cache);
	if (slab)
		evict(cache, slab);
	mutex_unlock(&cache->lock);
	if (!slab)
		return false;
	slab_unref(cache, slab);
	return true;
}

static void shrink(struct object_cache *cache, uint64_t weight_max,
		   uint64_t size_max)
{
	while (evict_one(cache, weight_max, size_max))
		continue;
}

/* Its file has failed, or is of no use. The caller has a reference. */
static void discard(struct object_cache *cache, struct slab *slab)
{
	mutex_lock(&cache->lock);
	if (!slab->is_evicted) {
		evict(cache, slab);
		slab->refs--;
	}
	mutex_unlock(&cache->lock);
}

/* Under the lock. */
static void touch(struct object_cache *cache, struct slab *slab)
{
	list_remove(&slab->link);
	list_append(&cache->slabs, &slab->link);
}

/*
 * Whether a large body fits beside those that are still being written. If they
 * evicted each other, none might ever be read.
 */
static bool admits(struct object_cache *cache, uint64_t weight, uint64_t size)
{
	const struct object_cache_options *options = &cache->options;
	uint64_t free_bytes;

	if (options->disk->free_space(options->disk, options->directory,
				      &free_bytes))
		free_bytes = UINT64_MAX / 2;
	mutex_lock(&cache->lock);
	LIST_FOREACH (&cache->slabs, it) {
		const struct slab *slab = LIST_ENTRY(it, struct slab, link);

		if (slab->is_filling) {
			weight += slab->weight;
			size += slab->size;
		} else {
			free_bytes += slab->size;
		}
	}
	mutex_unlock(&cache->lock);
	return weight <= options->bytes_max &&
	       size + options->reserve <= free_bytes;
}

/* Mail has the first claim on the disk. */
static void make_room(struct object_cache *cache, uint64_t weight,
		      uint64_t size)
{
	struct disk *disk = cache->options.disk;
	uint64_t wanted = cache->options.min_free + size;
	uint64_t size_max = UINT64_MAX;
	uint64_t free_bytes;

	if (!disk->free_space(disk, cache->options.directory, &free_bytes) &&
	    free_bytes < wanted) {
		size_max = object_cache_size(cache) + free_bytes;
		size_max = size_max > wanted ? size_max - wanted : 0;
	}
	shrink(cache, cache->options.bytes_max - weight, size_max);
}

static enum err slab_new(struct object_cache *cache, struct slab **slab_r)
{
	struct disk *disk = cache->options.disk;
	const char *path = buf_cstr(&cache->path);
	struct slab *slab;
	int fd;
	enum err err = disk->open(disk, path, DISK_CREATE, &fd);

	if (err)
		return err;
	err = disk->unlink(disk, path);
	if (err) {
		disk->close(disk, fd);
		return err;
	}
	slab = mem_zalloc(1, sizeof(*slab));
	list_init(&slab->link);
	list_init(&slab->bodies);
	slab->fd = fd;
	slab->refs = 1;
	*slab_r = slab;
	return ERR_NONE;
}

/* ---- writing ---- */

/* Under the lock. */
static void allot(struct object_cache *cache, struct slab *slab,
		  struct cached_body *body, uint64_t weight)
{
	body->slab = slab;
	body->offset = slab->size;
	list_append(&slab->bodies, &body->link);
	slab->refs++;
	slab->size += body->length;
	slab->weight += weight;
	cache->size += body->length;
	cache->weight += weight;
	touch(cache, slab);
}

/* Under begin_lock. A large body gets a slab of its own. */
static enum err find_room(struct object_cache *cache, struct cached_body *body)
{
	uint64_t usual = cache->options.bytes_max / OBJECT_CACHE_SLABS;
	uint64_t weight_max =
		cache->options.bytes_max / (OBJECT_CACHE_OVERSIZED_MAX + 1);
	uint64_t weight = body->length;
	bool is_large = body->length > usual / 2;
	struct slab *slab;
	enum err err;

	if (weight < OBJECT_CACHE_WEIGHT_MIN)
		weight = OBJECT_CACHE_WEIGHT_MIN;
	if (weight > weight_max)
		weight = weight_max;
	mutex_lock(&cache->lock);
	if (!is_large && cache->current &&
	    cache->current->weight + weight <= usual)
		allot(cache, cache->current, body, weight);
	mutex_unlock(&cache->lock);
	if (body->slab)
		return ERR_NONE;
	/* The current slab may still grow to the usual size. */
	if (is_large && !admits(cache, weight + usual, body->length))
		return ERR_FULL;
	make_room(cache, is_large ? weight + usual : usual,
		  is_large ? body->length : usual);
	err = slab_new(cache, &slab);
	if (err)
		return err;
	mutex_lock(&cache->lock);
	allot(cache, slab, body, weight);
	slab->is_filling = is_large;
	if (!is_large)
		cache->current = slab;
	mutex_unlock(&cache->lock);
	return ERR_NONE;
}

enum err object_cache_begin(struct object_cache *cache,
			    const struct sha256 *hash, uint64_t length,
			    struct cached_body **body_r)
{
	size_t sums = (size_t)(length / BODY_CHUNK + 1);
	struct cached_body *body =
		mem_zalloc(1, sizeof(*body) + sums * sizeof(body->sums[0]));
	enum err err;

	body->hash = *hash;
	body->length = length;
	list_init(&body->link);
	mutex_lock(&cache->begin_lock);
	err = find_room(cache, body);
	mutex_unlock(&cache->begin_lock);
	if (err)
		mem_free(body);
	*body_r = err ? NULL : body;
	return err;
}

/*
 * The space that a body was admitted to may go to mail, or to other bodies,
 * while it is written. False: the next bytes could take the disk's reserve.
 */
static bool keeps_reserve(struct object_cache *cache, size_t len)
{
	const struct object_cache_options *options = &cache->options;
	uint64_t free_bytes;
	bool is_due;

	mutex_lock(&cache->lock);
	cache->unchecked += len;
	is_due = cache->unchecked > OBJECT_CACHE_UNCHECKED_MAX;
	mutex_unlock(&cache->lock);
	if (!is_due)
		return true;
	while (!options->disk->free_space(options->disk, options->directory,
					  &free_bytes) &&
	       free_bytes < options->reserve + OBJECT_CACHE_UNCHECKED_MAX)
		if (!evict_one(cache, 0, 0))
			return false;
	mutex_lock(&cache->lock);
	cache->unchecked = len;
	mutex_unlock(&cache->lock);
	return true;
}

enum err object_cache_add(struct object_cache *cache, struct cached_body *body,
			  struct slice bytes)
{
	struct disk *disk = cache->options.disk;
	enum err err = ERR_NONE;

	MUST(bytes.len == body_frame_length(body->length, body->written));
	body->sums[body->written / BODY_CHUNK] = xxh3(bytes);
	if (!keeps_reserve(cache, bytes.len))
		err = ERR_FULL;
	else if (bytes.len > 0)
		err = disk->write(disk, body->slab->fd,
				  body->offset + body->written, &bytes, 1);
	body->written += bytes.len;
	if (err)
		discard(cache, body->slab);
	return err;
}

void object_cache_commit(struct object_cache *cache, struct cached_body **bodyp,
			 void *mark)
{
	struct cached_body *body = *bodyp;

	MUST(body->written == body->length);
	mutex_lock(&cache->lock);
	body->mark = mark;
	body->is_listed = !body->slab->is_evicted &&
			  !tree_insert(&cache->bodies, &body->node);
	mutex_unlock(&cache->lock);
	object_cache_abort(cache, bodyp);
}

/* The entry and the room of a small body stay until the slab goes. */
void object_cache_abort(struct object_cache *cache, struct cached_body **bodyp)
{
	const struct cached_body *body = *bodyp;
	bool is_useless;

	*bodyp = NULL;
	if (!body)
		return;
	mutex_lock(&cache->lock);
	is_useless = body->slab->is_filling && !body->is_listed;
	if (body->slab->is_filling && body->is_listed)
		touch(cache, body->slab);
	body->slab->is_filling = false;
	mutex_unlock(&cache->lock);
	if (is_useless)
		discard(cache, body->slab);
	slab_unref(cache, body->slab);
}

/* ---- reading ---- */

static bool read_block(struct disk *disk, const struct cached_body *body,
		       uint64_t start, uint8_t *out)
{
	size_t len = body_frame_length(body->length, start);

	return !disk->read(disk, body->slab->fd, body->offset + start, out,
			   len) &&
	       xxh3(slice_of(out, len)) == body->sums[start / BODY_CHUNK];
}

static bool read_piece(struct disk *disk, const struct cached_body *body,
		       struct body_piece *piece, struct buf *scratch)
{
	piece->got = 0;
	piece->err = ERR_NONE;
	while (piece->got < piece->len &&
	       piece->offset + piece->got < body->length) {
		uint64_t offset = piece->offset + piece->got;
		size_t skip = (size_t)(offset % BODY_CHUNK);
		size_t size = body_frame_length(body->length, offset - skip);
		size_t len = piece->len - piece->got;
		uint8_t *out = (uint8_t *)piece->out + piece->got;
		uint8_t *block;

		if (len > size - skip)
			len = size - skip;
		block = len == size ? out : buf_reserve(scratch, size);
		if (!read_block(disk, body, offset - skip, block))
			return false;
		if (block != out)
			memcpy(out, block + skip, len);
		piece->got += len;
	}
	return true;
}

static bool read_pieces(struct body_fallback *fallback,
			struct body_piece *pieces, size_t count)
{
	struct object_cache *cache =
		container_of(fallback, struct object_cache, fallback);
	struct buf scratch = { 0 };
	struct cached_body *body;
	void *mark = NULL;
	bool ok = true;

	mutex_lock(&cache->lock);
	body = find(cache, &pieces[0].hash);
	if (body) {
		body->slab->refs++;
		touch(cache, body->slab);
		mark = body->mark;
		body->mark = NULL;
	}
	mutex_unlock(&cache->lock);
	if (!body)
		return false;
	if (mark)
		cache->options.reached(cache->options.arg, mark);
	for (size_t i = 0; ok && i < count; i++)
		ok = read_piece(cache->options.disk, body, &pieces[i],
				&scratch);
	if (!ok) {
		LOG_WARN("%s: a part of the cache of old mail is damaged, and "
			 "was dropped",
			 cache->options.directory);
		discard(cache, body->slab);
	}
	slab_unref(cache, body->slab);
	buf_fini(&scratch);
	return ok;
}

static bool find_length(struct body_fallback *fallback,
			const struct sha256 *hash, uint64_t *length_r)
{
	struct object_cache *cache =
		container_of(fallback, struct object_cache, fallback);
	const struct cached_body *body;

	mutex_lock(&cache->lock);
	body = find(cache, hash);
	*length_r = body ? body->length : 0;
	mutex_unlock(&cache->lock);
	return body != NULL;
}

static void clear(struct body_fallback *fallback)
{
	shrink(container_of(fallback, struct object_cache, fallback), 0, 0);
}

bool object_cache_has(struct object_cache *cache, const struct sha256 *hash)
{
	uint64_t length;

	return find_length(&cache->fallback, hash, &length);
}

uint64_t object_cache_size(struct object_cache *cache)
{
	uint64_t size;

	mutex_lock(&cache->lock);
	size = cache->size;
	mutex_unlock(&cache->lock);
	return size;
}

/* ---- life ---- */

struct object_cache *
object_cache_new(const struct object_cache_options *options)
{
	struct object_cache *cache = mem_zalloc(1, sizeof(*cache));

	cache->fallback =
		(struct body_fallback){ read_pieces, find_length, clear };
	cache->options = *options;
	buf_add_str(&cache->directory, options->directory);
	cache->options.directory = buf_cstr(&cache->directory);
	buf_printf(&cache->path, "%s/" FILE_NAME, options->directory);
	/* tidy: allow mutex_init: bodies are read on all threads */
	mutex_init(&cache->begin_lock);
	/* tidy: allow mutex_init: bodies are read on all threads */
	mutex_init(&cache->lock);
	tree_init(&cache->bodies, sha256_compare,
		  TREE_KEY(struct cached_body, node, hash));
	list_init(&cache->slabs);
	return cache;
}

void object_cache_free(struct object_cache **cachep)
{
	struct object_cache *cache = *cachep;

	*cachep = NULL;
	shrink(cache, 0, 0);
	mutex_fini(&cache->begin_lock);
	mutex_fini(&cache->lock);
	buf_fini(&cache->directory);
	buf_fini(&cache->path);
	mem_free(cache);
}

struct body_fallback *object_cache_fallback(struct object_cache *cache)
{
	return &cache->fallback;
}
