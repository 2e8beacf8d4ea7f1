/*
 * The prediction of cold_reads.h. Recent reads are kept in a table without
 * locks or chains: a collision only makes a warm read look cold.
 */
#include "server/mail/mailbox/cold_reads.h"

#include <stdatomic.h>

#include "base/fault.h"
#include "base/mem.h"
#include "io/usage.h"

#define SLOW_MS 2         /* a warm read takes microseconds */
#define CAUTION_MS 600000 /* after the last slow read */
#define RECENT_MS 60000   /* pages are taken to stay in memory so long */
#define SLOTS 32768

struct slot {
	_Atomic uint64_t key;
	_Atomic uint64_t warm_until_ms;
};

struct cold_reads {
	_Atomic uint64_t cautious_until_ms;
	_Atomic uint64_t faults; /* at the last slow read */
	struct slot slots[SLOTS];
};

struct cold_reads *cold_reads_new(void)
{
	struct cold_reads *reads = mem_zalloc(1, sizeof(*reads));

	reads->faults = io_usage_major_faults();
	if (TUNED(cold_reads, 0))
		reads->cautious_until_ms = UINT64_MAX;
	return reads;
}

void cold_reads_free(struct cold_reads **readsp)
{
	mem_free(*readsp);
	*readsp = NULL;
}

/* Fibonacci hashing, folded so that the low bits depend on all others. */
uint64_t cold_reads_key(uint64_t key, uint64_t number)
{
	key = (key ^ number) * UINT64_C(0x9e3779b97f4a7c15);
	return key ^ key >> 32;
}

bool cold_reads_predict(struct cold_reads *reads, uint64_t key, uint64_t now_ms)
{
	struct slot *slot = &reads->slots[key % SLOTS];

	return now_ms < reads->cautious_until_ms &&
	       (slot->key != key || now_ms >= slot->warm_until_ms);
}

void cold_reads_record(struct cold_reads *reads, uint64_t key,
		       uint64_t start_ms, uint64_t end_ms)
{
	struct slot *slot = &reads->slots[key % SLOTS];

	if (end_ms - start_ms >= SLOW_MS) {
		uint64_t faults = io_usage_major_faults();

		if (atomic_exchange(&reads->faults, faults) != faults)
			reads->cautious_until_ms = end_ms + CAUTION_MS;
	}
	if (end_ms < reads->cautious_until_ms) {
		slot->key = key;
		slot->warm_until_ms = end_ms + RECENT_MS;
	}
}
