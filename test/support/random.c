/*
 * Seeded randomness. A seed must give the same bytes on every machine and in
 * every release, so integers are split little-endian and each fill starts with
 * a new one.
 */
#include "base/attr.h"
#include "drivers.h"

static uint64_t rotate_left(uint64_t value, unsigned by)
{
	return value << by | value >> (64 - by);
}

/* xoshiro256** 1.0 (Blackman, Vigna) */
static uint64_t seeded_next(struct random_seeded *random)
{
	uint64_t *s = random->state;
	uint64_t result = rotate_left(s[1] * 5, 7) * 9;
	uint64_t shifted = s[1] << 17;

	s[2] ^= s[0];
	s[3] ^= s[1];
	s[1] ^= s[2];
	s[0] ^= s[3];
	s[2] ^= shifted;
	s[3] = rotate_left(s[3], 45);
	return result;
}

static void seeded_fill(struct random *base, void *out, size_t len)
{
	struct random_seeded *random =
		container_of(base, struct random_seeded, random);
	uint8_t *octets = out;
	uint64_t value = 0;

	for (size_t i = 0; i < len; i++) {
		if (i % 8 == 0)
			value = seeded_next(random);
		octets[i] = (uint8_t)(value >> (8 * (i % 8)));
	}
}

/* SplitMix64, as xoshiro's authors advise: near seeds give far states. */
void random_seeded_init(struct random_seeded *random, uint64_t seed)
{
	random->random.fill = seeded_fill;
	for (unsigned i = 0; i < 4; i++) {
		uint64_t z = seed += 0x9e3779b97f4a7c15;

		z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
		z = (z ^ z >> 27) * 0x94d049bb133111eb;
		random->state[i] = z ^ z >> 31;
	}
}
