/*
 * The life of a job (job.h), and the helpers of its steps (steps.h).
 */
#include "jmap/job.h"

#include "base/mem.h"
#include "base/panic.h"
#include "jmap/blob.h"
#include "jmap/email/table.h"

struct jmap_cleanup {
	struct jmap_cleanup *next;
	void (*fini)(void *arg);
	void *arg;
};

bool jmap_ask_writes(enum jmap_ask_kind kind)
{
	static const bool table[] = {
#define X(kind, member, writes) writes,
		JMAP_ASK_TABLE(X)
#undef X
	};

	return table[kind];
}

/* ---- steps ---- */

void jmap_try(struct jmap_job *job, enum jmap_ask_kind kind, jmap_step *next)
{
	job->ask.kind = kind;
	job->ask.err = ERR_NONE;
	job->ask.why = NULL;
	job->is_asking = true;
	job->takes_errors = true;
	job->next = next;
}

void jmap_ask(struct jmap_job *job, enum jmap_ask_kind kind, jmap_step *next)
{
	jmap_try(job, kind, next);
	job->takes_errors = false;
}

void jmap_give_up(struct jmap_job *job, enum err err)
{
	job->ask.err = err;
	job->ask.why = NULL;
	job->next = job->failed;
}

void jmap_interpret(struct jmap_job *job, struct excerpts batch,
		    jmap_step *next)
{
	batch.arg = job;
	job->ask.excerpts.batch = batch;
	if (batch.count > 0)
		jmap_ask(job, JMAP_ASK_EXCERPTS, next);
	else
		jmap_go(job, next);
}

void jmap_give_up_on(struct jmap_job *job, const struct sha256 *hash)
{
	jmap_give_up(job, ERR_CORRUPT);
	job->ask.why = arena_printf(
		&job->arena,
		"the server has failed to interpret the message %s; "
		"it can still be downloaded or deleted",
		jmap_email_id(sha256_slice(hash)).text);
}

const char *jmap_ask_text(struct jmap_job *job)
{
	return arena_printf(&job->arena, "%s",
			    job->ask.why ? job->ask.why
					 : err_text(job->ask.err));
}

struct jmap_ask *jmap_job_step(struct jmap_job *job)
{
	if (job->is_asking && job->ask.err && !job->takes_errors)
		job->next = job->failed;
	job->is_asking = false;
	while (job->next && !job->is_asking) {
		jmap_step *step = job->next;

		job->next = NULL;
		step(job);
	}
	MUST(job->is_asking || job->response.status != 0);
	return job->is_asking ? &job->ask : NULL;
}

/* ---- what lasts until the end of the call ---- */

void jmap_defer(struct jmap_job *job, void (*fini)(void *arg), void *arg)
{
	struct jmap_cleanup *cleanup = JMAP_NEW(job, struct jmap_cleanup);

	*cleanup = (struct jmap_cleanup){ job->cleanups, fini, arg };
	job->cleanups = cleanup;
}

static void free_json(void *value)
{
	json_decref(value);
}

static void free_buf(void *buf)
{
	buf_fini(buf);
}

static void free_arena(void *arena)
{
	arena_fini(arena);
}

json_t *jmap_hold(struct jmap_job *job, json_t *value)
{
	jmap_defer(job, free_json, value);
	return value;
}

struct buf *jmap_buf(struct jmap_job *job)
{
	struct buf *buf = JMAP_NEW(job, struct buf);

	jmap_defer(job, free_buf, buf);
	return buf;
}

struct arena *jmap_scratch(struct jmap_job *job)
{
	struct arena *arena = JMAP_NEW(job, struct arena);

	jmap_defer(job, free_arena, arena);
	return arena;
}

void jmap_release(struct jmap_job *job)
{
	for (; job->cleanups; job->cleanups = job->cleanups->next)
		job->cleanups->fini(job->cleanups->arg);
	arena_clear(&job->arena);
	job->args = job->result = NULL;
	job->account = NULL;
	job->open = NULL;
	job->state = NULL;
	job->set = NULL;
	job->delta = NULL;
	job->blob = NULL;
	job->personal = NULL;
	job->table = NULL;
	job->result_bytes = 0;
}

size_t jmap_job_memory(const struct jmap_job *job)
{
	size_t bytes = arena_used(&job->arena) + job->out.cap +
		       arena_used(&job->accounts_arena) + jmap_api_memory(job);

	for (const struct jmap_cleanup *c = job->cleanups; c; c = c->next)
		if (c->fini == free_buf)
			bytes += ((const struct buf *)c->arg)->len;
		else if (c->fini == free_arena)
			bytes += arena_used(c->arg);
	if (job->table && *job->table)
		bytes += email_table_bytes(*job->table);
	if (job->blob)
		bytes += job->blob->bytes.len;
	for (const struct jmap_open *open = job->opens; open; open = open->next)
		bytes += arena_used(&open->arena);
	return bytes;
}

/* ---- the end ---- */

void jmap_add_field(struct jmap_job *job, const char *name, struct slice value)
{
	MUST(job->response.field_count < JMAP_FIELDS_MAX);
	job->fields[job->response.field_count++] =
		(struct http_field){ slice_str(name), value };
}

void jmap_add_json(const json_t *value, struct buf *out)
{
	MUST(json_dump_callback(value, buf_add_piece, out,
				JSON_COMPACT | JSON_ENCODE_ANY) == 0);
}

void jmap_respond(struct jmap_job *job, unsigned status, json_t *body)
{
	if (body)
		jmap_add_json(body, &job->out);
	json_decref(body);
	jmap_add_field(job, "Cache-Control", SLICE_LIT("no-store"));
	job->response.status = status;
	job->response.type =
		status < 400 ? "application/json" : JMAP_PROBLEM_TYPE;
	job->response.body = buf_slice(&job->out);
	job->next = NULL;
}

void jmap_refuse(struct jmap_job *job, unsigned status, const char *type,
		 const char *detail)
{
	buf_clear(&job->out);
	jmap_add_problem(status, type, NULL, detail, &job->out);
	job->refusal = detail;
	job->response.field_count = 0;
	jmap_respond(job, status, NULL);
}

static void refuse_ask(struct jmap_job *job)
{
	unsigned status = 503;

	if (job->ask.err == ERR_NOTFOUND)
		status = 404;
	else if (job->ask.err == ERR_CANNOT)
		status = 403;
	else if (job->ask.err == ERR_OVERQUOTA || job->ask.err == ERR_TOO_BIG)
		status = 413;
	jmap_refuse(job, status, NULL, jmap_ask_text(job));
}

/* ---- life ---- */

static void serve(struct jmap_job *job)
{
	static jmap_step *const firsts[] = {
		[JMAP_SESSION] = jmap_serve_session,
		[JMAP_API] = jmap_serve_api,
		[JMAP_UPLOAD] = jmap_serve_upload,
		[JMAP_DOWNLOAD] = jmap_serve_download,
		[JMAP_EVENTS] = jmap_serve_events,
	};

	MUST(job->route.endpoint != JMAP_NOWHERE);
	jmap_go(job, firsts[job->route.endpoint]);
}

struct jmap_job *jmap_job_new(const struct jmap_context *context,
			      const struct jmap_route *route, struct slice body)
{
	struct jmap_job *job = mem_zalloc(1, sizeof(*job));

	job->context = context;
	job->route = *route;
	job->body = body;
	job->next = serve;
	job->failed = refuse_ask;
	job->response.fields = job->fields;
	return job;
}

void jmap_job_free(struct jmap_job **jobp)
{
	struct jmap_job *job = *jobp;

	if (!job)
		return;
	*jobp = NULL;
	jmap_release(job);
	jmap_api_free(job);
	jmap_events_free(job);
	jmap_close_all(job);
	arena_fini(&job->arena);
	arena_fini(&job->accounts_arena);
	buf_fini(&job->out);
	buf_fini(&job->outcomes);
	mem_free(job);
}

const struct http_response *jmap_job_response(const struct jmap_job *job)
{
	return &job->response;
}

const char *jmap_job_refusal(const struct jmap_job *job)
{
	return job->refusal;
}

size_t jmap_job_outcomes(const struct jmap_job *job,
			 const struct jmap_outcome **outcomes_r)
{
	*outcomes_r = (const struct jmap_outcome *)(void *)job->outcomes.data;
	return job->outcomes.len / sizeof(**outcomes_r);
}
