/*
 * What the body store knows about its own damage.
 *
 * A wrong checksum is final, and is stored in the index. A file that is gone or
 * too short, and a read error, may pass. They are gaps, which are kept only in
 * memory: a body in a gap counts as absent, so a new copy can be written.
 *
 * The store cannot know which messages are affected. The node takes the news
 * and finds out (node/jobs/upkeep/body_audit.h).
 */
#ifndef STORE_BODY_DAMAGE_H
#define STORE_BODY_DAMAGE_H

#include "store/bodies/body.h"

#define BODY_SUSPECTS_MAX 256
#define BODY_SAMPLE_MAX 16

struct body_sample {
	unsigned count;
	struct sha256 hashes[BODY_SAMPLE_MAX];
};

struct body_damage {
	bool widespread; /* any body may be affected */
	unsigned count;
	struct sha256 suspects[BODY_SUSPECTS_MAX]; /* reads of them failed */
	struct body_sample unreadable; /* some with a lasting read error */
};

/* Is there news since the last body_damage_take? Any thread; cheap. */
bool body_damage_is_pending(struct body_store *store);
void body_damage_take(struct body_store *store, struct body_damage *damage_r);

/*
 * Looks at the files that are being written, and at a few others in turn.
 * True: a survey is due. It also lists some directories, and records the files
 * that they lack. Blocking; one thread at a time.
 */
bool body_damage_probe(struct body_store *store);

/* Some directories have not been listed since the start. Any thread. */
bool body_census_is_pending(struct body_store *store);

/* Does reading the body's start give an I/O error? Records nothing; blocks. */
bool body_read_fails(struct body_store *store, const struct sha256 *hash);

struct body_survey;

typedef void body_survey_done(struct body_survey *survey);

/*
 * Compares all segment files with the index, by name and size. It first closes
 * them, because a descriptor hides that its file was deleted or replaced.
 */
struct body_survey {
	/* set by the caller */
	struct executor *home;
	void *owner;
	bool retry;  /* bodies with read errors count as present again */
	bool sample; /* at most 8,192 files, unless one of them is lost */
	bool stop;   /* may be set on `home` at any time: ends early */

	/* valid in `done` */
	enum err err;
	uint64_t lost; /* files that were newly found missing or too short */

	/* private */
	struct body_store *store;
	body_survey_done *done;
	uint64_t next; /* segment */
	struct task task;
};

/* `done` runs on the home of the caller. Surveys may overlap. */
void body_survey(struct body_store *store, struct body_survey *survey,
		 body_survey_done *done);

/* A digest of the index's totals when the store was opened. */
uint64_t body_fingerprint_at_open(struct body_store *store);

/* The same for now. Only body_store_close may follow. Blocking. */
must_use enum err body_fingerprint_at_close(struct body_store *store,
					    uint64_t *fingerprint_r);

#endif
