/*
 * The directories of segment files (segment_tree.h).
 */
#include "store/bodies/segment_tree.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/mem.h"
#include "store/bodies/body_segment.h"

#define FAN SEGMENT_LEAF_FILES /* also the leaves of one parent */
#define TREE_DEPTH 2           /* levels of directories below seg/ */

/* ---- paths ---- */

bool segment_shares_leaf(uint64_t a, uint64_t b)
{
	return a / FAN == b / FAN;
}

const char *segment_leaf(const char *top, uint64_t segment, struct buf *out)
{
	buf_clear(out);
	buf_printf(out, "%s/" SEGMENT_TREE_NAME "/%03" PRIx64 "/%03" PRIx64,
		   top, segment / FAN / FAN, segment / FAN % FAN);
	return buf_cstr(out);
}

const char *segment_leaf_path(const char *top, uint64_t segment,
			      struct buf *out)
{
	struct buf leaf = { 0 };

	body_segment_path(segment_leaf(top, segment, &leaf), segment, out);
	buf_fini(&leaf);
	return buf_cstr(out);
}

enum err segment_leaf_make(struct disk *disk, const char *top, uint64_t segment)
{
	struct buf leaf = { 0 };
	const char *path = segment_leaf(top, segment, &leaf);
	size_t len = strlen(top);
	enum err err = ERR_NONE;

	while (!err && len < leaf.len) {
		char *parent = mem_dup(path, len);
		char *child;

		len += 1 + strcspn(path + len + 1, "/");
		child = mem_dup(path, len);
		err = disk->mkdir(disk, child);
		/* An earlier process may have died before this sync. */
		if (!err || err == ERR_EXISTS)
			err = disk->sync_dir(disk, parent);
		mem_free(child);
		mem_free(parent);
	}
	buf_fini(&leaf);
	return err;
}

enum err body_segment_open(struct disk *disk, const char *top, uint64_t segment,
			   enum disk_open how, int *fd_r)
{
	struct buf path = { 0 };
	enum err err = disk->open(disk, body_segment_path(top, segment, &path),
				  how, fd_r);

	if (err == ERR_NOTFOUND)
		err = disk->open(disk, segment_leaf_path(top, segment, &path),
				 how, fd_r);
	buf_fini(&path);
	return err;
}

/* ---- lists ---- */

void segment_list_add(struct segment_list *list, uint64_t segment)
{
	ARRAY_RESERVE(list->at, list->cap, list->count + 1);
	list->at[list->count++] = segment;
}

bool segment_list_has(const struct segment_list *list, uint64_t segment)
{
	return list->count > 0 && bsearch(&segment, list->at, list->count,
					  sizeof(*list->at), compare_u64);
}

void segment_list_fini(struct segment_list *list)
{
	mem_free(list->at);
	*list = (struct segment_list){ 0 };
}

static void add_file(void *arg, const char *name)
{
	struct segment_list *list = arg;
	uint64_t segment;

	if (body_segment_number(name, &segment))
		segment_list_add(list, segment);
	else if (strcmp(name, SEGMENT_TREE_NAME) == 0)
		list->has_tree = true;
}

enum err segment_list_top(struct disk *disk, const char *top,
			  struct segment_list *list)
{
	return disk->list(disk, top, add_file, list);
}

struct descent {
	struct disk *disk;
	struct segment_list *list;
	const char *path;
	unsigned depth; /* of `path` below seg/ */
	enum err *err;
};

static void add_directory(void *arg, const char *name)
{
	struct descent below = *(const struct descent *)arg;
	struct disk *disk = below.disk;
	struct buf path = { 0 };
	enum err err;

	if (name[strspn(name, "0123456789abcdef")] != '\0')
		return;
	buf_printf(&path, "%s/%s", below.path, name);
	below.path = buf_cstr(&path);
	if (++below.depth == TREE_DEPTH)
		err = disk->list(disk, below.path, add_file, below.list);
	else
		err = disk->list(disk, below.path, add_directory, &below);
	if (err)
		*below.err = err;
	buf_fini(&path);
}

/* A file that was copied back by hand is in two places. */
static void sort_unique(struct segment_list *list)
{
	size_t kept = 1;

	if (list->count == 0)
		return;
	qsort(list->at, list->count, sizeof(*list->at), compare_u64);
	for (size_t i = 1; i < list->count; i++)
		if (list->at[i] != list->at[kept - 1])
			list->at[kept++] = list->at[i];
	list->count = kept;
}

enum err segment_list_all(struct disk *disk, const char *top,
			  struct segment_list *list)
{
	enum err below = ERR_NONE;
	struct descent descent = { .disk = disk, .list = list, .err = &below };
	struct buf path = { 0 };
	enum err err = segment_list_top(disk, top, list);

	if (err || !list->has_tree)
		return err;
	buf_printf(&path, "%s/" SEGMENT_TREE_NAME, top);
	descent.path = buf_cstr(&path);
	err = disk->list(disk, descent.path, add_directory, &descent);
	buf_fini(&path);
	sort_unique(list);
	return err ? err : below;
}
