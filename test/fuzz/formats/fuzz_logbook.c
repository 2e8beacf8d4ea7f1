/*
 * Any bytes as a value: the log writes what reads back. As a line: it makes a
 * record that an erasure can edit. As a file of the history: nothing crashes.
 */
#include "base/panic.h"
#include "server/logbook/eraser.h"
#include "server/logbook/segment.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_value(struct slice value)
{
	struct log_fields fields;
	struct log_event event;

	value = slice_first(value, LOG_EVENT_VALUE_MAX / 4);
	log_event_begin(&event, "x");
	log_event_text(&event, "value", value);
	log_event_str(&event, "last", "yes");
	MUST(log_fields_read(slice_of(event.text, event.len), &fields));
	MUST(fields.count == 3 && slice_eq(fields.at[1].value, value));
}

static void erase_from(struct slice records)
{
	const struct slice name = SLICE_LIT("jane");
	const struct logbook_erasure erasure = { 1, &name, 1, UINT64_MAX };
	struct logbook_eraser *eraser =
		logbook_eraser_new(&erasure, 1, SLICE_LIT("a.test"), '+');
	struct logbook_record record;
	struct buf edited = { 0 };

	while (logbook_record_next(&records, &record))
		logbook_eraser_edit(eraser, &record, &edited);
	for (records = buf_slice(&edited); records.len > 0;)
		MUST(logbook_record_next(&records, &record));
	logbook_eraser_free(&eraser);
	buf_fini(&edited);
}

static void check_line(struct slice text)
{
	const struct logbook_record record = { .text = text };
	struct logbook_line line = { 0 };
	struct buf records = { 0 };

	if (logbook_line_read(&line, text, '+'))
		logbook_record_add(&record, &line, '+', &records);
	erase_from(buf_slice(&records));
	logbook_line_fini(&line);
	buf_fini(&records);
}

static void check_file(struct slice file)
{
	struct segment_reader *reader = segment_reader_new();
	struct segment_bits bits = { 0 };
	struct buf records = { 0 };
	struct segment_head head;

	if (segment_head_read(file, &head))
		MUST(head.count <= SEGMENT_FRAMES_MAX);
	segment_page_mark(file, 1, &bits);
	if (segment_frame_read(reader, true, file, &records) ||
	    segment_frame_read(reader, false, file, &records))
		erase_from(buf_slice(&records));
	erase_from(file);
	segment_reader_free(&reader);
	buf_fini(&records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_value(slice_of(data, size));
	check_line(slice_of(data, size));
	check_file(slice_of(data, size));
	return 0;
}
