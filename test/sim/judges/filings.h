/*
 * Where Sieve may have filed each delivery (docs/sieve.md).
 *
 * Version n of a user's script marks its copies with the keyword $fn. A version
 * can be active from when it is sent until a later one is acknowledged. One
 * without a reply can become active at any time. A delivery lasts from its
 * first attempt until one is acknowledged. It must be filed once, by one
 * version that could be active in that time. Only a copy in another user's
 * folder may also be left from an interrupted attempt under another version.
 *
 * A violation ends the run (fail.h).
 */
#ifndef TEST_SIM_FILINGS_H
#define TEST_SIM_FILINGS_H

#include "../clients/listing.h"

enum filings_box {
	FILINGS_INBOX,
	FILINGS_FOLDER,
	FILINGS_CREATED, /* by :create */
	FILINGS_SHARED,  /* of another user */
	FILINGS_BOXES,
};

struct filings_version {
	unsigned boxes; /* as bits; none: it discards */
	uint64_t flags; /* of its copies */
	uint64_t from_us;
	uint64_t until_us;
	bool is_unsure;
};

struct filings_delivery {
	uint64_t from_us;
	uint64_t until_us; /* UINT64_MAX: not acknowledged */
};

struct filings {
	unsigned version_count;
	struct filings_version versions[LISTING_KEYWORDS];
	unsigned count;
	struct filings_delivery deliveries[LISTING_MAX]; /* by message */
};

/* The command that activates the next version is sent, and has ended. */
void filings_change(struct filings *filings, unsigned boxes, uint64_t flags);
void filings_changed(struct filings *filings, enum outcome outcome);

/* The first attempt of a new message begins. Returns its number. */
unsigned filings_add(struct filings *filings);

void filings_acknowledge(struct filings *filings, unsigned number);
bool filings_is_acknowledged(const struct filings *filings, unsigned number);

/* Judges readings that began after all deliveries were acknowledged. */
void filings_judge(const struct filings *filings,
		   const struct listing listings[FILINGS_BOXES]);

#endif
