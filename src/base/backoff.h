/*
 * How long to wait before another attempt.
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* `first_ms` after one failure, then doubled for each one, up to `last_ms`. */
static inline uint64_t backoff_ms(unsigned failures, uint64_t first_ms,
				  uint64_t last_ms)
{
	uint64_t ms = first_ms;

	for (; failures > 1 && ms > 0 && ms < last_ms; failures--)
		ms *= 2;
	return ms < last_ms ? ms : last_ms;
}

#endif
