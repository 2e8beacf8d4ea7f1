/*
 * Which names directories had: operations since the last sync of each, in their
 * order. What an operation removes lives on in a folder beside the machine's.
 *
 * Directories are known by descriptors, as their own names may change. A loss
 * of power keeps the first so many operations of each directory and takes the
 * others back, the newest of all first.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"
#include "disk.h"
#include "../clients/folder.h"

#define NAME_LEN 64

enum op_kind {
	OP_CREATE,
	OP_MKDIR,
	OP_UNLINK,
	OP_RENAME
};

struct name_op {
	struct list link;
	enum op_kind kind;
	uint64_t dir; /* inode */
	int dir_fd;
	char name[NAME_LEN];
	uint64_t to_dir; /* of OP_RENAME; else the same one */
	int to_fd;
	char to[NAME_LEN];
	uint64_t grave; /* what it has removed; 0: nothing */
	bool undone;
};

/* The directory of a path and the name in it. */
static int open_parent(const char *path, char name[NAME_LEN])
{
	const char *slash = strrchr(path, '/');
	char parent[PATH_MAX];

	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(slash - path),
		       path);
	(void)snprintf(name, NAME_LEN, "%s", slash + 1);
	return (int)syscall(SYS_openat, AT_FDCWD, parent,
			    O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static uint64_t inode_of(int fd)
{
	struct stat st;

	MUST(fstat(fd, &st) == 0);
	return st.st_ino;
}

/*
 * Notes an operation that is about to happen; NULL: the call will fail, or
 * nobody will ask.
 */
static struct name_op *note(struct disk_names *names, enum op_kind kind,
			    const char *path)
{
	struct name_op *op;

	if (names->safe)
		return NULL;
	op = mem_zalloc(1, sizeof(*op));
	op->kind = kind;
	op->dir_fd = open_parent(path, op->name);
	if (op->dir_fd < 0) {
		mem_free(op);
		return NULL;
	}
	op->dir = inode_of(op->dir_fd);
	op->to_dir = op->dir;
	op->to_fd = -1;
	list_append(&names->ops, &op->link);
	return op;
}

static void grave_path(const struct disk_names *names, uint64_t number,
		       char out[PATH_MAX])
{
	(void)snprintf(out, PATH_MAX, "%s/%llu", names->grave,
		       (unsigned long long)number);
}

static void forget(const struct disk_names *names, struct name_op *op)
{
	char grave[PATH_MAX];

	if (op->grave) {
		grave_path(names, op->grave, grave);
		(void)syscall(SYS_unlink, grave);
	}
	(void)syscall(SYS_close, op->dir_fd);
	if (op->to_fd >= 0)
		(void)syscall(SYS_close, op->to_fd);
	list_remove(&op->link);
	mem_free(op);
}

static bool touches(const struct name_op *op, uint64_t dir)
{
	return op->dir == dir || op->to_dir == dir;
}

/* A second name for what is about to lose this one. */
static void bury(struct disk_names *names, struct name_op *op, const char *path)
{
	char grave[PATH_MAX];
	struct stat st;

	if (lstat(path, &st) != 0 || !S_ISREG(st.st_mode))
		return;
	op->grave = ++names->next_grave;
	grave_path(names, op->grave, grave);
	MUST(syscall(SYS_link, path, grave) == 0);
}

/* ---- the calls ---- */

static int ended(struct disk_names *names, struct name_op *op, long rc)
{
	int errnum = errno;

	if (rc < 0 && op)
		forget(names, op);
	errno = errnum;
	return (int)rc;
}

int names_open(struct disk_names *names, const char *path, int flags,
	       unsigned mode)
{
	struct name_op *op = NULL;
	struct stat st;

	if ((flags & O_CREAT) && !names->safe && lstat(path, &st) != 0)
		op = note(names, OP_CREATE, path);
	return ended(names, op,
		     syscall(SYS_openat, AT_FDCWD, path, flags, mode));
}

int names_mkdir(struct disk_names *names, const char *path, unsigned mode)
{
	struct name_op *op = note(names, OP_MKDIR, path);

	return ended(names, op, syscall(SYS_mkdir, path, mode));
}

int names_unlink(struct disk_names *names, const char *path)
{
	struct name_op *op = note(names, OP_UNLINK, path);

	if (op)
		bury(names, op, path);
	return ended(names, op, syscall(SYS_unlink, path));
}

int names_rename(struct disk_names *names, const char *from, const char *to)
{
	struct name_op *op = note(names, OP_RENAME, from);

	if (op) {
		op->to_fd = open_parent(to, op->to);
		MUST(op->to_fd >= 0);
		op->to_dir = inode_of(op->to_fd);
		bury(names, op, to);
	}
	return ended(names, op, syscall(SYS_rename, from, to));
}

/*
 * A file that went from one directory to another is durable with either, and
 * what had happened in the other before it, too.
 */
void names_synced(struct disk_names *names, int fd)
{
	uint64_t dirs[2] = { inode_of(fd), inode_of(fd) };
	struct list *before;

	for (struct list *it = names->ops.prev; it != &names->ops;
	     it = before) {
		struct name_op *op = LIST_ENTRY(it, struct name_op, link);

		before = it->prev;
		if (!touches(op, dirs[0]) && !touches(op, dirs[1]))
			continue;
		if (op->dir != op->to_dir) {
			dirs[0] = op->dir;
			dirs[1] = op->to_dir;
		}
		forget(names, op);
	}
}

/* ---- a loss of power ---- */

static void give_back(const struct disk_names *names, struct name_op *op,
		      int dir_fd, const char *name)
{
	char grave[PATH_MAX];

	if (!op->grave)
		return;
	grave_path(names, op->grave, grave);
	MUST(renameat(AT_FDCWD, grave, dir_fd, name) == 0);
	op->grave = 0;
}

static void undo(const struct disk_names *names, struct name_op *op)
{
	char path[PATH_MAX];

	switch (op->kind) {
	case OP_CREATE:
		(void)syscall(SYS_unlinkat, op->dir_fd, op->name, 0);
		return;
	case OP_MKDIR:
		(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s",
			       op->dir_fd, op->name);
		folder_remove(path);
		return;
	case OP_UNLINK:
		give_back(names, op, op->dir_fd, op->name);
		return;
	case OP_RENAME:
		MUST(renameat(op->to_fd, op->to, op->dir_fd, op->name) == 0);
		give_back(names, op, op->to_fd, op->to);
		return;
	}
}

/* In each directory: from some operation on, none has happened. */
static void choose(struct disk_names *names, enum disk_loss loss)
{
	LIST_FOREACH (&names->ops, it) {
		struct name_op *op = LIST_ENTRY(it, struct name_op, link);

		if (loss == DISK_LOSS_TORN && !op->undone &&
		    sim_percent(SIM_DISK, 70))
			continue;
		for (struct list *at = it; at != &names->ops; at = at->next) {
			struct name_op *later =
				LIST_ENTRY(at, struct name_op, link);

			later->undone |= touches(later, op->dir) ||
					 touches(later, op->to_dir);
		}
	}
}

void names_lose(struct disk_names *names, enum disk_loss loss)
{
	choose(names, loss);
	while (!list_empty(&names->ops)) {
		struct name_op *op =
			LIST_ENTRY(names->ops.prev, struct name_op, link);

		if (op->undone)
			undo(names, op);
		forget(names, op);
	}
}
