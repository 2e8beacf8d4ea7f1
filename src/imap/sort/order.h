/*
 * What SORT and THREAD (RFC 5256, 5957) ask for, and their result.
 */
#ifndef IMAP_SORT_ORDER_H
#define IMAP_SORT_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/pack.h"
#include "base/uidset.h"

/* The numbers of both enums are sent to other nodes. */
enum sort_key {
	SORT_SUBJECT = 0,
	SORT_FROM = 1,
	SORT_TO = 2,
	SORT_CC = 3,
	SORT_DISPLAYFROM = 4,
	SORT_DISPLAYTO = 5,
	SORT_DATE = 6,
	SORT_ARRIVAL = 7,
	SORT_SIZE = 8,
};

#define SORT_TEXT_KEYS 6 /* the first ones are strings */
#define SORT_KEYS 9

enum sort_method {
	SORT_UNSORTED = 0, /* SEARCH */
	SORT_BY_KEYS = 1,
	SORT_ORDEREDSUBJECT = 2,
	SORT_REFERENCES = 3,
	SORT_REFS = 4, /* from FEATURE_THREAD_REFS */
};

struct sort_criterion {
	enum sort_key key;
	bool reverse;
};

struct sort_order {
	enum sort_method method;
	unsigned count; /* of SORT_BY_KEYS; no key occurs twice */
	struct sort_criterion criteria[SORT_KEYS];
};

/* The parentheses around one message of a THREAD response. */
struct sort_nesting {
	uint32_t opens : 2; /* before it */
	uint32_t closes : 30;
};

/* Messages in the order of the response. */
struct sort_result {
	uint32_t *uids;
	struct sort_nesting *nesting; /* of threads; else NULL */
	size_t count;
};

static inline bool sort_order_is_thread(const struct sort_order *order)
{
	return order->method >= SORT_ORDEREDSUBJECT;
}

/* Appends a criterion. A repeated key changes no order and is left out. */
void sort_order_add(struct sort_order *order, enum sort_key key, bool reverse);

/* For channels. A result has only UIDs of `asked`, and balanced parentheses. */
struct codec;
void sort_order_fields(struct codec *codec, struct sort_order *order);
void sort_result_fields(struct codec *codec, const struct sort_order *order,
			const struct uidset *asked, struct sort_result *result);

/* Adds `count` UIDs, which may be in any order, to the empty `set`. */
void sort_uids_to_set(const uint32_t *uids, size_t count, struct uidset *set);

#endif
