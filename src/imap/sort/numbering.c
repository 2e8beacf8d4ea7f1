/*
 * Open addressing, at most half full. Strings are hashed with SipHash-1-3.
 */
#include "imap/sort/numbering.h"

#define FIRST_BITS 6

void numbering_recount(struct numbering *table)
{
	table->count = (uint32_t)(table->hashes.len / sizeof(uint64_t));
	table->bits = 0;
	while (sizeof(uint32_t) << table->bits < table->slots.len)
		table->bits++;
}

static uint64_t hash_of(const struct numbering *table, uint32_t number)
{
	return ((const uint64_t *)(const void *)table->hashes.data)[number - 1];
}

static uint32_t *slot_of(const struct numbering *table, uint64_t hash)
{
	uint32_t *slots = (void *)table->slots.data;
	size_t mask = ((size_t)1 << table->bits) - 1;
	size_t at = (size_t)(hash >> (64 - table->bits));

	while (slots[at] && hash_of(table, slots[at]) != hash)
		at = (at + 1) & mask;
	return &slots[at];
}

static void grow(struct numbering *table)
{
	size_t size;

	table->bits = table->bits ? table->bits + 1 : FIRST_BITS;
	size = sizeof(uint32_t) << table->bits;
	buf_fini(&table->slots);
	memset(buf_reserve(&table->slots, size), 0, size);
	table->slots.len = size;
	for (uint32_t number = 1; number <= table->count; number++)
		*slot_of(table, hash_of(table, number)) = number;
}

static uint32_t number_of(struct numbering *table, uint64_t hash)
{
	uint32_t *slot;

	if (table->count >= ((size_t)1 << table->bits) / 2)
		grow(table);
	slot = slot_of(table, hash);
	if (!*slot) {
		*slot = ++table->count;
		buf_add(&table->hashes, &hash, sizeof(hash));
	}
	return *slot;
}

static uint64_t rotate(uint64_t word, unsigned bits)
{
	return word << bits | word >> (64 - bits);
}

static inline void sip_round(uint64_t v[4])
{
	v[0] += v[1];
	v[1] = rotate(v[1], 13) ^ v[0];
	v[0] = rotate(v[0], 32);
	v[2] += v[3];
	v[3] = rotate(v[3], 16) ^ v[2];
	v[0] += v[3];
	v[3] = rotate(v[3], 21) ^ v[0];
	v[2] += v[1];
	v[1] = rotate(v[1], 17) ^ v[2];
	v[2] = rotate(v[2], 32);
}

static inline void sip_absorb(uint64_t v[4], uint64_t word)
{
	v[3] ^= word;
	sip_round(v);
	v[0] ^= word;
}

uint32_t numbering_of_text(struct numbering *table,
			   const struct sort_secret *secret, struct slice text)
{
	uint64_t v[4] = {
		secret->words[0] ^ UINT64_C(0x736f6d6570736575),
		secret->words[1] ^ UINT64_C(0x646f72616e646f6d),
		secret->words[0] ^ UINT64_C(0x6c7967656e657261),
		secret->words[1] ^ UINT64_C(0x7465646279746573),
	};
	uint64_t word;
	size_t at = 0;

	for (; at + sizeof(word) <= text.len; at += sizeof(word)) {
		memcpy(&word, text.data + at, sizeof(word));
		sip_absorb(v, word);
	}
	word = (uint64_t)text.len << 56;
	for (unsigned shift = 0; at < text.len; at++, shift += 8)
		word |= (uint64_t)text.data[at] << shift;
	sip_absorb(v, word);
	v[2] ^= 0xff;
	for (unsigned i = 0; i < 3; i++)
		sip_round(v);
	return number_of(table, v[0] ^ v[1] ^ v[2] ^ v[3]);
}

/* Each step is a bijection, so no two UIDs have the same hash. */
uint32_t numbering_of_uid(struct numbering *table,
			  const struct sort_secret *secret, uint32_t uid)
{
	uint64_t hash = (uid ^ secret->words[0]) * UINT64_C(0xbf58476d1ce4e5b9);

	hash ^= hash >> 31;
	return number_of(table, hash * UINT64_C(0x94d049bb133111eb));
}
