/*
 * The checks of another program (checks.h). The troubles go by the time of the
 * last good reading, so a read that hangs is a trouble too.
 */
#include "server/health/checks.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/fault.h"
#include "io/clock.h"
#include "io/sys.h"
#include "io/text_file.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"

#define READ_MS 1000
#define GRACE_MS 10000    /* for a missing file, after the setting is new */
#define STALE_MS 60000    /* the file's age */
#define REPEAT_MS 3000    /* between reports of an unchanged file */
#define BELIEVED_MS 10000 /* another node's report */

struct reading {
	struct buf file;  /* it parses; empty after a fault */
	struct buf fault; /* follows the path */
	bool is_missing;
};

struct checks {
	struct job job;
	struct io_pool *thread; /* NULL until it is needed */
	struct buf path;        /* empty: monitor.checks is not set */
	struct reading next;    /* the thread's, during a run */
	struct reading last;
	bool is_in_grace;
	uint64_t set_ms; /* these are monotonic */
	uint64_t read_ms;
	uint64_t sent_ms;
	struct peer_checks {
		uint32_t node;
		uint64_t at_ms;
		struct buf file;
	} others[PEERS_MAX];
};

/* ---- on the thread ---- */

static void read_text(const char *path, struct reading *reading)
{
	struct text_fault fault =
		text_file_read_bytes(path, CHECK_FILE_MAX, &reading->file);
	struct check_list list;
	const char *why;

	check_file_clean(&reading->file);
	why = check_list_parse(buf_slice(&reading->file), &list);
	if (fault.errnum == EFBIG)
		buf_printf(&reading->fault, "is larger than %d bytes",
			   CHECK_FILE_MAX);
	else if (fault.errnum)
		buf_printf(&reading->fault, "cannot be read: %s", fault.why);
	else if (why)
		buf_printf(&reading->fault, "is malformed: line %u %s",
			   list.line, why);
	else if (list.count == 0)
		buf_add_str(&reading->fault, "is empty");
	if (reading->fault.len > 0)
		buf_clear(&reading->file);
}

static enum err read_file(struct flow *flow)
{
	struct checks *checks = flow->owner;
	struct reading *reading = &checks->next;
	const char *path = (const char *)checks->path.data;
	struct stat status;

	if (stat(path, &status) != 0) {
		reading->is_missing = errno == ENOENT;
		buf_printf(&reading->fault, "cannot be read: %s",
			   sys_text(errno));
	} else if (!S_ISREG(status.st_mode)) {
		buf_add_str(&reading->fault, "is not a regular file");
	} else if (clock_apart_ms(clock_wall_ms(io_clock()),
				  (uint64_t)status.st_mtime * 1000) >
		   STALE_MS) {
		buf_printf(&reading->fault, "was not written in the last %d s",
			   STALE_MS / 1000);
	} else {
		read_text(path, reading);
	}
	return ERR_NONE;
}

/* ---- the job ---- */

enum {
	READ,
	REPORT
};

static struct flow_next start_reading(struct flow *flow)
{
	struct checks *checks = flow->owner;
	const char *path = flow->node->settings->monitor_checks;

	if (strcmp(buf_cstr(&checks->path), path ? path : "") != 0) {
		buf_set(&checks->path, slice_str(path ? path : ""));
		(void)buf_cstr(&checks->path);
		checks->set_ms = checks->read_ms = checks->job.began_ms;
		checks->is_in_grace = true;
	}
	if (!path)
		return flow_go(flow, REPORT);
	if (!checks->thread)
		checks->thread = io_pool_new("checks", 1);
	return flow_on(flow, io_pool_executor(checks->thread), read_file,
		       REPORT);
}

static void reading_fini(struct reading *reading)
{
	buf_fini(&reading->file);
	buf_fini(&reading->fault);
}

static struct flow_next report(struct flow *flow)
{
	struct checks *checks = flow->owner;
	struct slice file = buf_slice(&checks->next.file);
	uint64_t now_ms = job_now_ms(&checks->job);

	if (!slice_eq(file, buf_slice(&checks->last.file)) ||
	    (file.len > 0 && now_ms - checks->sent_ms >= REPEAT_MS)) {
		node_peers_tell_later(flow->node, 0, TOLD_CHECKS, file);
		checks->sent_ms = now_ms;
	}
	checks->is_in_grace &=
		checks->next.is_missing &&
		now_ms - checks->set_ms < TUNED(checks_grace_ms, GRACE_MS);
	checks->read_ms = now_ms;
	reading_fini(&checks->last);
	checks->last = checks->next;
	checks->next = (struct reading){ 0 };
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the file", start_reading, THEN(REPORT), WAITS_LONG },
	[REPORT] = { "report the results", report, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("monitor.checks", steps);

/* One more run forgets the results of a setting that was removed. */
static bool is_wanted(struct job *job)
{
	const struct checks *checks = job->state;

	return job->node->settings->monitor_checks || checks->path.len > 0;
}

static void fini(struct job *job)
{
	struct checks *checks = job->state;

	if (checks->thread)
		io_pool_free(&checks->thread);
	buf_fini(&checks->path);
	reading_fini(&checks->next);
	reading_fini(&checks->last);
	for (size_t i = 0; i < ARRAY_LEN(checks->others); i++)
		buf_fini(&checks->others[i].file);
}

const struct job_type checks_job = {
	.name = "checks",
	JOB_STATE(struct checks),
	.table = &table,
	.is_wanted = is_wanted,
	.first_ms = 1,
	.every_ms = READ_MS,
	.fini = fini,
};

/* ---- results ---- */

/* The node's entry, or else the oldest. */
static struct peer_checks *entry_for(struct checks *checks, uint32_t node)
{
	struct peer_checks *oldest = &checks->others[0];

	for (size_t i = 0; i < ARRAY_LEN(checks->others); i++) {
		if (checks->others[i].node == node)
			return &checks->others[i];
		if (checks->others[i].at_ms < oldest->at_ms)
			oldest = &checks->others[i];
	}
	return oldest;
}

void checks_take(struct node *node, uint32_t from, struct slice payload)
{
	struct checks *checks = job_state(node, &checks_job);
	struct peer_checks *entry;

	if (!checks || payload.len > CHECK_FILE_MAX)
		return;
	entry = entry_for(checks, from);
	entry->node = from;
	entry->at_ms = job_now_ms(&checks->job);
	buf_set(&entry->file, payload);
}

static bool is_stuck(const struct checks *checks)
{
	return checks->path.len > 0 &&
	       job_now_ms(&checks->job) - checks->read_ms > STALE_MS;
}

static struct slice file_of(struct checks *checks, uint32_t member)
{
	const struct peer_checks *entry = entry_for(checks, member);

	if (member == checks->job.node->identity.node)
		return is_stuck(checks) ? SLICE_NONE
					: buf_slice(&checks->last.file);
	if (entry->node != member ||
	    job_now_ms(&checks->job) - entry->at_ms > BELIEVED_MS)
		return SLICE_NONE;
	return buf_slice(&entry->file);
}

void checks_get(const struct node *node, uint32_t member,
		struct check_list *list_r)
{
	struct checks *checks = job_state(node, &checks_job);

	if (!checks || check_list_parse(file_of(checks, member), list_r))
		list_r->count = 0;
}

static void describe(const struct node *node, enum check_state state,
		     struct buf *out)
{
	struct check_list list;

	checks_get(node, node->identity.node, &list);
	for (size_t i = 0; i < list.count; i++) {
		const struct check_result *one = &list.items[i];

		if (one->state == state)
			buf_printf(out, "%scheck %.*s%s%.*s",
				   out->len > 0 ? "; " : "",
				   SLICE_FMT(one->name),
				   one->text.len > 0 ? ": " : "",
				   SLICE_FMT(one->text));
	}
}

void checks_describe_critical(const struct node *node, struct buf *out)
{
	describe(node, CHECK_CRITICAL, out);
}

void checks_describe_warnings(const struct node *node, struct buf *out)
{
	describe(node, CHECK_WARNING, out);
}

void checks_describe_unknown(const struct node *node, struct buf *out)
{
	const struct checks *checks = job_state(node, &checks_job);
	struct slice fault = buf_slice(&checks->last.fault);

	if (is_stuck(checks))
		fault = SLICE_LIT("cannot be read: its disk does not respond");
	else if (checks->is_in_grace)
		return;
	if (fault.len > 0)
		buf_printf(out,
			   "the checks of this machine are unknown: %.*s %.*s",
			   SLICE_FMT(buf_slice(&checks->path)),
			   SLICE_FMT(fault));
}
