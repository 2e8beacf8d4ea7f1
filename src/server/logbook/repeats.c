/*
 * Counts equal lines about access (repeats.h).
 */
#include "server/logbook/repeats.h"

#include "base/digest.h"
#include "base/time_units.h"
#include "server/logbook/logbook.h"

#define WAYS 4           /* slots in which a key may be */
#define NETWORK_GROUPS 4 /* of an IPv6 /64 */

/* Of an IPv6 address, the text before its second half or its "::". */
static struct slice network_of(struct slice ip)
{
	unsigned groups = 0;

	for (size_t i = 1; i < ip.len; i++)
		if (ip.data[i] == ':' &&
		    (ip.data[i - 1] == ':' || ++groups == NETWORK_GROUPS))
			return slice_first(ip, i);
	return ip;
}

static uint8_t shape_of(const struct log_fields *fields)
{
	static const char *const keys[] = { "user",      "recipient", "to",
					    "sender",    "from",      "mailbox",
					    "message_id" };
	unsigned shape = 0;

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		shape = shape << 1 | (log_fields_get(fields, keys[i]).len > 0);
	return (uint8_t)shape;
}

static unsigned count_of(const struct logbook_repeat *slot, uint16_t hour)
{
	return slot->hour == hour ? slot->count : 0;
}

enum logbook_verdict logbook_repeats_count(struct logbook_repeats *repeats,
					   const struct log_fields *fields,
					   struct slice name, uint64_t time_ms)
{
	const uint8_t shape = shape_of(fields);
	const struct slice pieces[] = { fields->at[0].value,
					slice_of(&shape, 1),
					name,
					SLICE_LIT(" "),
					log_fields_get(fields, "by"),
					SLICE_LIT(" "),
					log_fields_get(fields, "for"),
					SLICE_LIT(" "),
					network_of(
						log_fields_get(fields, "ip")) };
	uint64_t hash = xxh3_pieces(pieces, ARRAY_LEN(pieces));
	struct logbook_repeat fresh = { (uint32_t)(hash >> 32),
					(uint16_t)(time_ms / HOUR_MS), 0 };
	struct logbook_repeat *ways =
		&repeats->slots[hash % (LOGBOOK_REPEAT_SLOTS / WAYS) * WAYS];
	struct logbook_repeat *slot = ways;

	/* The lowest count makes room, so a flood is not forgotten. */
	for (size_t i = 1; i < WAYS && slot->key != fresh.key; i++)
		if (ways[i].key == fresh.key ||
		    count_of(&ways[i], fresh.hour) < count_of(slot, fresh.hour))
			slot = &ways[i];
	if (slot->key != fresh.key || slot->hour != fresh.hour)
		*slot = fresh;
	if (slot->count == LOGBOOK_REPEATS_MAX)
		return REPEAT_IS_DROPPED;
	return ++slot->count == LOGBOOK_REPEATS_MAX ? REPEAT_IS_LAST
						    : REPEAT_IS_KEPT;
}
