/*
 * LIST and UIDL at another server (listing.h).
 */
#include "pop3/listing.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "pop3/maildrop.h"

#define LINE_MAX_BYTES 4096
#define LOOKAHEAD_MAX 64 /* hidden messages of one size in a row */

void pop3_listing_start(struct pop3_listing *listing)
{
	buf_add_str(&listing->out, "LIST\r\n");
}

void pop3_listing_fini(struct pop3_listing *listing)
{
	buf_fini(&listing->out);
	buf_fini(&listing->line);
	arena_fini(&listing->arena);
	mem_free(listing->messages);
}

/* ---- reading ---- */

static void fail(struct pop3_listing *listing, const char *error)
{
	listing->error = error;
	listing->done = true;
}

/* Until the match, `uid` keeps the order of the list. */
static void add_size(struct pop3_listing *listing, uint64_t number,
		     struct slice text)
{
	uint64_t size;

	if (number != listing->count + 1 ||
	    !slice_to_u64(text, UINT32_MAX, &size)) {
		fail(listing, "its reply to LIST is malformed");
		return;
	}
	ARRAY_RESERVE(listing->messages, listing->room, listing->count + 1);
	listing->messages[listing->count++] =
		(struct pop3_listed){ .size = (uint32_t)size,
				      .uid = (uint32_t)number };
}

static void take_entry(struct pop3_listing *listing, struct slice line)
{
	uint64_t number;

	if (!slice_to_u64(slice_cut(&line, ' '), POP3_MESSAGES_MAX, &number))
		fail(listing, "its list is malformed or too long");
	else if (!listing->has_sizes)
		add_size(listing, number, slice_cut(&line, ' '));
	else if (number == 0 || number > listing->count ||
		 listing->messages[number - 1].uidl.data)
		fail(listing, "its reply to UIDL is malformed");
	else
		listing->messages[number - 1].uidl = arena_slice(
			&listing->arena, slice_first(line, UIDL_MAX + 1));
}

static void take_line(struct pop3_listing *listing, struct slice line)
{
	if (!listing->in_reply) {
		listing->in_reply = true;
		if (!slice_has_prefix(line, SLICE_LIT("+OK")))
			fail(listing, "it refuses LIST or UIDL");
	} else if (!slice_eq(line, SLICE_LIT("."))) {
		take_entry(listing, line);
	} else {
		buf_add_str(&listing->out,
			    listing->has_sizes ? "QUIT\r\n" : "UIDL\r\n");
		listing->done = listing->has_sizes;
		listing->has_sizes = true;
		listing->in_reply = false;
	}
}

void pop3_listing_feed(struct pop3_listing *listing, struct slice in)
{
	while (in.len > 0 && !listing->done) {
		bool whole = slice_has(in, '\n');

		buf_add_slice(&listing->line, slice_cut(&in, '\n'));
		if (listing->line.len > LINE_MAX_BYTES) {
			fail(listing, "a line of its reply is too long");
		} else if (whole) {
			take_line(listing,
				  slice_trim(buf_slice(&listing->line)));
			buf_clear(&listing->line);
		}
	}
}

/* ---- matching ---- */

static int by_uid(const void *one, const void *other)
{
	const struct pop3_listed *a = one;
	const struct pop3_listed *b = other;

	return (a->uid > b->uid) - (a->uid < b->uid);
}

static int by_size(const void *one, const void *other)
{
	const struct pop3_listed *a = one;
	const struct pop3_listed *b = other;

	if (a->size != b->size)
		return a->size > b->size ? 1 : -1;
	return by_uid(one, other);
}

static size_t count_of_size(const struct pop3_listed *list, size_t count,
			    uint32_t size)
{
	size_t n = 0;

	while (n < count && list[n].size == size)
		n++;
	return n;
}

/* All of them have one size. */
static void match_group(const struct pop3_listed *listed, size_t listed_count,
			struct pop3_listed *known, size_t known_count)
{
	size_t next = 0;

	for (size_t i = 0; i < listed_count; i++)
		for (size_t at = next;
		     at < known_count && at - next < LOOKAHEAD_MAX; at++)
			if (listed_count == known_count ||
			    uidl_names_uid(listed[i].uidl, known[at].uid)) {
				known[at].uidl = listed[i].uidl;
				next = at + 1;
				break;
			}
}

size_t pop3_listing_match(struct pop3_listing *listing,
			  struct pop3_listed *known, size_t count,
			  struct uidl_writer *writer)
{
	struct pop3_listed *listed = listing->messages;
	size_t left = listing->count;
	size_t at = 0;

	if (count == 0 || listing->count == 0)
		return left;
	qsort(listed, listing->count, sizeof(*listed), by_size);
	qsort(known, count, sizeof(*known), by_size);
	for (size_t i = 0; i < listing->count;) {
		uint32_t size = listed[i].size;
		size_t group =
			count_of_size(listed + i, listing->count - i, size);

		while (at < count && known[at].size < size)
			at++;
		match_group(listed + i, group, known + at,
			    count_of_size(known + at, count - at, size));
		i += group;
	}
	qsort(known, count, sizeof(*known), by_uid);
	for (size_t i = 0; i < count; i++)
		if (uidl_writer_add(writer, known[i].uid, known[i].uidl))
			left--;
	return left;
}
