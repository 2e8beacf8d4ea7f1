/*
 * Log lines of `key=value` fields: quoting and escaping of values.
 */
#include "base/log_event.h"

#include <inttypes.h>
#include <stdio.h>
#include <unictype.h>
#include <unistr.h>

#include "base/text/ascii.h"
#include "base/threads/mutex.h"

#define CUT_MARK "..."
#define ESCAPE_LEN 4 /* "\xNN" */

/* tidy: allow globals: the process has one log */
static struct {
	pthread_mutex_t lock;
	log_event_taker *_Atomic take;
	void *arg;
} tap = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void add(struct log_event *event, struct slice text)
{
	memcpy(event->text + event->len, text.data, text.len);
	event->len += text.len;
	event->text[event->len] = '\0';
}

static bool needs_quotes(struct slice value)
{
	return !ascii_is_word(value, "\"\\=");
}

static bool needs_escape(ucs4_t c, bool after_space)
{
	if (c == '"' || c == '\\' || (c == '=' && after_space))
		return true;
	return c != ' ' &&
	       uc_is_general_category_withtable(c, UC_CATEGORY_MASK_Cc |
							   UC_CATEGORY_MASK_Cf |
							   UC_CATEGORY_MASK_Z);
}

static void add_escaped(struct log_event *event, struct slice bytes)
{
	for (size_t i = 0; i < bytes.len; i++) {
		char escape[ESCAPE_LEN + 1];

		(void)snprintf(escape, sizeof(escape), "\\x%02x",
			       bytes.data[i]);
		add(event, slice_of(escape, ESCAPE_LEN));
	}
}

/* Adds whole characters up to position `end` of the line, then the mark. */
static void add_value(struct log_event *event, struct slice value, size_t end)
{
	bool after_space = false;

	while (value.len) {
		ucs4_t c;
		int len = u8_mbtoucr(&c, value.data, value.len);
		bool escape = len < 0 || needs_escape(c, after_space);
		struct slice bytes =
			slice_first(value, len < 0 ? 1 : (size_t)len);

		if (event->len + bytes.len * (escape ? ESCAPE_LEN : 1) > end) {
			add(event, SLICE_LIT(CUT_MARK));
			return;
		}
		if (escape)
			add_escaped(event, bytes);
		else
			add(event, bytes);
		after_space = after_space || bytes.data[0] == ' ';
		value = slice_from(value, bytes.len);
	}
}

void log_event_text(struct log_event *event, const char *key,
		    struct slice value)
{
	const size_t last = LOG_EVENT_MAX - (sizeof(CUT_MARK "\"") - 1);
	bool quoted = needs_quotes(value);
	size_t end;

	if (event->len + strlen(key) + (sizeof(" =\"") - 1) > last)
		return;
	if (event->len)
		add(event, SLICE_LIT(" "));
	add(event, slice_str(key));
	add(event, quoted ? SLICE_LIT("=\"") : SLICE_LIT("="));
	end = event->len + LOG_EVENT_VALUE_MAX;
	if (end > last)
		end = last;
	if (!quoted && event->len + value.len <= end)
		add(event, value);
	else
		add_value(event, value, end);
	if (quoted)
		add(event, SLICE_LIT("\""));
}

void log_event_str(struct log_event *event, const char *key, const char *value)
{
	log_event_text(event, key, slice_str(value));
}

void log_event_number(struct log_event *event, const char *key, uint64_t value)
{
	char digits[sizeof("18446744073709551615")];

	(void)snprintf(digits, sizeof(digits), "%" PRIu64, value);
	log_event_str(event, key, digits);
}

void log_event_begin(struct log_event *event, const char *name)
{
	event->len = 0;
	log_event_str(event, "event", name);
}

void log_event_write(const struct log_event *event, enum log_level level)
{
	log_event_tap(event);
	log_write(level, "%s", event->text);
}

void log_event_tap(const struct log_event *event)
{
	mutex_lock(&tap.lock);
	if (tap.take)
		tap.take(tap.arg, slice_of(event->text, event->len));
	mutex_unlock(&tap.lock);
}

void log_event_set_tap(log_event_taker *take, void *arg)
{
	mutex_lock(&tap.lock);
	tap.take = take;
	tap.arg = arg;
	mutex_unlock(&tap.lock);
}

bool log_event_has_tap(void)
{
	return tap.take != NULL;
}
