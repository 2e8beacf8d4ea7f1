/*
 * The happy path: the segment is in the tree, its count of users goes up. Two
 * threads may open one file at the same time: the second to come uses the
 * first one's and closes its own.
 */
#include "store/bodies/body_files.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/segment_tree.h"

static uint64_t segment_of(const struct tree_node *node)
{
	return ((const struct body_file *)(const void *)node)->segment;
}

void body_files_init(struct body_files *files, struct disk *disk,
		     const char *dir, unsigned idle_max)
{
	files->disk = disk;
	files->advice = NULL;
	files->dir = dir;
	files->idle_count = 0;
	files->forgotten_count = 0;
	files->idle_max = idle_max;
	list_init(&files->idle);
	tree_init(&files->open, compare_u64,
		  TREE_KEY(struct body_file, node, segment));
	atomic_init(&files->cuts, 0);
	MUST(pthread_cond_init(&files->released, NULL) == 0);
	/* tidy: allow mutex_init: bodies are read on all threads */
	mutex_init(&files->lock);
}

static void file_close(struct body_files *files, struct body_file *file)
{
	files->disk->close(files->disk, file->fd);
	mem_free(file);
}

void body_files_fini(struct body_files *files)
{
	struct list *link;

	while ((link = list_take(&files->idle)) != NULL) {
		struct body_file *file =
			LIST_ENTRY(link, struct body_file, link);

		tree_remove(&files->open, &file->node);
		file_close(files, file);
	}
	MUST(tree_empty(&files->open));
	MUST(pthread_cond_destroy(&files->released) == 0);
	mutex_fini(&files->lock);
}

/* Under the lock; NULL if it is not open. */
static struct body_file *file_use(struct body_files *files, uint64_t segment)
{
	struct tree_node *node = tree_find(&files->open, &segment);
	struct body_file *file;

	if (!node)
		return NULL;
	file = TREE_ENTRY(node, struct body_file, node);
	if (file->users++ == 0) {
		list_remove(&file->link);
		files->idle_count--;
	}
	return file;
}

static enum err file_open(struct body_files *files, uint64_t segment,
			  struct body_file **file_r)
{
	int fd;
	enum err err = body_segment_open(files->disk, files->dir, segment,
					 DISK_READ, &fd);

	if (err != ERR_NONE)
		return err;
	if (files->advice)
		files->advice->no_read_ahead(files->advice, fd);
	*file_r = mem_zalloc(1, sizeof(**file_r));
	(*file_r)->segment = segment;
	(*file_r)->fd = fd;
	(*file_r)->users = 1;
	list_init(&(*file_r)->link);
	return ERR_NONE;
}

enum err body_files_get(struct body_files *files, uint64_t segment,
			struct body_file **file_r)
{
	struct body_file *mine = NULL;
	enum err err;

	mutex_lock(&files->lock);
	*file_r = file_use(files, segment);
	mutex_unlock(&files->lock);
	if (*file_r)
		return ERR_NONE;
	err = file_open(files, segment, &mine);
	if (err != ERR_NONE)
		return err;
	mutex_lock(&files->lock);
	*file_r = file_use(files, segment);
	if (!*file_r) {
		MUST(!tree_insert(&files->open, &mine->node));
		*file_r = mine;
		mine = NULL;
	}
	mutex_unlock(&files->lock);
	if (mine)
		file_close(files, mine);
	return ERR_NONE;
}

/* Under the lock: what is in the cache for nobody and too long. */
static struct body_file *file_excess(struct body_files *files)
{
	struct body_file *file;

	if (files->idle_count <= files->idle_max)
		return NULL;
	file = LIST_ENTRY(list_take(&files->idle), struct body_file, link);
	files->idle_count--;
	tree_remove(&files->open, &file->node);
	return file;
}

void body_files_put(struct body_files *files, struct body_file *file)
{
	struct body_file *gone = NULL;

	mutex_lock(&files->lock);
	MUST(file->users > 0);
	if (file->forgotten && file->users == 1 &&
	    --files->forgotten_count == 0)
		MUST(pthread_cond_broadcast(&files->released) == 0);
	if (--file->users == 0 && file->forgotten) {
		gone = file;
	} else if (file->users == 0) {
		list_append(&files->idle, &file->link);
		files->idle_count++;
		gone = file_excess(files);
	}
	mutex_unlock(&files->lock);
	if (gone)
		file_close(files, gone);
}

enum err body_files_read(struct body_files *files, struct body_file *file,
			 uint64_t offset, void *out, size_t len)
{
	struct disk_advice *advice = files->advice;
	struct disk_extent ahead = { .fd = file->fd };
	uint64_t waits;
	enum err err;

	if (!advice)
		return files->disk->read(files->disk, file->fd, offset, out,
					 len);
	mutex_lock(&files->lock);
	ahead.len = body_streak_add(&file->streak, offset, len, &ahead.offset);
	mutex_unlock(&files->lock);
	if (ahead.len > 0)
		advice->prefetch(advice, &ahead, 1);
	waits = advice->waits(advice);
	err = files->disk->read(files->disk, file->fd, offset, out, len);
	if (err == ERR_END)
		atomic_store(&file->size, 0);
	if (advice->waits(advice) != waits) {
		mutex_lock(&files->lock);
		file->streak.is_cold = true;
		mutex_unlock(&files->lock);
	}
	return err;
}

bool body_files_reaches(struct body_files *files, struct body_file *file,
			uint64_t size)
{
	uint64_t now;

	if (size <= atomic_load(&file->size))
		return true;
	if (files->disk->size(files->disk, file->fd, &now) != ERR_NONE)
		return false;
	atomic_store(&file->size, now);
	return size <= now;
}

void body_files_forget(struct body_files *files, uint64_t segment)
{
	struct body_file *gone = NULL;
	struct body_file *file;

	mutex_lock(&files->lock);
	file = file_use(files, segment);
	if (file) {
		tree_remove(&files->open, &file->node);
		file->forgotten = true;
		if (--file->users == 0)
			gone = file;
		else
			files->forgotten_count++;
	}
	mutex_unlock(&files->lock);
	if (gone)
		file_close(files, gone);
}

void body_files_forget_all(struct body_files *files)
{
	for (uint64_t segment = 0;; segment++) {
		const struct tree_node *node;

		mutex_lock(&files->lock);
		node = tree_lower(&files->open, &segment);
		if (node)
			segment = segment_of(node);
		mutex_unlock(&files->lock);
		if (!node)
			return;
		body_files_forget(files, segment);
	}
}

void body_files_drain(struct body_files *files, uint64_t segment)
{
	atomic_fetch_add(&files->cuts, 1);
	body_files_forget(files, segment);
	mutex_lock(&files->lock);
	while (files->forgotten_count > 0)
		/* tidy: allow pthread_cond_wait: on a worker, for reads */
		MUST(pthread_cond_wait(&files->released, &files->lock) == 0);
	mutex_unlock(&files->lock);
}
