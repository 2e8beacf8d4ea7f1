/*
 * Disks that lose power: the file calls of the C library, made anew.
 *
 * LMDB writes its files by itself, so a table of functions would not see all:
 * the functions of the C library that change files are defined here (disk.c),
 * for everything in this program. Below the directory of a machine they note
 * what a write goes over, where a file ended and which names there were, until
 * fsync makes it durable; a loss of power takes the rest back, all of it or
 * sector by sector. test/shim does the same for real daemons.
 *
 *     disk.c        the calls
 *     disk_data.c   what files held
 *     disk_names.c  what directories held
 */
#ifndef TEST_SIM_DISK_H
#define TEST_SIM_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "../sim.h"

/* Each machine has one; `root` is where its files are, and is copied. */
void disk_begin(unsigned host, const char *root);

/* An fsync takes so long. */
void disk_set_usual(unsigned host, uint64_t sync_us);

/* Until then an fsync takes so long. */
void disk_set_slow(unsigned host, uint64_t sync_us, uint64_t until_us);

/* From the `nth` change on each fails with EIO. */
void disk_set_failing(unsigned host, uint64_t nth, uint64_t until_us);

/*
 * The `nth` fsync from now fails with EIO, and no other. What it was to make
 * durable is lost with the next loss of power, whatever later ones say: that is
 * what Linux does.
 */
void disk_fail_sync(unsigned host, uint64_t nth, uint64_t until_us);

/*
 * No file can grow. With `thin` nothing can be written, not even over what is
 * there: so it is where files are never changed in place.
 */
void disk_set_full(unsigned host, uint64_t until_us, bool thin);

/* Ends all of these. */
void disk_heal(unsigned host);

/*
 * It fails or is full, or was since then: a process may end by itself, or not
 * start.
 */
bool disk_was_ill(unsigned host, uint64_t since_us);

/*
 * An fsync that began while it was slow has not returned, or only just: healing
 * does not cut it short.
 */
bool disk_lags(unsigned host);

/* From now on it loses nothing with its power, and need not note changes. */
void disk_set_safe(unsigned host);

enum disk_loss {
	DISK_LOSS_ALL,  /* everything that was not synced */
	DISK_LOSS_TORN, /* what of it is there is drawn */
};

/* The processes of the machine are dead. */
void disk_lose_power(unsigned host, enum disk_loss loss);

/* Another disk, an empty one, is in its place; the processes are dead. */
void disk_wipe(unsigned host);

/*
 * Some bits of a file in `folder`, which is below the root, are others now; the
 * processes are dead. `is_log`: as rot_folder has it. False: there is nothing
 * that is old enough.
 */
bool disk_rot(unsigned host, const char *folder, bool is_log);

/* Its files are closed. */
void disk_process_died(const struct sim_process *process);

/*
 * The process that makes the `nth` change from now, or passes so many crash
 * points, dies in front of it; 0: none. It is told by the process's `died`
 * (sim.h).
 */
void disk_die_at(unsigned host, uint64_t nth);

/* The running process is at a CRASH_POINT. */
void disk_pass(const char *point);

/* ---- between the files ---- */

struct disk_file;
struct disk_dir;

/* Of the machine whose files these are. */
struct disk_names {
	struct list ops; /* in their order */
	char grave[256]; /* a folder for what was removed */
	uint64_t next_grave;
	bool safe; /* nothing is noted */
};

/*
 * Below: a call of the kernel with all that is noted. They return what the
 * call does, and set errno.
 */
struct disk_file *data_track(struct list *files, int fd, const char *path);
void data_keep(struct disk_file *file, uint64_t at, uint64_t len);
void data_shrink(struct disk_file *file, uint64_t size);
void data_synced(struct disk_file *file, uint64_t at_us);  /* not before */
void data_settle(struct disk_file *file, uint64_t now_us); /* what is durable */
void data_unsynced(struct disk_file *file);                /* it has failed */
void data_evict(struct disk_file *file); /* what has failed is not seen */
void data_lose(struct list *files, enum disk_loss loss);

/* The newest write has not happened if power fails before `at_us`. */
void data_begins_at(struct disk_file *file, uint64_t at_us);

int names_open(struct disk_names *names, const char *path, int flags,
	       unsigned mode);
int names_mkdir(struct disk_names *names, const char *path, unsigned mode);
int names_unlink(struct disk_names *names, const char *path);
int names_rename(struct disk_names *names, const char *from, const char *to);
void names_synced(struct disk_names *names, int fd);
void names_lose(struct disk_names *names, enum disk_loss loss);

#endif
