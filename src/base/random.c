/*
 * Random octets: OpenSSL's generator.
 */
#include "base/random.h"

#include <limits.h>
#include <openssl/rand.h>

#include "base/attr.h"
#include "base/panic.h"

uint64_t random_u64(struct random *random)
{
	uint8_t octets[8];
	uint64_t value = 0;

	random->fill(random, octets, sizeof(octets));
	for (unsigned i = 0; i < 8; i++)
		value |= (uint64_t)octets[i] << (8 * i);
	return value;
}

/*
 * The remainder alone would prefer small numbers, so draws from the incomplete
 * last run of `count` are thrown away: on average fewer than one more draw.
 */
uint64_t random_range(struct random *random, uint64_t min, uint64_t max)
{
	uint64_t count = max - min + 1; /* 0 stands for 2^64 */
	uint64_t excess;
	uint64_t value;

	MUST(min <= max);
	value = random_u64(random);
	if (count == 0)
		return value;
	excess = (UINT64_MAX - count + 1) % count; /* 2^64 mod count */
	while (value > UINT64_MAX - excess)
		value = random_u64(random);
	return min + value % count;
}

static void secure_fill(struct random *random unused_arg, void *out, size_t len)
{
	uint8_t *octets = out;

	while (len > 0) {
		int piece = len < INT_MAX ? (int)len : INT_MAX;

		if (RAND_bytes(octets, piece) != 1)
			PANIC("cannot get random bytes from the kernel");
		octets += piece;
		len -= (size_t)piece;
	}
}

struct random *random_secure(void)
{
	/* tidy: allow globals: never written, but the type has no const */
	static struct random secure = { secure_fill };

	return &secure;
}
