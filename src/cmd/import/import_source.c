/*
 * The tree of files of an import (import_source.h).
 *
 * Failures: what cannot be listed or read stays in the tree with its reason.
 */
#include "cmd/import/import_source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/files.h"
#include "base/compare.h"
#include "base/text/units.h"

#define COPY_MAX (1024 * 1024) /* bytes; larger files are mapped */
#define PIPE_CHUNK 65536
#define FILES_PER_DRAW 1024

/* The spool may share a disk with the daemon, so it never fills one. */
#define SPOOL_FREE_MIN (128ull * 1024 * 1024)
#define SPOOL_CHECK_EVERY (16ull * 1024 * 1024)

/* ---- the tree ---- */

static struct source_file *file_of(const struct tree_node *node)
{
	return node ? TREE_ENTRY((uintptr_t)node, struct source_file, node)
		    : NULL;
}

void source_init(struct source *source, const struct ctl *ctl)
{
	*source = (struct source){ .ctl = ctl, .spool = -1 };
}

void source_fini(struct source *source)
{
	if (source->spool >= 0)
		close(source->spool);
	arena_fini(&source->arena);
}

struct source_file *source_add(struct source *source,
			       struct source_file *parent, struct slice name)
{
	struct source_file *file =
		ARENA_NEW(&source->arena, struct source_file);

	tree_init(&file->children, compare_slices,
		  TREE_KEY(struct source_file, node, name));
	file->name = arena_slice(&source->arena, name);
	file->parent = parent;
	if (parent) {
		file->depth = parent->depth + 1;
		tree_insert(&parent->children, &file->node);
	}
	if (++source->count % FILES_PER_DRAW == 0)
		progress_draw(source->ctl, 0, 0, source->count, "files found");
	return file;
}

struct source_file *source_first(const struct source_file *directory)
{
	return file_of(tree_first(&directory->children));
}

struct source_file *source_next(const struct source_file *file)
{
	return file_of(tree_next(&file->node));
}

struct source_file *source_child(const struct source_file *directory,
				 struct slice name)
{
	return file_of(tree_find(&directory->children, &name));
}

void source_path(const struct source_file *file, struct buf *out)
{
	if (!file->parent) {
		buf_add_str(out, file->path);
		return;
	}
	source_path(file->parent, out);
	if (!slice_has_suffix(buf_slice(out), SLICE_LIT("/")))
		buf_add_octet(out, '/');
	buf_add_slice(out, file->name);
}

/* ---- the spool ---- */

static const char *spool_error(struct source *source, int error)
{
	return arena_printf(&source->arena,
			    "cannot be unpacked in %s: %s; set TMPDIR",
			    temporary_directory(), strerror(error));
}

static bool spool_has_room(struct source *source)
{
	struct buf text = { 0 };
	struct statvfs disk;

	if (source->spool_size < source->spool_checked + SPOOL_CHECK_EVERY)
		return true;
	if (fstatvfs(source->spool, &disk) == 0 &&
	    (uint64_t)disk.f_bavail * disk.f_frsize < SPOOL_FREE_MIN)
		return false;
	source->spool_checked = source->spool_size;
	units_format_size(source->spool_size, &text);
	buf_add_str(&text, " unpacked");
	ctl_draw_progress(source->ctl, 0, 0, buf_cstr(&text));
	buf_fini(&text);
	return true;
}

const char *source_spool(struct source *source, struct slice bytes)
{
	if (source->spool < 0)
		source->spool = file_open_temporary();
	if (source->spool < 0)
		return spool_error(source, errno);
	if (!spool_has_room(source))
		return spool_error(source, ENOSPC);
	while (bytes.len > 0) {
		ssize_t done = pwrite(source->spool, bytes.data, bytes.len,
				      (off_t)source->spool_size);

		if (done <= 0)
			return spool_error(source, done < 0 ? errno : ENOSPC);
		source->spool_size += (uint64_t)done;
		bytes = slice_from(bytes, (size_t)done);
	}
	return NULL;
}

/* ---- listing ---- */

struct inode {
	dev_t device;
	ino_t number;
};

struct scan {
	struct source *source;
	struct buf path;
	struct buf above; /* struct inode: the directories that contain it */
};

static void set_broken(struct scan *scan, struct source_file *file,
		       const char *why)
{
	file->type = SOURCE_BROKEN;
	file->error = arena_dup(&scan->source->arena, why, strlen(why));
}

/* False: the directory is already above what is being listed. */
static bool enter(struct scan *scan, const struct stat *st)
{
	struct inode inode;

	for (size_t at = 0; at < scan->above.len; at += sizeof(inode)) {
		memcpy(&inode, scan->above.data + at, sizeof(inode));
		if (inode.device == st->st_dev && inode.number == st->st_ino)
			return false;
	}
	inode = (struct inode){ st->st_dev, st->st_ino };
	buf_add(&scan->above, &inode, sizeof(inode));
	return true;
}

static void list_directory(struct scan *scan, struct source_file *directory)
{
	DIR *stream = opendir(buf_cstr(&scan->path));
	const struct dirent *entry;

	if (!stream) {
		set_broken(scan, directory, strerror(errno));
		return;
	}
	directory->type = SOURCE_DIRECTORY;
	for (errno = 0; (entry = readdir(stream)); errno = 0) {
		struct slice name = slice_str(entry->d_name);

		if (!slice_eq(name, SLICE_LIT(".")) &&
		    !slice_eq(name, SLICE_LIT("..")) &&
		    !source_child(directory, name))
			source_add(scan->source, directory, name);
	}
	if (errno)
		directory->error = arena_printf(&scan->source->arena, "%s",
						strerror(errno));
	closedir(stream);
}

static void read_pipe(struct scan *scan, struct source_file *file)
{
	int fd = open(buf_cstr(&scan->path), O_RDONLY | O_CLOEXEC);
	const char *error = fd < 0 ? strerror(errno) : NULL;
	uint8_t chunk[PIPE_CHUNK];
	ssize_t got;

	file->spooled = true;
	file->offset = scan->source->spool_size;
	while (!error && (got = read(fd, chunk, sizeof(chunk))) != 0)
		error = got < 0 ? strerror(errno)
				: source_spool(scan->source,
					       slice_of(chunk, (size_t)got));
	file->size = scan->source->spool_size - file->offset;
	if (error)
		set_broken(scan, file, error);
	if (fd >= 0)
		close(fd);
}

static void scan_file(struct scan *scan, struct source_file *file)
{
	size_t len = scan->path.len;
	struct stat st;
	int failed = lstat(buf_cstr(&scan->path), &st);

	if (!failed && S_ISLNK(st.st_mode)) {
		file->is_link = file->parent != NULL;
		failed = stat(buf_cstr(&scan->path), &st);
	}
	if (failed) {
		set_broken(scan, file, strerror(errno));
	} else if (S_ISREG(st.st_mode)) {
		file->size = (uint64_t)st.st_size;
		file->modified_s = st.st_mtime;
	} else if (!file->parent && !S_ISDIR(st.st_mode)) {
		read_pipe(scan, file);
	} else if (file->depth > SOURCE_DEPTH_MAX) {
		set_broken(scan, file, "directories are nested too deeply");
	} else if (!S_ISDIR(st.st_mode) || !enter(scan, &st)) {
		file->type = SOURCE_SPECIAL;
	} else {
		list_directory(scan, file);
		SOURCE_FOREACH (file, child) {
			buf_add_octet(&scan->path, '/');
			buf_add_slice(&scan->path, child->name);
			scan_file(scan, child);
			scan->path.len = len;
		}
		scan->above.len -= sizeof(struct inode);
	}
}

/* A link to a directory above the path is a loop, too. */
static void enter_parents(struct scan *scan)
{
	size_t len = scan->path.len;
	struct stat self;
	struct stat st;

	if (stat(buf_cstr(&scan->path), &self) != 0)
		return;
	do {
		buf_add_str(&scan->path, "/..");
	} while (stat(buf_cstr(&scan->path), &st) == 0 &&
		 (st.st_dev != self.st_dev || st.st_ino != self.st_ino) &&
		 enter(scan, &st));
	scan->path.len = len;
}

struct source_file *source_scan(struct source *source, const char *path)
{
	struct scan scan = { .source = source };
	struct slice rest = slice_str(path);
	struct slice name = SLICE_NONE;
	struct source_file *file;

	while (rest.len > 0) {
		struct slice component = slice_cut(&rest, '/');

		name = component.len ? component : name;
	}
	file = source_add(source, NULL, name);
	file->path = path;
	buf_add_str(&scan.path, path);
	enter_parents(&scan);
	scan_file(&scan, file);
	buf_fini(&scan.path);
	buf_fini(&scan.above);
	return file;
}

/* ---- reading ---- */

static void unmap(struct source_view *view)
{
	if (view->map)
		munmap(view->map, view->map_size);
	view->map = NULL;
	view->bytes = SLICE_NONE;
}

void source_view_fini(struct source_view *view)
{
	unmap(view);
	buf_fini(&view->copy);
}

static const char *read_range(int fd, uint64_t offset, size_t size,
			      struct source_view *view)
{
	size_t lead = (size_t)(offset % (uint64_t)sysconf(_SC_PAGESIZE));
	void *map;

	buf_clear(&view->copy);
	if (size <= COPY_MAX) {
		if (!file_read_at(fd, offset,
				  buf_reserve(&view->copy, size + 1), size))
			return errno == ENODATA ? "it changed while it was read"
						: strerror(errno);
		view->copy.len = size;
		view->bytes = buf_slice(&view->copy);
		return NULL;
	}
	map = mmap(NULL, lead + size, PROT_READ, MAP_PRIVATE, fd,
		   (off_t)(offset - lead));
	if (map == MAP_FAILED)
		return strerror(errno);
	view->map = map;
	view->map_size = lead + size;
	view->bytes = slice_from(slice_of(map, lead + size), lead);
	return NULL;
}

const char *source_read(const struct source *source,
			const struct source_file *file, size_t max,
			struct source_view *view)
{
	struct buf path = { 0 };
	const char *error;
	struct stat st;
	int fd;

	unmap(view);
	if (file->type != SOURCE_FILE)
		return file->error ? file->error : "not a regular file";
	if (file->spooled)
		return read_range(source->spool, file->offset,
				  file->size < max ? (size_t)file->size : max,
				  view);
	source_path(file, &path);
	fd = open(buf_cstr(&path), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &st) != 0)
		error = strerror(errno);
	else
		error = read_range(
			fd, 0,
			(uint64_t)st.st_size < max ? (size_t)st.st_size : max,
			view);
	if (fd >= 0)
		close(fd);
	buf_fini(&path);
	return error;
}
