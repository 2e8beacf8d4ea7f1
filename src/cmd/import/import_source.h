/*
 * What murderctl import reads: a tree of files, in which an archive is a
 * directory and a compressed file is its content.
 *
 * Archives are unpacked into one unlinked temporary file, the spool. Their
 * member names never reach the file system.
 */
#ifndef CMD_IMPORT_SOURCE_H
#define CMD_IMPORT_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "backup/tell.h"
#include "base/arena.h"
#include "base/tree.h"
#include "formats/sniff.h"

#define SOURCE_DEPTH_MAX \
	200 /* directories; more than a mailbox name can have */

enum source_type {
	SOURCE_FILE,
	SOURCE_DIRECTORY,
	SOURCE_SPECIAL, /* a socket, a device, a link to its own parent */
	SOURCE_BROKEN,  /* see `error` */
};

/* What the planner has found in a file, or below a directory. */
enum source_role {
	ROLE_NONE,
	ROLE_MESSAGE,
	ROLE_MBOX,
	ROLE_TREE, /* a directory with mail somewhere below it */
	ROLE_MAILDIR,
	ROLE_CYRUS,
};

struct source_file {
	struct tree_node node;      /* in the parent's `children`, by name */
	struct tree children;       /* of a directory */
	struct source_file *parent; /* NULL: a path of the command line */
	const char *path;           /* as given there; else NULL */
	struct slice name;          /* the last component */
	enum source_type type;
	unsigned depth;
	uint64_t size;
	int64_t modified_s;
	bool is_link; /* a symbolic one, below a path of the command line */
	const struct source_file *target; /* of a link within an archive */
	bool spooled;
	uint64_t offset; /* in the spool */

	/* Why it is broken, or why an archive or an mbox ends early. */
	const char *error;

	/* from source_inspect */
	enum sniff_kind kind;
	int64_t header_date_s; /* 0: none */
	bool packed;           /* it was an archive, or compressed */
	bool implied; /* a directory that its archive has no member for */

	/* the planner's */
	enum source_role role;
	bool single;   /* an mbox of one message, which no server keeps */
	bool emlx;     /* a message in Apple Mail's format */
	bool exported; /* in a tree of mbox files, in which no name is special
			*/
	bool transparent; /* it adds no level to folder names */
	bool planned;     /* of Cyrus: placed by its name or its index record */
};

struct source {
	const struct ctl *ctl; /* for progress */
	struct arena arena;    /* of all files */
	uint64_t count;
	int spool; /* -1: none yet */
	uint64_t spool_size;
	uint64_t
		spool_checked; /* its size when free space was last looked at */
};

/* The content of a file. Zeroed: none. */
struct source_view {
	struct slice bytes;
	struct buf copy;
	void *map;
	size_t map_size;
};

#define SOURCE_FOREACH(directory, child)                          \
	for (struct source_file *child = source_first(directory); \
	     (child) != NULL; child = source_next(child))

/* Files live until source_fini. */
void source_init(struct source *source, const struct ctl *ctl);
void source_fini(struct source *source);

/* Lists all below `path`, following links. A pipe is read into the spool. */
struct source_file *source_scan(struct source *source, const char *path);

/* A new child of type SOURCE_FILE; the name is copied and must be unused. */
struct source_file *source_add(struct source *source,
			       struct source_file *parent, struct slice name);

/* Children in the order of their names; NULL if there is none. */
struct source_file *source_first(const struct source_file *directory);
struct source_file *source_next(const struct source_file *file);
struct source_file *source_child(const struct source_file *directory,
				 struct slice name);

/* Appends the path; within an archive it continues as in a directory. */
void source_path(const struct source_file *file, struct buf *out);

/*
 * Reads a file, or at least its first `max` bytes, in place of what the view
 * had. Returns NULL, or why it cannot be read.
 */
const char *source_read(const struct source *source,
			const struct source_file *file, size_t max,
			struct source_view *view);
void source_view_fini(struct source_view *view);

/* Appends to the spool. Returns NULL, or why it could not. */
const char *source_spool(struct source *source, struct slice bytes);

#endif
