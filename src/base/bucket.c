/*
 * A bucket is one moment: when all that was granted would have come at the
 * rate. It may be BUCKET_BURST_MS ahead of the clock before anybody waits, and
 * never falls behind it: a pause saves nothing up.
 */
#include "base/bucket.h"

#include "base/panic.h"

#define MS_NS 1000000ull
#define SECOND_NS (1000 * MS_NS)
#define BURST_NS (BUCKET_BURST_MS * MS_NS)
#define ASK_MAX (1ull << 30) /* octets: times SECOND_NS it fits 64 bits */

void bucket_init(struct bucket *bucket, struct timers *timers, uint64_t rate)
{
	*bucket = (struct bucket){ .timers = timers, .rate = rate };
}

bool bucket_waits(struct bucket *bucket, struct bucket_taker *taker,
		  uint64_t octets)
{
	uint64_t now_ns = clock_mono_ms(bucket->timers->clock) * MS_NS;
	uint64_t from_ns = bucket->due_ns > now_ns ? bucket->due_ns : now_ns;
	/* Another thread may store a new one. */
	uint64_t rate = __atomic_load_n(&bucket->rate, __ATOMIC_RELAXED);

	MUST(octets <= ASK_MAX);
	if (timer_is_set(&taker->timer))
		return true;
	if (rate == 0 || octets <= taker->granted)
		return false;
	bucket->due_ns = from_ns + (octets - taker->granted) * SECOND_NS / rate;
	taker->granted = octets;
	if (from_ns <= now_ns + BURST_NS)
		return false;
	/* Half a burst early: then the next is not held up by a late timer. */
	timer_set(bucket->timers, &taker->timer,
		  (from_ns - now_ns - BURST_NS / 2) / MS_NS);
	return true;
}

void bucket_took(struct bucket_taker *taker, uint64_t octets)
{
	taker->granted -= octets < taker->granted ? octets : taker->granted;
}
