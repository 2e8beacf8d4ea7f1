/*
 * Any octets as a dump of Cyrus's: the same mailboxes in any split, and what is
 * written of them is read as it was.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/text/unicode.h"
#include "mupdate/dump.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct read {
	struct buf events; /* all that was said */
	struct buf names;  /* of those that can be written */
	struct buf again;  /* these, written anew */
	struct mupdate_dump_writer writer;
};

/* What JSON cannot carry changes on the way. */
static void write_again(struct read *read, const struct mupdate_record *record)
{
	if (record->state == MUPDATE_GONE || !ascii_only(record->name) ||
	    slice_find(record->name, '\0') < record->name.len)
		return;
	buf_printf(&read->names, "%d %.*s\n", (int)record->state,
		   SLICE_FMT(record->name));
	mupdate_dump_write(&read->writer, record, 1, &read->again);
}

static void take_event(struct read *read, const struct mupdate_dump *dump,
		       enum mupdate_dump_read event)
{
	const struct mupdate_record *record = &dump->record;

	buf_printf(&read->events, "%d %d ", (int)event, (int)dump->line);
	if (event == MUPDATE_DUMP_BAD) {
		buf_add_str(&read->events, dump->error);
		return;
	}
	MUST(record->name.len > 0);
	buf_printf(&read->events, "%.*s %.*s %.*s\n", SLICE_FMT(record->name),
		   SLICE_FMT(record->location), SLICE_FMT(record->acl));
	write_again(read, record);
}

static void read_pieces(struct read *read, struct slice in, size_t len)
{
	struct mupdate_dump dump = { 0 };
	enum mupdate_dump_read event;

	*read = (struct read){ 0 };
	mupdate_dump_write_begin(&read->writer, MUPDATE_DUMP_JSON,
				 &read->again);
	while (in.len) {
		struct slice piece = slice_first(in, len);

		in = slice_from(in, len);
		while ((event = mupdate_dump_feed(&dump, &piece)) !=
		       MUPDATE_DUMP_MORE)
			take_event(read, &dump, event);
	}
	while ((event = mupdate_dump_end(&dump)) != MUPDATE_DUMP_MORE)
		take_event(read, &dump, event);
	mupdate_dump_write_end(&read->writer, &read->again);
	mupdate_dump_fini(&dump);
}

static void read_fini(struct read *read)
{
	buf_fini(&read->events);
	buf_fini(&read->names);
	buf_fini(&read->again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct read whole;
	struct read other;

	read_pieces(&whole, slice_of(data, size), size);
	read_pieces(&other, slice_of(data, size), 1);
	MUST(slice_eq(buf_slice(&whole.events), buf_slice(&other.events)));
	read_fini(&other);
	read_pieces(&other, buf_slice(&whole.again), whole.again.len);
	MUST(slice_eq(buf_slice(&whole.names), buf_slice(&other.names)));
	read_fini(&other);
	read_fini(&whole);
	return 0;
}
