/*
 * Lists the messages, looks up their bodies, and sorts them by location. Bodies
 * that the store lacks come first.
 */
#include "node/bodies/scrub_order.h"

#include "base/mem.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/sorter.h"

/* The first two fields are big-endian. */
struct scrub_record {
	uint64_t segment;
	uint64_t offset;
	struct sha256 hash;
	uint64_t mailbox;
	uint32_t group;
	uint32_t uid;
};

struct scrub_order {
	const struct repair_config *config;
	struct sorter *sorter;
	struct repair_place place;
	bool listed_all;
	uint64_t segment; /* all before it have been returned */
};

struct scrub_order *scrub_order_new(const struct repair_config *config,
				    uint64_t segment)
{
	struct scrub_order *order = mem_zalloc(1, sizeof(*order));

	order->config = config;
	order->segment = segment;
	order->sorter =
		sorter_new(config->directory, sizeof(struct scrub_record));
	return order;
}

void scrub_order_free(struct scrub_order **orderp)
{
	if (*orderp)
		sorter_free(&(*orderp)->sorter);
	mem_free(*orderp);
	*orderp = NULL;
}

static void list_some(struct scrub_order *order, struct repair_name *names)
{
	const struct repair_config *config = order->config;
	unsigned count = 0;

	order->listed_all = !config->names(config->arg, false, &order->place,
					   names, REPAIR_SLICE, &count);
	for (unsigned i = 0; i < count; i++) {
		struct scrub_record record = {
			.hash = names[i].hash,
			.mailbox = names[i].place.mailbox,
			.group = names[i].group,
			.uid = names[i].place.uid,
		};
		struct body_location at;

		if (!body_find_location(config->bodies, &record.hash, &at))
			at = (struct body_location){ .segment =
							     order->segment };
		record.segment = sorter_big_endian(at.segment);
		record.offset = sorter_big_endian(at.offset);
		if (at.segment >= order->segment)
			sorter_add(order->sorter, &record);
	}
}

enum err scrub_order_next(struct scrub_order *order, struct repair_name *names,
			  unsigned *count_r, uint64_t *segment_r)
{
	*count_r = 0;
	*segment_r = order->segment;
	if (!order->listed_all) {
		list_some(order, names);
		return ERR_NONE;
	}
	while (*count_r < REPAIR_SLICE) {
		struct scrub_record record;
		enum err err = sorter_next(order->sorter, &record);

		if (err)
			return err;
		order->segment = sorter_big_endian(record.segment);
		names[(*count_r)++] = (struct repair_name){
			.group = record.group,
			.hash = record.hash,
			.place.group = record.group,
			.place.mailbox = record.mailbox,
			.place.uid = record.uid,
		};
	}
	return ERR_NONE;
}
