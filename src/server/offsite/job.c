/*
 * A child murderctl (job.h). A thread starts it, as that waits for the disk.
 */
#include "server/offsite/job.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "base/time_units.h"
#include "io/child.h"
#include "io/s3/s3.h"

#define PROGRAM "murderctl"
#define LOG_AGAIN_MS HOUR_MS

/* ---- starting ---- */

static void add_word(struct offsite_job *job, size_t *count, const char *word)
{
	MUST(*count < OFFSITE_WORDS_MAX);
	job->words[(*count)++] = mem_dup(word, strlen(word));
}

static void add_option(struct offsite_job *job, size_t *count,
		       const char *option, const char *value)
{
	if (!value)
		return;
	add_word(job, count, option);
	add_word(job, count, value);
}

static void spawned(struct task *task)
{
	struct offsite_job *job = container_of(task, struct offsite_job, task);

	job->is_starting = false;
	job->child = job->started;
	for (char **word = job->words; *word; word++) {
		mem_free(*word);
		*word = NULL;
	}
	if (job->child && job->is_killed)
		io_child_kill(job->child);
}

static void spawn(struct task *task)
{
	struct offsite_job *job = container_of(task, struct offsite_job, task);

	job->started = io_child_start(job->words, job->secrets, &job->why);
	task_post(io_loop_executor(job->node->main), task, spawned);
}

void offsite_job_start(struct offsite_job *job, const char *const *command)
{
	const struct settings *settings = job->node->settings;
	const struct settings_bucket *bucket = &settings->backup.bucket;
	size_t count = 0;

	MUST(!job->is_active);
	add_word(job, &count, PROGRAM);
	while (*command)
		add_word(job, &count, *command++);
	add_word(job, &count, bucket->url);
	add_option(job, &count, "--credentials", bucket->credentials_file);
	add_option(job, &count, "--key-file", bucket->key_file);
	add_option(job, &count, "--ca-file", bucket->ca_file);
	add_option(job, &count, "--socket", settings->admin_socket);
	add_word(job, &count, "--json");
	job->secrets = bucket->credentials_file ? NULL : s3_variables;
	buf_clear(&job->errors);
	buf_clear(&job->why);
	job->is_active = job->is_starting = true;
	job->is_killed = false;
	if (!job->thread)
		job->thread = io_pool_new("offsite", 1);
	task_post(io_pool_executor(job->thread), &job->task, spawn);
}

/* ---- output ---- */

/* Lines that differ only in times, counts or names of files are the same. */
static uint64_t fingerprint(struct slice line)
{
	struct buf letters = { 0 };
	uint64_t hash;

	for (size_t i = 0; i < line.len; i++)
		if (line.data[i] > 'f')
			buf_add_octet(&letters, line.data[i]);
	hash = xxh3(buf_slice(&letters));
	buf_fini(&letters);
	return hash;
}

/* An outage repeats its errors at each attempt. */
static bool is_news(struct offsite_job *job, struct slice line)
{
	uint64_t now_ms = clock_mono_ms(io_loop_clock(job->node->main));
	uint64_t hash = fingerprint(line);

	if (job->logged_count == 0 ||
	    now_ms - job->logged_since_ms >= LOG_AGAIN_MS) {
		job->logged_count = 0;
		job->logged_since_ms = now_ms;
	}
	for (unsigned i = 0; i < job->logged_count; i++)
		if (job->logged[i] == hash)
			return false;
	if (job->logged_count == OFFSITE_LOG_LINES_MAX)
		return false;
	job->logged[job->logged_count++] = hash;
	return true;
}

static void take_error(struct offsite_job *job, struct slice line)
{
	const struct slice prefix = SLICE_LIT(PROGRAM ": ");
	struct buf text = { 0 };

	if (slice_has_prefix(line, prefix))
		line = slice_from(line, prefix.len);
	printable_add(line, &text);
	log_write(is_news(job, line) ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG,
		  "%s: %s", job->name, buf_cstr(&text));
	if (!slice_has_prefix(line, SLICE_LIT("warning: ")) &&
	    job->errors.len < OFFSITE_PROBLEM_MAX) {
		buf_printf(&job->errors, "%s%s", job->errors.len ? "; " : "",
			   buf_cstr(&text));
		job->errors.len = printable_span(slice_first(
			buf_slice(&job->errors), OFFSITE_PROBLEM_MAX));
	}
	buf_fini(&text);
}

static void take_result(struct offsite_job *job, struct slice line)
{
	json_t *result = json_loadb((const char *)line.data, line.len, 0, NULL);

	if (json_is_object(result) && !job->is_killed)
		job->on_result(job, result);
	json_decref(result);
}

/* Leaves an unfinished line in `text`, unless it is the last or too long. */
static void take_lines(struct offsite_job *job, struct buf *text, bool is_last,
		       void (*take)(struct offsite_job *job, struct slice line))
{
	struct slice rest = buf_slice(text);

	while (rest.len > 0 && (is_last || rest.len > OFFSITE_LINE_MAX ||
				slice_find(rest, '\n') < rest.len)) {
		struct slice line = slice_cut(&rest, '\n');

		if (line.len > 0)
			take(job, slice_first(line, OFFSITE_LINE_MAX));
	}
	buf_drop(text, text->len - rest.len);
}

static enum offsite_outcome end(struct offsite_job *job, int status)
{
	job->is_active = false;
	io_child_free(&job->child);
	if (job->is_killed)
		return OFFSITE_KILLED;
	if (status < 0)
		buf_printf(&job->why, PROGRAM " was ended by signal %d",
			   -status);
	else if (status > 0 && job->errors.len == 0)
		buf_printf(&job->why, PROGRAM " has exited with status %d",
			   status);
	if (job->why.len > 0)
		take_error(job, buf_slice(&job->why));
	return status == 0 && job->why.len == 0 ? OFFSITE_SUCCEEDED
						: OFFSITE_FAILED;
}

enum offsite_outcome offsite_job_poll(struct offsite_job *job)
{
	int status = 0;
	bool runs;

	if (!job->is_active || job->is_starting)
		return OFFSITE_NO_END;
	runs = job->child && io_child_poll(job->child, &job->partial_out,
					   &job->partial_errors, &status);
	take_lines(job, &job->partial_errors, !runs, take_error);
	take_lines(job, &job->partial_out, !runs, take_result);
	return runs ? OFFSITE_NO_END : end(job, status);
}

/* ---- ending ---- */

void offsite_job_kill(struct offsite_job *job)
{
	job->is_killed = true;
	if (job->child)
		io_child_kill(job->child);
}

void offsite_job_fini(struct offsite_job *job)
{
	MUST(!job->is_starting);
	io_child_free(&job->child);
	if (job->thread)
		io_pool_free(&job->thread);
	buf_fini(&job->errors);
	buf_fini(&job->why);
	buf_fini(&job->partial_out);
	buf_fini(&job->partial_errors);
}
