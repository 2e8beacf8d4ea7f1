/*
 * The file <data>/home: where the data directory was last used, and on which
 * homes the other members are admitted (docs/design/copies.md).
 *
 * Releases without it ignore it. If it is lost or damaged, the next start looks
 * for an original once. The functions that take a path block.
 */
#ifndef NODE_CLONES_HOME_H
#define NODE_CLONES_HOME_H

#include <limits.h>

#include "io/machine.h"
#include "node/settings/settings.h"
#include "node/mesh/peers.h"

struct home {
	uint64_t id; /* PEER_HOME_FIRST, or from home_next_id */
	/*
	 * The last id that was taken while no member answered: the whole
	 * cluster may have been copied then. 0: none.
	 */
	uint64_t era;

	struct io_spot spot;
	char path[PATH_MAX];                 /* the setting `data` */
	char address[PEERS_ADDRESS_MAX + 1]; /* empty: it does not listen */

	/* Members that are not on their first home, the oldest entry first. */
	struct home_member {
		uint32_t node;
		uint64_t home;
	} members[PEERS_MAX];
	uint64_t member_count;
};

/* False: there is no usable file, and *home_r is a first home without a spot.
 */
bool home_read(const char *data, struct home *home_r);

/* Replaces the file, durably. */
must_use enum err home_write(const char *data, const struct home *home);

/* Sets the spot, the path and the address to the present ones. */
void home_settle(struct home *home, const struct settings *settings);

/* Both would be written as the same file. */
bool home_eq(const struct home *a, const struct home *b);

/* What a process on this home says in its HELLO. */
struct peer_whereabouts home_whereabouts(const struct home *home);

/* Above `id`. It begins with the time, and ends with random bits. */
uint64_t home_next_id(uint64_t id, uint64_t wall_ms, struct random *random);

/* The time in an id. */
uint64_t home_id_ms(uint64_t id);

/* The home on which a member is admitted. */
uint64_t home_of_member(const struct home *home, uint32_t node);
void home_set_member(struct home *home, uint32_t node, uint64_t id);

/* How a directory that was used at `was` has come to `now`. */
enum home_change {
	HOME_SAME,     /* a restart or a reboot */
	HOME_REPLACED, /* a copy on the same machine, in place of the original
			*/
	HOME_OTHER,    /* moved or copied */
};

/* `left`: the spot that `was->path` has now; NULL if there is no such path. */
enum home_change home_compare(const struct home *was, const struct home *now,
			      const struct io_spot *left);

/* Both spots are one directory of one running kernel. */
bool home_is_same_directory(const struct io_spot *a, const struct io_spot *b);

#endif
