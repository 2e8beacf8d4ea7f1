#include "filings.h"

#include <inttypes.h>

#include "../fail.h"
#include "base/panic.h"

void filings_change(struct filings *filings, unsigned boxes, uint64_t flags)
{
	MUST(filings->version_count < LISTING_KEYWORDS);
	filings->versions[filings->version_count++] = (struct filings_version){
		.boxes = boxes,
		.flags = flags,
		.from_us = sim_now_us(),
		.until_us = UINT64_MAX,
	};
}

void filings_changed(struct filings *filings, enum outcome outcome)
{
	unsigned last = filings->version_count - 1;

	filings->versions[last].is_unsure = outcome == OUTCOME_UNKNOWN;
	if (outcome == OUTCOME_NOT_DONE)
		filings->versions[last].until_us = 0;
	for (unsigned i = 0; i < last && outcome == OUTCOME_DONE; i++) {
		struct filings_version *older = &filings->versions[i];

		if (!older->is_unsure && older->until_us == UINT64_MAX)
			older->until_us = sim_now_us();
	}
}

unsigned filings_add(struct filings *filings)
{
	MUST(filings->count < LISTING_MAX - 1);
	filings->deliveries[filings->count] =
		(struct filings_delivery){ sim_now_us(), UINT64_MAX };
	return filings->count++;
}

bool filings_is_acknowledged(const struct filings *filings, unsigned number)
{
	return filings->deliveries[number].until_us != UINT64_MAX;
}

void filings_acknowledge(struct filings *filings, unsigned number)
{
	if (!filings_is_acknowledged(filings, number))
		filings->deliveries[number].until_us = sim_now_us();
}

/* ---- the rule ---- */

static bool overlap(const struct filings_version *version,
		    const struct filings_delivery *delivery)
{
	return version->from_us <= delivery->until_us &&
	       delivery->from_us <= version->until_us;
}

/* Does the mailbox have just what this version leaves there? */
static bool explains(const struct filings_version *version, unsigned box,
		     const struct listed *found)
{
	if (!(version->boxes >> box & 1))
		return !found;
	return found && found->flags == version->flags;
}

static bool is_filed_right(const struct filings *filings, unsigned number,
			   const struct listed *found[FILINGS_BOXES])
{
	const struct listed *shared = found[FILINGS_SHARED];
	bool shared_is_right = !shared;
	bool rest_is_right = false;

	for (unsigned i = 0; i < filings->version_count; i++) {
		const struct filings_version *version = &filings->versions[i];
		bool fits = shared || explains(version, FILINGS_SHARED, NULL);

		if (!overlap(version, &filings->deliveries[number]))
			continue;
		for (unsigned box = 0; box < FILINGS_SHARED; box++)
			fits = fits && explains(version, box, found[box]);
		rest_is_right |= fits;
		shared_is_right |= explains(version, FILINGS_SHARED, shared);
	}
	return rest_is_right && shared_is_right;
}

static _Noreturn void blame(const struct filings *filings, unsigned number,
			    const struct listed *found[FILINGS_BOXES])
{
	struct buf text = { 0 };

	for (unsigned box = 0; box < FILINGS_BOXES; box++)
		if (found[box])
			buf_printf(&text,
				   "; it is in box %u with flags %" PRIx64, box,
				   found[box]->flags);
	for (unsigned i = 0; i < filings->version_count; i++)
		if (overlap(&filings->versions[i],
			    &filings->deliveries[number]))
			buf_printf(&text, "; version %u has the boxes %x", i,
				   filings->versions[i].boxes);
	fail("sieve: no active script files message %u so%s", number,
	     buf_cstr(&text));
}

void filings_judge(const struct filings *filings,
		   const struct listing listings[FILINGS_BOXES])
{
	for (unsigned number = 0; number < filings->count; number++) {
		const struct listed *found[FILINGS_BOXES];

		MUST(filings_is_acknowledged(filings, number));
		for (unsigned box = 0; box < FILINGS_BOXES; box++)
			found[box] = listing_find(&listings[box], number);
		if (!is_filed_right(filings, number, found))
			blame(filings, number, found);
	}
}
