/*
 * Splits JSON text into its values without building them, which takes no memory
 * and a fraction of the time. It checks only the structure of the level that it
 * splits; field_parse checks a value. Pure.
 */
#ifndef BACKUP_JSON_SPLIT_H
#define BACKUP_JSON_SPLIT_H

#include "base/buf.h"

struct split {
	struct slice key;   /* in an object: the text, with its quotes */
	struct slice value; /* the text */
	bool complete;      /* the closing bracket was reached */

	/* private */
	struct slice rest;
	uint8_t close;
	bool begun;
};

/* `text` is an array or an object. It is borrowed. */
struct split split_of(struct slice text);

/* False at the end, and at malformed text: `complete` tells which. */
bool split_next(struct split *split);

/* `key` must need no escapes. */
bool split_key_is(const struct split *split, const char *key);

/* The value of `key`; empty if the object has none. */
struct slice split_find(struct slice object, const char *key);

/* As field_number: 0 for a value of another type. */
uint64_t split_number(struct slice value);

/* Decodes a string into `scratch`; "" for a value of another type. */
const char *split_string(struct slice value, struct buf *scratch);

#endif
