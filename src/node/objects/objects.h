/*
 * A node's connection to the bucket of the setting `objects`: its clients, its
 * keys, and what the node has seen of the store. Any thread, unless noted.
 */
#ifndef NODE_OBJECTS_H
#define NODE_OBJECTS_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/cipher/key_ring.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "io/s3/s3.h"
#include "node/core/node.h"

#define OBJECTS_READS_MAX 32 /* requests for readers that run at once */
#define OBJECTS_JOBS_MAX 4   /* the same for uploads and other jobs */
#define OBJECTS_LOST_MAX 256 /* lost objects that a node remembers */

struct objects_health {
	/* By clock_mono_ms: no read has succeeded since. 0: none has failed. */
	uint64_t failing_since_ms;
	char why[S3_WHY_SIZE]; /* of the last failure */
	uint32_t latency_ms;   /* of small reads: a moving average */
	/* Why the key file could not be read the last time; or "". */
	char keys_why[S3_WHY_SIZE];
};

struct objects_lost {
	uint32_t group;
	struct object_id id;
	enum err err; /* ERR_MISSING_BODY: absent. ERR_CORRUPT: altered. */
};

/* Of reading, since the start. */
struct objects_counters {
	_Atomic uint64_t requests;
	_Atomic uint64_t failures; /* of those */
	_Atomic uint64_t bytes;    /* received */
	_Atomic uint64_t bodies;   /* put into the cache */
};

struct objects {
	struct node *node;
	struct s3 *reads; /* for object_reads.c alone */
	struct s3 *jobs;
	struct objects_counters counters;
	/* By clock_mono_ms: so long another node is believed to reach the
	 * store. */
	_Atomic uint64_t others_read_until_ms;
	/* It lacks the cluster's identity, so an absent object proves nothing.
	 */
	_Atomic bool is_other_bucket;
	/* Objects in use that a listing has shown in an archive class. */
	_Atomic uint64_t archived;

	/* own */
	struct objects_keys *_Atomic keys;
	pthread_mutex_t lock; /* of what follows */
	struct objects_health health;
	struct objects_lost lost[OBJECTS_LOST_MAX];
	size_t lost_count;
};

/*
 * A service of the main loop. NULL without the setting; the other two take
 * that. A node whose key file is bad starts without keys, for new mail's sake.
 */
struct objects *objects_new(struct node *node);
void objects_stop(struct objects *objects);
void objects_free(struct objects **objectsp);

/*
 * The keys in force; the ring may be empty. A reload can replace it, but it
 * stays valid until the node ends.
 */
const struct key_ring *objects_keys(const struct objects *objects);

/* ---- names in the bucket: "OWNER/RANDOM", in hexadecimal ---- */

#define OBJECT_FOLDER_LEN 17 /* the owner and the slash */

struct object_name {
	char text[OBJECT_FOLDER_LEN + 2 * OBJECT_RANDOM_SIZE + 1];
};

struct object_name object_name_of(const struct object_id *id);

/* False: object_name_of makes no such name. */
must_use bool object_name_parse(struct slice name, struct object_id *id_r);

/* ---- health ---- */

void objects_get_health(struct objects *objects,
			struct objects_health *health_r);

/* A read has ended. `took_ms` is 0 if it was too large to measure latency. */
void objects_note_read(struct objects *objects, const struct s3_result *result,
		       uint32_t took_ms);

/* Logs it once. Above OBJECTS_LOST_MAX, the oldest entry is forgotten. */
void objects_note_lost(struct objects *objects,
		       const struct objects_lost *lost);

/* The object is whole again, or no message of the group needs it. */
void objects_clear_lost(struct objects *objects, uint32_t group,
			const struct object_id *id);

/* Returns how many it has copied. */
size_t objects_list_lost(struct objects *objects,
			 struct objects_lost list[OBJECTS_LOST_MAX]);

#endif
