/*
 * The Bloom filter of bodies (body_filter.h).
 *
 * With BYTES_PER_BODY, one absent body in 27 million counts as present. With
 * 130 million bodies in the largest filter, it is one in 2,000.
 */
#include "store/bodies/body_filter.h"

#include <stdatomic.h>

#include "base/mem.h"

#define BYTES_MIN ((uint64_t)1 << 20)
#define BYTES_PER_BODY 8
#define PROBES 8

struct body_filter {
	_Atomic uint8_t *bytes;
	uint64_t size; /* a power of two */
	uint64_t seed;
};

uint64_t body_prefix(const struct sha256 *hash)
{
	uint64_t prefix = 0;

	for (size_t i = 0; i < sizeof(prefix); i++)
		prefix = prefix << 8 | hash->octets[i];
	return prefix;
}

struct body_filter *body_filter_new(uint64_t expected, uint64_t seed)
{
	struct body_filter *filter = mem_zalloc(1, sizeof(*filter));

	filter->size = BYTES_MIN;
	while (filter->size < BODY_FILTER_BYTES_MAX &&
	       filter->size / BYTES_PER_BODY < expected)
		filter->size *= 2;
	filter->bytes = mem_zalloc(filter->size, sizeof(*filter->bytes));
	filter->seed = seed;
	return filter;
}

void body_filter_free(struct body_filter **filterp)
{
	mem_free((*filterp)->bytes);
	mem_free(*filterp);
	*filterp = NULL;
}

static void find_bits(const struct body_filter *filter, uint64_t prefix,
		      uint64_t bits_r[PROBES])
{
	const uint64_t input[] = { prefix, filter->seed };
	uint64_t hash = xxh3(slice_of(input, sizeof(input)));

	for (unsigned i = 0; i < PROBES; i++)
		bits_r[i] =
			(hash + i * (hash >> 32 | 1)) & (filter->size * 8 - 1);
}

void body_filter_add(struct body_filter *filter, uint64_t prefix)
{
	uint64_t bits[PROBES];

	find_bits(filter, prefix, bits);
	for (unsigned i = 0; i < PROBES; i++)
		atomic_fetch_or(&filter->bytes[bits[i] / 8],
				(uint8_t)(1u << bits[i] % 8));
}

bool body_filter_has(const struct body_filter *filter, uint64_t prefix)
{
	uint64_t bits[PROBES];

	find_bits(filter, prefix, bits);
	for (unsigned i = 0; i < PROBES; i++)
		if (!(atomic_load(&filter->bytes[bits[i] / 8]) &
		      1u << bits[i] % 8))
			return false;
	return true;
}
