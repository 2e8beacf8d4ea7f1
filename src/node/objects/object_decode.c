/*
 * Checks the records of a range as their bytes come, and caches their bodies.
 */
#include "node/objects/object_range.h"

#include "base/mem.h"

static void end_record(struct object_range *range)
{
	object_cache_abort(range->cache, &range->body);
	if (range->is_reading)
		object_reader_fini(&range->reader);
	range->is_reading = false;
}

static enum err begin_body(struct object_range *range)
{
	const struct object_reader *reader = &range->reader;

	if (range->cached + reader->length > range->ahead_max &&
	    !sha256_eq(&reader->hash, &range->wanted))
		return ERR_CANCELLED;
	range->cached += reader->length;
	return object_cache_begin(range->cache, &reader->hash, reader->length,
				  &range->body)
		       ? ERR_UNAVAILABLE
		       : ERR_NONE;
}

static void commit_body(struct object_range *range)
{
	struct object_window *mark = NULL;

	if (range->done >= range->marked) {
		mark = range->next;
		range->next = NULL;
	}
	object_cache_commit(range->cache, &range->body, mark);
	range->node->objects->counters.bodies++;
}

/* ERR_END: the record needs more bytes. */
static enum err feed_record(struct object_range *range,
			    struct body_codec *codec, struct slice bytes)
{
	for (;;) {
		struct object_frame frame;
		enum object_read result = object_reader_feed(
			&range->reader, codec, &bytes, &frame);
		enum err err;

		if (result == OBJECT_READ_MORE)
			return ERR_END;
		if (result == OBJECT_READ_BAD)
			return ERR_CORRUPT;
		err = range->body ? ERR_NONE : begin_body(range);
		if (err)
			return err;
		if (object_cache_add(range->cache, range->body, frame.bytes))
			return ERR_UNAVAILABLE;
		if (result == OBJECT_READ_LAST) {
			commit_body(range);
			return ERR_NONE;
		}
	}
}

void object_range_decode(struct object_range *range, struct body_codec *codec,
			 struct slice bytes)
{
	uint64_t start = range->offset;

	range->offset += bytes.len;
	for (; range->done < range->count; range->done++) {
		struct range_record *record = &range->records[range->done];
		const struct mailgroup_place *place = &record->place;
		uint64_t skip = 0;

		if (place->offset >= range->offset)
			return;
		if (!range->is_reading) {
			skip = place->offset - start;
			object_reader_init(&range->reader, range->cipher,
					   &place->hash, place->length);
			range->is_reading = true;
		}
		record->err = feed_record(range, codec,
					  slice_from(bytes, (size_t)skip));
		if (record->err == ERR_END)
			return;
		end_record(range);
	}
}

void object_range_fini(struct object_range *range)
{
	end_record(range);
	mem_free(range->records);
	mem_free(range->next);
}
