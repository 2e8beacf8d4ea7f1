/*
 * Open segments for reading, shared by all threads: a bounded cache of file
 * descriptors. One that is in use outlives its place in the cache, and the
 * name of its file: who reads while a segment is given back to the disk reads
 * on.
 */
#ifndef STORE_BODY_FILES_H
#define STORE_BODY_FILES_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/disk.h"
#include "base/disk_advice.h"
#include "base/list.h"
#include "base/tree.h"
#include "store/bodies/cold/body_streak.h"

struct body_file {
	struct tree_node node; /* first */
	struct list link;      /* in `idle` while nobody uses it */
	uint64_t segment;
	int fd;
	unsigned users;
	bool forgotten; /* not in the tree: closed with its last user */
	struct body_streak streak; /* under the lock */
	_Atomic uint64_t size;     /* as it was seen last; 0: unknown */
};

struct body_files {
	struct disk *disk;
	struct disk_advice *advice; /* may be NULL */
	const char *dir;            /* borrowed for its life */
	pthread_mutex_t lock;
	struct tree open;
	struct list idle; /* longest unused first */
	unsigned idle_count;
	unsigned idle_max;
	unsigned forgotten_count; /* files that are forgotten and in use */
	pthread_cond_t released;  /* that has become 0 */
	_Atomic uint64_t cuts;    /* calls of body_files_drain */
};

void body_files_init(struct body_files *files, struct disk *disk,
		     const char *dir, unsigned idle_max);

/* None may be in use. */
void body_files_fini(struct body_files *files);

/* ERR_NOTFOUND, ERR_BUSY, ERR_IO. Until body_files_put. */
must_use enum err body_files_get(struct body_files *files, uint64_t segment,
				 struct body_file **file_r);
void body_files_put(struct body_files *files, struct body_file *file);

/* As disk->read, and reads ahead if the file is being read in order. */
must_use enum err body_files_read(struct body_files *files,
				  struct body_file *file, uint64_t offset,
				  void *out, size_t len);

/* The file has, or lately had, at least `size` bytes. */
bool body_files_reaches(struct body_files *files, struct body_file *file,
			uint64_t size);

/* Before the segment's file is removed. */
void body_files_forget(struct body_files *files, uint64_t segment);

/* Later reads open their files by name again. */
void body_files_forget_all(struct body_files *files);

/*
 * Before a segment is truncated: waits for the reads that are under way. A
 * reader locates its body again if `cuts` has changed before it got the file.
 */
void body_files_drain(struct body_files *files, uint64_t segment);

#endif
