/*
 * A record is a head, whose fields each end in a tab, and the lines up to the
 * next head. A head begins with a line feed, as the line before may be torn.
 */
#include "base/crash/record.h"

#include <inttypes.h>
#include <stdio.h>

#define HEAD "\ncrash\t"
#define TEXT_MAX 64 /* bytes of a field */
#define FIELD(text) SLICE_FMT(slice_first(text, TEXT_MAX))

size_t crash_record_write_head(const struct crash_record *record,
			       char out[CRASH_HEAD_MAX])
{
	const struct work_subject *subject = &record->subject;
	int len = snprintf(
		out, CRASH_HEAD_MAX,
		HEAD "%" PRIu64 "\t%.*s\t%.*s\t%.*s\t%.*s\t%.*s\t%" PRIu64
		     "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t\n",
		record->time_s, FIELD(record->release), FIELD(record->signal),
		FIELD(record->thread), FIELD(record->task), FIELD(record->step),
		subject->key, subject->mailbox, subject->uid, subject->group,
		subject->index);

	return len > 0 && len < CRASH_HEAD_MAX ? (size_t)len : 0;
}

/* The length of `text` if it lacks the mark. */
static size_t offset_of(struct slice text, const char *mark)
{
	const uint8_t *found =
		text.len > 0 ? memmem(text.data, text.len, mark, strlen(mark))
			     : NULL;

	return found ? (size_t)(found - text.data) : text.len;
}

static bool take_number(struct slice *line, uint64_t *number_r)
{
	return slice_find(*line, '\t') < line->len &&
	       slice_to_u64(slice_cut(line, '\t'), UINT64_MAX, number_r);
}

/* A later release may add fields. */
static bool read_head(struct slice line, struct crash_record *record)
{
	struct work_subject *subject = &record->subject;

	if (!take_number(&line, &record->time_s))
		return false;
	record->release = slice_cut(&line, '\t');
	record->signal = slice_cut(&line, '\t');
	record->thread = slice_cut(&line, '\t');
	record->task = slice_cut(&line, '\t');
	record->step = slice_cut(&line, '\t');
	return take_number(&line, &subject->key) &&
	       take_number(&line, &subject->mailbox) &&
	       take_number(&line, &subject->uid) &&
	       take_number(&line, &subject->group) &&
	       take_number(&line, &subject->index);
}

bool crash_record_next(struct slice *text, struct crash_record *record_r)
{
	for (size_t at; (at = offset_of(*text, HEAD)) < text->len;) {
		struct slice rest = slice_from(*text, at + strlen(HEAD));
		struct slice own = slice_first(rest, offset_of(rest, HEAD));
		size_t logged_at = offset_of(own, CRASH_LOGGED);

		*text = slice_from(rest, own.len);
		*record_r = (struct crash_record){
			.backtrace = slice_first(own, logged_at),
			.is_logged = logged_at < own.len,
		};
		if (read_head(slice_cut(&record_r->backtrace, '\n'), record_r))
			return true;
	}
	return false;
}
