/*
 * disk_limit: how many 4 KiB appends a second can be made durable here?
 *
 * FILE must not exist; it is deleted afterwards.
 *
 * usage: disk_limit FILE WRITERS SECONDS [shared|own|group]
 *   own     each writer appends to its own file and calls fdatasync
 *   shared  all append to one file; each calls fdatasync for its own block
 *   group   all append to one file; one fdatasync serves every block written
 *           before it began (group commit, what a log should do)
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common.h"

#define WRITERS_MAX 256

static const char *path, *kind;
static int shared_fd, writers;
static volatile int stop;
static uint64_t written, durable, ops, syncs;
static int syncing;
static pthread_mutex_t mu = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t cond = PTHREAD_COND_INITIALIZER;

static void put(int fd)
{
	static char block[4096];
	if (write(fd, block, sizeof block) != sizeof block)
		die("cannot write to %s: %s", path, strerror(errno));
}

static int create(const char *name)
{
	int fd = open(name, O_CREAT | O_EXCL | O_WRONLY | O_APPEND, 0600);

	if (fd < 0)
		die("cannot create %s: %s", name, strerror(errno));
	return fd;
}

static void sync_data(int fd)
{
	if (fdatasync(fd) != 0)
		die("cannot sync %s: %s", path, strerror(errno));
}

static void *writer(void *arg)
{
	char name[PATH_MAX + 16];
	int fd = shared_fd;
	if (*kind == 'o') {
		snprintf(name, sizeof name, "%s.%d", path, (int)(intptr_t)arg);
		fd = create(name);
	}
	while (!stop) {
		if (*kind != 'g') {
			put(fd);
			sync_data(fd);
			__atomic_add_fetch(&ops, 1, __ATOMIC_RELAXED);
			__atomic_add_fetch(&syncs, 1, __ATOMIC_RELAXED);
			continue;
		}
		pthread_mutex_lock(&mu);
		put(fd);
		uint64_t mine = ++written;
		while (durable < mine) {
			if (syncing) {
				pthread_cond_wait(&cond, &mu);
				continue;
			}
			syncing = 1;
			uint64_t upto = written;
			pthread_mutex_unlock(&mu);
			sync_data(fd);
			pthread_mutex_lock(&mu);
			syncing = 0;
			durable = upto;
			syncs++;
			pthread_cond_broadcast(&cond);
		}
		ops++;
		pthread_mutex_unlock(&mu);
	}
	if (*kind == 'o') {
		unlink(name);
	}
	return NULL;
}

int main(int argc, char **argv)
{
	if (argc < 4) {
		fprintf(stderr, "usage: disk_limit FILE WRITERS SECONDS "
				"[shared|own|group]\n");
		return 2;
	}
	path = argv[1];
	writers = (int)parse_integer("WRITERS", argv[2], 1, WRITERS_MAX);
	double seconds = parse_seconds("SECONDS", argv[3]);
	kind = argc > 4 ? argv[4] : "own";
	if (strcmp(kind, "own") != 0 && strcmp(kind, "shared") != 0 &&
	    strcmp(kind, "group") != 0)
		die("\"%s\" is not shared, own or group", kind);
	shared_fd = create(path);
	pthread_t t[WRITERS_MAX];
	uint64_t begin = now_ns();
	for (int i = 0; i < writers; i++) {
		if (pthread_create(&t[i], NULL, writer, (void *)(intptr_t)i) !=
		    0)
			die("cannot start %d threads", writers);
	}
	poll(NULL, 0, (int)(seconds * 1000));
	stop = 1;
	for (int i = 0; i < writers; i++) {
		pthread_join(t[i], NULL);
	}
	double s = (double)(now_ns() - begin) / 1e9;
	printf("{\"kind\":\"%s\",\"writers\":%d,\"appends_per_s\":%.0f,\"syncs_"
	       "per_s\":%.0f}\n",
	       kind, writers, (double)ops / s, (double)syncs / s);
	unlink(path);
	return 0;
}
