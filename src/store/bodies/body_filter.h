/*
 * A Bloom filter of bodies. It has every body that was added, and rarely one
 * that was not. Which ones those are depends on the seed. Any thread.
 */
#ifndef STORE_BODY_FILTER_H
#define STORE_BODY_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/digest.h"

#define BODY_FILTER_BYTES_MAX ((uint64_t)256 << 20)

struct body_filter;

/* The first 8 bytes of a hash. Prefixes sort like their hashes. */
uint64_t body_prefix(const struct sha256 *hash);

struct body_filter *body_filter_new(uint64_t expected, uint64_t seed);
void body_filter_free(struct body_filter **filterp);

void body_filter_add(struct body_filter *filter, uint64_t prefix);
bool body_filter_has(const struct body_filter *filter, uint64_t prefix);

#endif
