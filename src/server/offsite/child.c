/*
 * A child murderctl (child.h). A thread starts it, as that waits for the disk.
 */
#include "server/offsite/child.h"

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

static void add_word(struct offsite_child *child, size_t *count,
		     const char *word)
{
	MUST(*count < OFFSITE_WORDS_MAX);
	child->words[(*count)++] = mem_dup(word, strlen(word));
}

static void add_option(struct offsite_child *child, size_t *count,
		       const char *option, const char *value)
{
	if (!value)
		return;
	add_word(child, count, option);
	add_word(child, count, value);
}

static void spawned(struct task *task)
{
	struct offsite_child *child =
		container_of(task, struct offsite_child, task);

	child->is_starting = false;
	child->process = child->started;
	for (char **word = child->words; *word; word++) {
		mem_free(*word);
		*word = NULL;
	}
	if (child->process && child->is_killed)
		io_child_kill(child->process);
}

static void spawn(struct task *task)
{
	struct offsite_child *child =
		container_of(task, struct offsite_child, task);

	child->started =
		io_child_start(child->words, child->secrets, &child->why);
	task_post(io_loop_executor(child->node->main), task, spawned);
}

void offsite_child_start(struct offsite_child *child,
			 const char *const *command)
{
	const struct settings *settings = child->node->settings;
	const struct settings_bucket *bucket = &settings->backup.bucket;
	size_t count = 0;

	MUST(!child->is_active);
	add_word(child, &count, PROGRAM);
	while (*command)
		add_word(child, &count, *command++);
	add_word(child, &count, bucket->url);
	add_option(child, &count, "--credentials", bucket->credentials_file);
	add_option(child, &count, "--key-file", bucket->key_file);
	add_option(child, &count, "--ca-file", bucket->ca_file);
	add_option(child, &count, "--socket", settings->admin_socket);
	add_word(child, &count, "--json");
	child->secrets = bucket->credentials_file ? NULL : s3_variables;
	buf_clear(&child->errors);
	buf_clear(&child->why);
	child->is_active = child->is_starting = true;
	child->is_killed = false;
	if (!child->thread)
		child->thread = io_pool_new("offsite", 1);
	task_post(io_pool_executor(child->thread), &child->task, spawn);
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
static bool is_news(struct offsite_child *child, struct slice line)
{
	uint64_t now_ms = clock_mono_ms(io_loop_clock(child->node->main));
	uint64_t hash = fingerprint(line);

	if (child->logged_count == 0 ||
	    now_ms - child->logged_since_ms >= LOG_AGAIN_MS) {
		child->logged_count = 0;
		child->logged_since_ms = now_ms;
	}
	for (unsigned i = 0; i < child->logged_count; i++)
		if (child->logged[i] == hash)
			return false;
	if (child->logged_count == OFFSITE_LOG_LINES_MAX)
		return false;
	child->logged[child->logged_count++] = hash;
	return true;
}

static void take_error(struct offsite_child *child, struct slice line)
{
	const struct slice prefix = SLICE_LIT(PROGRAM ": ");
	struct buf text = { 0 };

	if (slice_has_prefix(line, prefix))
		line = slice_from(line, prefix.len);
	printable_add(line, &text);
	log_write(is_news(child, line) ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG,
		  "%s: %s", child->name, buf_cstr(&text));
	if (!slice_has_prefix(line, SLICE_LIT("warning: ")) &&
	    child->errors.len < OFFSITE_PROBLEM_MAX) {
		buf_printf(&child->errors, "%s%s",
			   child->errors.len ? "; " : "", buf_cstr(&text));
		child->errors.len = printable_span(slice_first(
			buf_slice(&child->errors), OFFSITE_PROBLEM_MAX));
	}
	buf_fini(&text);
}

static void take_result(struct offsite_child *child, struct slice line)
{
	json_t *result = json_loadb((const char *)line.data, line.len, 0, NULL);

	if (json_is_object(result) && !child->is_killed && child->on_result)
		child->on_result(child, result);
	json_decref(result);
}

/* Leaves an unfinished line in `text`, unless it is the last or too long. */
static void
take_lines(struct offsite_child *child, struct buf *text, bool is_last,
	   void (*take)(struct offsite_child *child, struct slice line))
{
	struct slice rest = buf_slice(text);

	while (rest.len > 0 && (is_last || rest.len > OFFSITE_LINE_MAX ||
				slice_find(rest, '\n') < rest.len)) {
		struct slice line = slice_cut(&rest, '\n');

		if (line.len > 0)
			take(child, slice_first(line, OFFSITE_LINE_MAX));
	}
	buf_drop(text, text->len - rest.len);
}

static enum offsite_outcome end(struct offsite_child *child, int status)
{
	child->is_active = false;
	io_child_free(&child->process);
	if (child->is_killed)
		return OFFSITE_KILLED;
	if (status < 0)
		buf_printf(&child->why, PROGRAM " was ended by signal %d",
			   -status);
	else if (status > 0 && child->errors.len == 0)
		buf_printf(&child->why, PROGRAM " has exited with status %d",
			   status);
	if (child->why.len > 0)
		take_error(child, buf_slice(&child->why));
	return status == 0 && child->why.len == 0 ? OFFSITE_SUCCEEDED
						  : OFFSITE_FAILED;
}

enum offsite_outcome offsite_child_poll(struct offsite_child *child)
{
	int status = 0;
	bool runs;

	if (!child->is_active || child->is_starting)
		return OFFSITE_NO_END;
	runs = child->process &&
	       io_child_poll(child->process, &child->partial_out,
			     &child->partial_errors, &status);
	take_lines(child, &child->partial_errors, !runs, take_error);
	take_lines(child, &child->partial_out, !runs, take_result);
	return runs ? OFFSITE_NO_END : end(child, status);
}

/* ---- ending ---- */

void offsite_child_kill(struct offsite_child *child)
{
	child->is_killed = true;
	if (child->process)
		io_child_kill(child->process);
}

void offsite_child_fini(struct offsite_child *child)
{
	MUST(!child->is_starting);
	io_child_free(&child->process);
	if (child->thread)
		io_pool_free(&child->thread);
	buf_fini(&child->errors);
	buf_fini(&child->why);
	buf_fini(&child->partial_out);
	buf_fini(&child->partial_errors);
}
