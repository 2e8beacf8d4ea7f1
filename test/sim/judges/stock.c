#include "stock.h"

#include <inttypes.h>
#include <string.h>

#include "../fail.h"
#include "base/panic.h"

#define LMTP_FIELDS_MAX 400 /* bytes */

unsigned stock_add(struct stock *stock, unsigned client, bool by_lmtp)
{
	struct buf text = { 0 };

	MUST(stock->count < LISTING_MAX - 1);
	listing_message(stock->count, &text);
	stock->items[stock->count] = (struct stock_item){
		.client = client,
		.size_min = (uint32_t)text.len,
		.size_max =
			(uint32_t)text.len + (by_lmtp ? LMTP_FIELDS_MAX : 0),
	};
	buf_fini(&text);
	return stock->count++;
}

/* ---- usage ---- */

/* With the copies that may be there if `most`, else with the certain ones. */
static struct stock_usage usage_of(const struct stock *stock, unsigned user,
				   bool most)
{
	struct stock_usage usage = { 0 };

	for (unsigned i = 0; i < stock->count; i++) {
		const struct stock_item *item = &stock->items[i];

		for (unsigned box = 2 * user; box < 2 * user + 2; box++) {
			bool is = item->is[box].is_there;
			bool next = item->next[box].is_there;

			if (most ? !is && !next : !is || !next)
				continue;
			usage.messages++;
			usage.bytes += most ? item->size_max : item->size_min;
		}
	}
	return usage;
}

static bool is_above_limit(const struct stock *stock, struct stock_usage usage)
{
	return stock->limits.bytes > 0 &&
	       (usage.bytes > stock->limits.bytes ||
		usage.messages > stock->limits.messages);
}

/* The most that a user can have rises only when an operation begins. */
static void raise_peaks(struct stock *stock, unsigned user)
{
	struct stock_usage most = usage_of(stock, user, true);

	for (unsigned client = 0; client < STOCK_CLIENTS; client++) {
		struct stock_usage *peak = &stock->peaks[client][user];

		if (most.bytes > peak->bytes)
			peak->bytes = most.bytes;
		if (most.messages > peak->messages)
			peak->messages = most.messages;
	}
}

void stock_over_quota(const struct stock *stock, unsigned client, unsigned user)
{
	struct stock_usage peak = stock->peaks[client][user];

	if (!is_above_limit(stock, peak))
		fail("%s: user %u is refused as full, and would have at most "
		     "%" PRIu64 " messages of %" PRIu64 " bytes",
		     stock->name, user, peak.messages, peak.bytes);
}

static void check_limits(const struct stock *stock)
{
	for (unsigned user = 0; user < STOCK_USERS; user++) {
		struct stock_usage least = usage_of(stock, user, false);

		if (is_above_limit(stock, least))
			fail("%s: user %u is above the quota, with %" PRIu64
			     " messages of %" PRIu64 " bytes",
			     stock->name, user, least.messages, least.bytes);
	}
}

/* ---- operations ---- */

static bool is_changed(const struct stock_item *item)
{
	for (unsigned box = 0; box < STOCK_BOXES; box++)
		if (item->is[box].is_there != item->next[box].is_there ||
		    item->is[box].flags != item->next[box].flags)
			return true;
	return false;
}

void stock_begin(struct stock *stock, unsigned client)
{
	stock->operations++;
	for (unsigned i = 0; i < stock->count; i++) {
		struct stock_item *item = &stock->items[i];

		if (item->client == client && !item->operation &&
		    is_changed(item))
			item->operation = stock->operations;
	}
	memset(stock->peaks[client], 0, sizeof(stock->peaks[client]));
	for (unsigned user = 0; user < STOCK_USERS; user++)
		raise_peaks(stock, user);
}

void stock_end(struct stock *stock, unsigned client, enum outcome outcome)
{
	for (unsigned i = 0; i < stock->count; i++) {
		struct stock_item *item = &stock->items[i];

		if (item->client != client || !item->operation ||
		    item->is_unsure)
			continue;
		item->since_us = sim_now_us();
		item->is_unsure = outcome == OUTCOME_UNKNOWN;
		if (outcome == OUTCOME_DONE)
			memcpy(item->is, item->next, sizeof(item->is));
		if (outcome == OUTCOME_NOT_DONE)
			memcpy(item->next, item->is, sizeof(item->is));
		if (!item->is_unsure)
			item->operation = 0;
	}
	check_limits(stock);
}

/* ---- readings ---- */

static bool fits(const struct stock_copy *copy, const struct listed *found)
{
	if (!found)
		return !copy->is_there;
	return copy->is_there && copy->flags == found->flags &&
	       (copy->uid == 0 || copy->uid == found->uid);
}

static _Noreturn void blame(const struct stock *stock, unsigned number,
			    unsigned box, const struct listed *found)
{
	const struct stock_copy *copy = &stock->items[number].is[box];

	if (!found)
		fail("%s: message %u is missing in box %u", stock->name, number,
		     box);
	if (!copy->is_there && !stock->items[number].next[box].is_there)
		fail("%s: message %u must not be in box %u, and has UID %u",
		     stock->name, number, box, found->uid);
	fail("%s: message %u has flags %" PRIx64 " and UID %u in box %u, not "
	     "%" PRIx64 " and %u",
	     stock->name, number, found->flags, found->uid, box, copy->flags,
	     copy->uid);
}

void stock_read(struct stock *stock, unsigned box,
		const struct listing *listing, uint64_t began_us)
{
	for (unsigned i = 0; i < listing->count; i++)
		if (listing->messages[i].number >= stock->count)
			fail("%s: message %u was never sent", stock->name,
			     listing->messages[i].number);
	for (unsigned i = 0; i < stock->count; i++) {
		struct stock_item *item = &stock->items[i];
		const struct listed *found = listing_find(listing, i);

		if (item->since_us > began_us ||
		    (item->operation && !item->is_unsure))
			continue;
		if (!fits(&item->is[box], found) &&
		    !fits(&item->next[box], found))
			blame(stock, i, box, found);
		if (found && !item->operation)
			item->is[box].uid = item->next[box].uid = found->uid;
	}
}

/* Are all messages of the operation as before it, or all as after it? */
static bool is_all(const struct stock *stock, unsigned operation, bool after,
		   const struct listing listings[STOCK_BOXES])
{
	for (unsigned i = 0; i < stock->count; i++) {
		const struct stock_item *item = &stock->items[i];

		if (item->operation != operation)
			continue;
		for (unsigned box = 0; box < STOCK_BOXES; box++)
			if (!fits(after ? &item->next[box] : &item->is[box],
				  listing_find(&listings[box], i)))
				return false;
	}
	return true;
}

void stock_settle(const struct stock *stock,
		  const struct listing listings[STOCK_BOXES], struct buf *wrong)
{
	for (unsigned i = 0; i < stock->count; i++) {
		unsigned operation = stock->items[i].operation;

		if (operation && !is_all(stock, operation, false, listings) &&
		    !is_all(stock, operation, true, listings))
			buf_printf(
				wrong,
				"an operation with message %u is half done; ",
				i);
	}
}
