/*
 * Writes the history of a busy site, for bench/history.
 *
 *   fill_history DIRECTORY USERS LINES DAYS
 *
 * User n is name<n>@d<n % DOMAINS>.example.org. The last line is from now.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/digest.h"
#include "base/panic.h"
#include "base/time_units.h"
#include "io/clock.h"
#include "io/disk.h"
#include "server/logbook/files.h"

#define DOMAINS 100
#define BATCH_BYTES (1u << 20)

struct site {
	struct clock clock;
	uint64_t now_ms;
	uint64_t users;
};

static uint64_t now_ms(struct clock *clock)
{
	return container_of(clock, struct site, clock)->now_ms;
}

/* Of ten lines, four are deliveries, four logins, and two deletions. */
static void add_text(const struct site *site, uint64_t n, struct buf *text)
{
	uint64_t chance = xxh3(slice_of(&n, sizeof(n)));
	uint64_t user = chance % site->users;
	unsigned kind = (unsigned)(chance >> 40) % 10;
	unsigned small = (unsigned)(chance >> 48);
	char name[64];

	(void)snprintf(name, sizeof(name),
		       "name%" PRIu64 "@d%" PRIu64 ".example.org", user,
		       user % DOMAINS);
	buf_printf(text,
		   "event=%s conn=1-1-%08" PRIx64 " proto=%s ip=10.%u.%u.7 "
		   "port=%u user=%s ",
		   kind < 4   ? "delivery"
		   : kind < 8 ? "login"
			      : "expunge",
		   n, kind < 4 ? "lmtp" : "imap", (unsigned)(user >> 8 & 255),
		   (unsigned)(user & 255), small, name);
	if (kind < 4)
		buf_printf(text,
			   "recipient=%s mailbox=INBOX uid=%u size=%u "
			   "message_id=<%016" PRIx64 "@mail.example.net> "
			   "sender=sender%u@example.net",
			   name, small, small * 3, chance, small);
	else if (kind < 8)
		buf_add_str(text, "mech=PLAIN tls=yes");
	else
		buf_printf(text, "owner=%s mailbox=INBOX count=1 uids=%u", name,
			   small);
}

static uint64_t number_of(const char *text)
{
	uint64_t number;

	MUST(slice_to_u64(slice_str(text), UINT32_MAX, &number) && number > 0);
	return number;
}

static void fill(struct site *site, const char *path, uint64_t lines,
		 uint64_t span_ms)
{
	struct logbook_files *files =
		logbook_files_new(io_disk(), &site->clock, path);
	uint64_t first_ms = clock_wall_ms(io_clock()) - span_ms;
	struct logbook_line line = { 0 };
	struct buf records = { 0 };
	struct buf text = { 0 };

	for (uint64_t n = 1; n <= lines; n++) {
		struct logbook_record record = {
			.time_ms = first_ms + span_ms * n / lines
		};
		struct slice rest;

		buf_clear(&text);
		add_text(site, n, &text);
		record.text = buf_slice(&text);
		MUST(logbook_line_read(&line, record.text, '+'));
		logbook_record_add(&record, &line, '+', &records);
		if (records.len < BATCH_BYTES && n < lines)
			continue;
		site->now_ms = record.time_ms;
		rest = buf_slice(&records);
		MUST(logbook_files_append(files, &rest) == ERR_NONE);
		buf_clear(&records);
	}
	MUST(logbook_files_sync(files) == ERR_NONE);
	logbook_files_free(&files);
	logbook_line_fini(&line);
	buf_fini(&records);
	buf_fini(&text);
}

int main(int argc, char **argv)
{
	struct site site = { .clock = { now_ms, now_ms } };

	if (argc != 5) {
		fputs("usage: fill_history DIRECTORY USERS LINES DAYS\n",
		      stderr);
		return 2;
	}
	site.users = number_of(argv[2]);
	fill(&site, argv[1], number_of(argv[3]), number_of(argv[4]) * DAY_MS);
	return 0;
}
