/*
 * The file is read once, at the start. A file that cannot be read or written
 * never stops a node.
 */
#include "io/crash/crashes.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/crash/blame.h"
#include "base/log_event.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/threads/mutex.h"
#include "io/crash/handler.h"
#include "io/crash/oom.h"
#include "io/crash/watchdog.h"
#include "io/sys.h"

struct culprit {
	uint64_t key;
	uint64_t met_s; /* under the lock; 0: not by this process */
};

/* tidy: allow globals: crashes belong to the process */
static struct {
	struct buf text;
	struct crash_record *records; /* the oldest first */
	size_t count;
	struct culprit *culprits;
	size_t culprit_count;
	uint64_t all_aside_until_s;

	pthread_mutex_t lock;
	struct in_hand last_met;
} crashes = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* The clock may have been set back since. */
static bool is_recent(uint64_t then_s)
{
	uint64_t now_s = (uint64_t)time(NULL);

	return (now_s > then_s ? now_s - then_s : then_s - now_s) <
	       CRASHES_RECENT_S;
}

void crashes_log_subject(struct log_event *event,
			 const struct work_subject *subject)
{
	if (subject->mailbox != 0)
		log_event_number(event, "mailbox_id", subject->mailbox);
	if (subject->uid != 0)
		log_event_number(event, "uid", subject->uid);
	if (subject->index == 0)
		return;
	log_event_number(event, "group", subject->group);
	log_event_number(event, "index", subject->index);
}

/* ---- the start ---- */

static bool read_and_trim(int fd, struct buf *out)
{
	struct stat st;
	off_t len;

	if (fstat(fd, &st) != 0)
		return false;
	len = st.st_size > CRASHES_FILE_MAX ? CRASHES_FILE_MAX / 2 : st.st_size;
	if (len > 0 && pread(fd, buf_reserve(out, (size_t)len), (size_t)len,
			     st.st_size - len) != len)
		return false;
	out->len = (size_t)len;
	return len == st.st_size ||
	       (pwrite(fd, out->data, out->len, 0) == len &&
		ftruncate(fd, len) == 0);
}

static void read_records(struct slice text)
{
	struct crash_record record;
	struct buf all = { 0 };

	while (crash_record_next(&text, &record))
		buf_add(&all, &record, sizeof(record));
	crashes.records = (void *)all.data;
	crashes.count = all.len / sizeof(record);
}

/* Another release may have fixed the bug. */
static uint64_t key_of(const struct crash_record *record)
{
	return slice_eq(record->release, SLICE_LIT(PACKAGE_VERSION))
		       ? record->subject.key
		       : 0;
}

static void find_culprits(void)
{
	struct buf found = { 0 };

	for (size_t i = 0; i < crashes.count; i++) {
		struct culprit culprit = { key_of(&crashes.records[i]), 0 };
		unsigned times = 0;

		for (size_t k = 0; culprit.key != 0 && k <= i; k++)
			times += key_of(&crashes.records[k]) == culprit.key;
		if (culprit.key == CRASHES_KEY_OF_ALL)
			crashes.all_aside_until_s =
				crashes.records[i].time_s + CRASHES_ALL_ASIDE_S;
		if (times == CRASHES_TO_SET_ASIDE)
			buf_add(&found, &culprit, sizeof(culprit));
	}
	crashes.culprits = (void *)found.data;
	crashes.culprit_count = found.len / sizeof(struct culprit);
}

static void log_record(const struct crash_record *record)
{
	struct slice lines = record->backtrace;
	struct log_event event;

	log_event_begin(&event, "crashed");
	log_event_number(&event, "time", record->time_s);
	log_event_text(&event, "release", record->release);
	log_event_text(&event, "signal", record->signal);
	if (record->thread.len > 0)
		log_event_text(&event, "thread", record->thread);
	if (record->task.len > 0)
		log_event_text(&event, "task", record->task);
	if (record->step.len > 0)
		log_event_text(&event, "step", record->step);
	crashes_log_subject(&event, &record->subject);
	log_event_write(&event, LOG_LEVEL_ERROR);
	while (lines.len > 0) {
		struct slice frame = slice_cut(&lines, '\n');

		LOG_ERROR("backtrace: %.*s", SLICE_FMT(frame));
	}
}

/* Unless the last process has recorded its own end. False: see errno. */
static bool add_oom_kill(int fd, struct buf *text)
{
	struct crash_record record;
	struct slice rest = buf_slice(text);
	char head[CRASH_HEAD_MAX];
	bool is_explained = false;
	size_t len;

	while (crash_record_next(&rest, &record))
		is_explained = !record.is_logged;
	if (is_explained)
		return true;
	record = (struct crash_record){
		.time_s = (uint64_t)time(NULL),
		.release = SLICE_LIT(PACKAGE_VERSION),
		.signal = SLICE_LIT("KILL"),
		.task = SLICE_LIT("probably out of memory"),
	};
	len = crash_record_write_head(&record, head);
	buf_add(text, head, len);
	return pwrite(fd, head, len, (off_t)(text->len - len)) == (ssize_t)len;
}

/* False: see errno. */
static bool load(int fd, bool was_killed)
{
	bool is_intact = read_and_trim(fd, &crashes.text) &&
			 (!was_killed || add_oom_kill(fd, &crashes.text));
	const struct crash_record *last;

	read_records(buf_slice(&crashes.text));
	find_culprits();
	last = crashes_last();
	if (!last || last->is_logged)
		return is_intact;
	log_record(last);
	return is_intact && pwrite(fd, CRASH_LOGGED, strlen(CRASH_LOGGED),
				   (off_t)crashes.text.len) > 0;
}

void crashes_watch(const char *data)
{
	bool was_killed = oom_take_mark(data);
	struct buf path = { 0 };
	int fd;

	buf_printf(&path, "%s/crashes", data);
	fd = open(buf_cstr(&path),
		  O_RDWR | O_CLOEXEC | (was_killed ? O_CREAT : 0), 0600);
	if (fd >= 0 ? !load(fd, was_killed)
		    : access(buf_cstr(&path), F_OK) == 0)
		LOG_WARN("%s: %s; crashes may go uncounted", buf_cstr(&path),
			 sys_text(errno));
	if (fd >= 0)
		(void)close(fd);
	blame_init((uint32_t)random_u64(random_secure()),
		   buf_slice(&crashes.text));
	crash_handler_install(buf_cstr(&path));
	watchdog_install();
	buf_fini(&path);
}

/* ---- questions ---- */

unsigned crashes_count_recent(void)
{
	unsigned count = 0;

	for (size_t i = 0; i < crashes.count; i++)
		count += is_recent(crashes.records[i].time_s);
	return count;
}

const struct crash_record *crashes_last(void)
{
	return crashes.count > 0 ? &crashes.records[crashes.count - 1] : NULL;
}

static void note_met(struct culprit *culprit, const struct in_hand *work)
{
	struct log_event event;
	bool is_known;

	mutex_lock(&crashes.lock);
	is_known = is_recent(culprit->met_s);
	culprit->met_s = (uint64_t)time(NULL);
	crashes.last_met = *work;
	mutex_unlock(&crashes.lock);
	if (is_known)
		return;
	log_event_begin(&event, "set_aside");
	log_event_str(&event, "task", work->task);
	crashes_log_subject(&event, &work->subject);
	log_event_write(&event, LOG_LEVEL_ERROR);
}

bool crashes_set_aside(const struct in_hand *work)
{
	if (crashes.culprit_count > 0 &&
	    work->subject.key == CRASHES_KEY_OF_ALL &&
	    (uint64_t)time(NULL) > crashes.all_aside_until_s)
		return false;
	for (size_t i = 0; i < crashes.culprit_count; i++) {
		if (crashes.culprits[i].key == work->subject.key) {
			note_met(&crashes.culprits[i], work);
			return true;
		}
	}
	return false;
}

unsigned crashes_count_set_aside(struct in_hand *last_r)
{
	unsigned count = 0;

	mutex_lock(&crashes.lock);
	for (size_t i = 0; i < crashes.culprit_count; i++)
		count += is_recent(crashes.culprits[i].met_s);
	*last_r = crashes.last_met;
	mutex_unlock(&crashes.lock);
	return count;
}
