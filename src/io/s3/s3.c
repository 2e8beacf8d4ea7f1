/*
 * A client has a loop of its own, which queues requests, digests uploads,
 * reads the credentials and waits between tries. io_http does the transfers.
 *
 *   waiting -> digest -> send -> answered -> finish
 *                         ^         |
 *                         '- pause -'
 *
 * A request keeps its turn while it pauses, so a store that throttles gets
 * fewer requests.
 *
 * Stores differ, and no request asks what one supports. So a refused request is
 * sent once more without what the store may have disliked, and the client
 * remembers what has worked.
 */
#include "io/s3/s3.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/random.h"
#include "base/text/xml.h"
#include "base/threads/mutex.h"
#include "io/loop.h"
#include "io/s3/credentials.h"
#include "io/s3/payload.h"
#include "io/s3/reply.h"
#include "io/s3/signature.h"
#include "io/sys.h"

#define PAUSE_MS 200       /* at most, after the first try; then it doubles */
#define PAUSE_MAX_MS 10000 /* also if Retry-After asks for more */
#define DEFAULT_REGION SLICE_LIT("us-east-1")

struct s3 {
	struct s3_config config; /* owns its strings, but for `name` */
	struct s3_address address;
	struct io_loop *loop;

	pthread_mutex_t lock;
	bool started;
	bool stop_asked;
	struct task stop_task;

	/* of its loop */
	struct io_http *http; /* NULL: stopped */
	struct list waiting;
	struct list running;
	unsigned running_count;
	uint64_t answers; /* results other than ERR_IO, so far */
	bool must_not_delete;
	bool is_versioned;
	bool lacks_conditions;    /* it refuses If-None-Match */
	struct s3_address listed; /* the reading of `address` for listings */
	struct buf named_region;  /* by the store, in a refusal */
};

struct job {
	struct s3 *s3;
	struct s3_request request; /* owns its strings */
	struct s3_call *call;
	struct executor *home;
	task_run *done;

	struct list link;
	struct task task;
	struct timer pause;
	struct s3_payload payload;
	struct io_http_call http;
	uint64_t answers_before;
	bool may_have_written; /* in an earlier try */
	struct buf why;

	struct s3_address address;
	bool is_conditional;
	bool was_told_region;
	struct buf region; /* that the last refusal names */
	/* The refusal of a listing that is now sent to the hosted address. */
	enum err path_err;
	struct buf path_why;
};

static const char *const method_names[] = {
	[S3_GET] = "GET",
	[S3_PUT] = "PUT",
	[S3_LIST] = "LIST",
	[S3_DELETE] = "DELETE",
};

static const char *copy_text(const char *text)
{
	return text ? mem_dup(text, strlen(text)) : NULL;
}

static void free_text(const char *text)
{
	union {
		const char *shown;
		char *owned;
	} copy = { text };

	mem_free(copy.owned);
}

/* ---- the end of a request ---- */

static void explain(struct job *job)
{
	struct s3_result *result = &job->call->result;

	(void)snprintf(result->why, sizeof(result->why), "%s %.150s: %s",
		       method_names[job->request.method],
		       job->request.key[0] ? job->request.key : "/",
		       buf_cstr(&job->why));
	for (char *at = result->why; *at; at++)
		if ((uint8_t)*at < ' ' || (uint8_t)*at > '~')
			*at = '?';
}

/* Frees a job that is in no list. */
static void report(struct job *job, enum err err)
{
	job->call->result.err = err;
	if (err)
		explain(job);
	task_post(job->home, &job->call->task, job->done);
	s3_payload_fini(&job->payload);
	buf_fini(&job->why);
	buf_fini(&job->region);
	buf_fini(&job->path_why);
	free_text(job->request.key);
	free_text(job->request.after);
	free_text(job->request.page);
	mem_free(job);
}

static void refuse(struct job *job, enum err err, const char *why)
{
	buf_add_str(&job->why, why);
	report(job, err);
}

static void refuse_waiting(struct s3 *s3, enum err err, const char *why)
{
	struct list *link;

	while ((link = list_take(&s3->waiting)))
		refuse(LIST_ENTRY(link, struct job, link), err, why);
}

static void admit(struct s3 *s3);

/* Ends a job that is running. */
static void finish(struct job *job, enum err err)
{
	struct s3 *s3 = job->s3;

	/* The store is down. Each in its turn, they would wait for hours. */
	if (err == ERR_IO && job->answers_before == s3->answers)
		refuse_waiting(s3, err, buf_cstr(&job->why));
	s3->answers += err != ERR_IO;
	if (job->may_have_written && err != ERR_EXISTS &&
	    err_outcome(err) == OUTCOME_NOT_DONE)
		err = ERR_IO;
	list_remove(&job->link);
	s3->running_count--;
	report(job, err);
	admit(s3);
}

static void finish_stopped(struct job *job)
{
	buf_clear(&job->why);
	buf_add_str(&job->why, "shutting down");
	finish(job, ERR_CLOSED);
}

/* ---- tries ---- */

static void retry_or_finish(struct job *job, enum err err, uint32_t asked_s)
{
	struct s3 *s3 = job->s3;
	unsigned tries = job->call->result.tries;
	uint64_t ms = TUNED(s3_pause_ms, PAUSE_MS)
		      << (tries < 16 ? tries - 1 : 15);

	if (tries >= s3->config.tries) {
		finish(job, err);
		return;
	}
	if (!s3->http) {
		finish_stopped(job);
		return;
	}
	ms = random_range(random_secure(), ms / 2, ms);
	if (ms < asked_s * 1000ull)
		ms = asked_s * 1000ull;
	timer_set(io_loop_timers(s3->loop), &job->pause,
		  ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS);
}

static void send_try(struct job *job);

/* After a refusal. True: the request has changed, and is worth another try. */
static bool adapt(struct job *job, enum err err)
{
	buf_clear(&job->region);
	switch (s3_reply_doubt(&job->request, &job->http.response,
			       &job->region)) {
	case S3_DOUBT_NONE:
		break;
	case S3_DOUBT_CONDITION:
		if (!job->is_conditional || err != ERR_INVALID)
			break;
		job->is_conditional = false;
		return true;
	case S3_DOUBT_REGION:
		if (job->was_told_region)
			break;
		job->was_told_region = true;
		buf_clear(&job->s3->named_region);
		buf_add_slice(&job->s3->named_region, buf_slice(&job->region));
		return true;
	case S3_DOUBT_PATH:
		if (!job->address.may_be_hosted)
			break;
		job->address = s3_address_hosted(&job->address);
		job->path_err = err;
		buf_add_slice(&job->path_why, buf_slice(&job->why));
		return true;
	}
	return false;
}

/* After a success. */
static void remember(const struct job *job)
{
	struct s3 *s3 = job->s3;

	if (job->request.method == S3_PUT && job->request.if_absent)
		s3->lacks_conditions |= !job->is_conditional;
	if (job->request.method == S3_LIST) {
		s3->listed = job->address;
		s3->listed.may_be_hosted = false;
	}
}

static void answered(struct task *task)
{
	struct job *job = container_of(task, struct job, http.task);
	struct io_http_response *response = &job->http.response;
	struct s3_result *result = &job->call->result;
	enum err err = s3_reply_read(&job->address, &job->request, response,
				     result, &job->why);
	bool is_adapted = (err == ERR_INVALID || err == ERR_DENIED) &&
			  job->s3->http && adapt(job, err);

	job->s3->must_not_delete |= s3_reply_forbids_deleting(response);
	job->s3->is_versioned |= s3_reply_is_versioned(response);
	result->is_versioned = job->s3->is_versioned;
	result->now_s = response->date_s;
	buf_fini(&response->body);
	if (is_adapted) {
		result->tries--;
		send_try(job);
		return;
	}
	if (!err) {
		remember(job);
	} else if (job->path_err && !response->err &&
		   (err != ERR_IO || response->status == 200)) {
		/* It is not hosted. A 200 is the list of all buckets. */
		err = job->path_err;
		buf_clear(&job->why);
		buf_add_slice(&job->why, buf_slice(&job->path_why));
	}
	if (err != ERR_IO) {
		finish(job, err);
		return;
	}
	job->may_have_written = job->request.method == S3_PUT ||
				job->request.method == S3_DELETE;
	retry_or_finish(job, err, response->retry_after_s);
}

static size_t reply_max(const struct s3_request *request)
{
	if (request->method != S3_GET)
		return S3_REPLY_MAX;
	if (request->length == 0)
		return S3_GET_MAX;
	return request->length > S3_REPLY_MAX ? (size_t)request->length
					      : S3_REPLY_MAX;
}

/*
 * The configured region wins, unless both the store and its host name another:
 * AWS_REGION is often set for other services.
 */
static struct slice region_of(const struct s3 *s3,
			      const struct s3_credentials *credentials)
{
	struct slice named = buf_slice(&s3->named_region);

	if (named.len > 0 && (credentials->region.len == 0 ||
			      slice_eq(named, s3->address.region)))
		return named;
	if (credentials->region.len > 0)
		return buf_slice(&credentials->region);
	return s3->address.region.len > 0 ? s3->address.region : DEFAULT_REGION;
}

static const char *or_null(struct buf *text)
{
	return text->len > 0 ? buf_cstr(text) : NULL;
}

static void start_transfer(struct job *job, struct s3_credentials *credentials)
{
	const struct s3_request *request = &job->request;
	struct s3 *s3 = job->s3;
	struct buf url = { 0 }, host = { 0 }, range = { 0 }, signature = { 0 };
	struct s3_payload *payload = &job->payload;
	bool is_put = request->method == S3_PUT;
	enum s3_method verb =
		request->method == S3_LIST ? S3_GET : request->method;
	const char *md5 = is_put ? or_null(&payload->md5) : NULL;
	const char *token = or_null(&credentials->token);
	char date[S3_DATE_SIZE];

	s3_address_add_url(&job->address, request, &url);
	io_http_url_add_host(s3->config.url, &host);
	s3_signature_date(time(NULL), date);
	if (request->method == S3_GET && request->length > 0)
		buf_printf(&range, "bytes=%" PRIu64 "-%" PRIu64,
			   request->offset,
			   request->offset + request->length - 1);

	struct io_http_request http = {
		.url = buf_cstr(&url),
		.method = method_names[verb],
		.upload = is_put ? &payload->upload : NULL,
		.headers = {
			{ "authorization", NULL },
			{ "content-md5", md5 },
			{ "host", buf_cstr(&host) },
			{ "if-none-match", job->is_conditional ? "*" : NULL },
			{ "range", or_null(&range) },
			{ "x-amz-content-sha256", buf_cstr(&payload->sha256) },
			{ "x-amz-date", date },
			{ "x-amz-security-token", token },
		},
		.reads = {
			[S3_CONTENT_LENGTH] = "Content-Length",
			[S3_CONTENT_RANGE] = "Content-Range",
			[S3_ETAG] = "ETag",
			[S3_SERVER] = "Server",
			[S3_TRANSFER_ENCODING] = "Transfer-Encoding",
			[S3_VERSION_ID] = "x-amz-version-id",
		},
		.ca = s3->config.ca_file,
		.timeout_ms = s3->config.stall_ms,
		.while_moving = true,
		.moved = s3->config.moved,
		.body_max = reply_max(request),
	};
	const struct s3_signed parts = {
		.method = http.method,
		.url = http.url,
		.headers = http.headers,
		.date = date,
		.sha256 = buf_cstr(&payload->sha256),
		.region = region_of(s3, credentials),
	};

	s3_signature_add(&parts, credentials, &signature);
	http.headers[0].value = buf_cstr(&signature);
	io_http_start(s3->http, &http, &job->http, io_loop_executor(s3->loop),
		      answered);
	buf_fini(&url);
	buf_fini(&host);
	buf_fini(&signature);
	buf_fini(&range);
}

/* A file that is being rewritten gets another try. */
static void send_try(struct job *job)
{
	struct s3_credentials credentials = { 0 };

	job->call->result.tries++;
	buf_clear(&job->why);
	if (s3_credentials_read(&credentials, job->s3->config.credentials_file,
				&job->why))
		start_transfer(job, &credentials);
	else
		retry_or_finish(job, ERR_DENIED, 0);
	s3_credentials_fini(&credentials);
}

static void paused(struct timer *timer)
{
	send_try(container_of(timer, struct job, pause));
}

static void digest(struct task *task)
{
	struct job *job = container_of(task, struct job, task);

	if (!job->s3->http) {
		finish_stopped(job);
	} else if (job->request.method == S3_DELETE &&
		   job->s3->must_not_delete) {
		buf_add_str(&job->why,
			    "not sent: after deletions in a versioned bucket, "
			    "this SeaweedFS leaves objects out of listings; "
			    "upgrade it to 4.39 or later");
		finish(job, ERR_INVALID);
	} else if (!s3_payload_step(&job->payload)) {
		buf_printf(&job->why, "cannot read the file to upload: %s",
			   sys_text(errno));
		finish(job, ERR_INVALID);
	} else if (job->payload.is_ready) {
		send_try(job);
	} else {
		task_post(io_loop_executor(job->s3->loop), task, digest);
	}
}

/* ---- the queue ---- */

static void admit(struct s3 *s3)
{
	while (s3->running_count < s3->config.parallel &&
	       !list_empty(&s3->waiting)) {
		struct job *job =
			LIST_ENTRY(list_take(&s3->waiting), struct job, link);

		list_append(&s3->running, &job->link);
		s3->running_count++;
		job->answers_before = s3->answers;
		job->address = s3->listed;
		job->is_conditional = job->request.method == S3_PUT &&
				      job->request.if_absent &&
				      !s3->lacks_conditions;
		task_post(io_loop_executor(s3->loop), &job->task, digest);
	}
}

static void arrived(struct task *task)
{
	struct job *job = container_of(task, struct job, task);

	list_append(&job->s3->waiting, &job->link);
	admit(job->s3);
}

/* No job arrives after this. Those in a transfer end in `answered`. */
static void stop(struct task *task)
{
	struct s3 *s3 = container_of(task, struct s3, stop_task);

	io_http_free(&s3->http);
	refuse_waiting(s3, ERR_CLOSED, "shutting down");
	LIST_FOREACH_SAFE (&s3->running, it) {
		struct job *job = LIST_ENTRY(it, struct job, link);

		if (timer_is_set(&job->pause)) {
			timer_stop(io_loop_timers(s3->loop), &job->pause);
			finish_stopped(job);
		}
	}
}

/* ---- the client ---- */

struct s3 *s3_open(const struct s3_config *config)
{
	struct s3 *s3 = mem_zalloc(1, sizeof(*s3));

	xml_init();
	s3->config = *config;
	s3->config.url = copy_text(config->url);
	s3->config.credentials_file = copy_text(config->credentials_file);
	s3->config.ca_file = copy_text(config->ca_file);
	if (!config->tries)
		s3->config.tries = S3_TRIES;
	if (!config->stall_ms)
		s3->config.stall_ms = (uint32_t)TUNED(s3_stall_ms, S3_STALL_MS);
	MUST(!s3_address_parse(s3->config.url, &s3->address));
	s3->listed = s3->address;
	mutex_init(&s3->lock);
	s3->loop = io_loop_new(config->name);
	s3->http = io_http_new(config->name, config->parallel);
	list_init(&s3->waiting);
	list_init(&s3->running);
	return s3;
}

void s3_stop(struct s3 *s3)
{
	mutex_lock(&s3->lock);
	if (s3->started && !s3->stop_asked)
		task_post(io_loop_executor(s3->loop), &s3->stop_task, stop);
	s3->stop_asked = true;
	mutex_unlock(&s3->lock);
}

void s3_close(struct s3 **s3p)
{
	struct s3 *s3 = *s3p;

	if (!s3)
		return;
	s3_stop(s3);
	if (s3->started) {
		io_loop_stop(s3->loop);
		io_loop_join(s3->loop);
	}
	MUST(s3->running_count == 0);
	io_http_free(&s3->http);
	io_loop_free(&s3->loop);
	mutex_fini(&s3->lock);
	buf_fini(&s3->named_region);
	free_text(s3->config.url);
	free_text(s3->config.credentials_file);
	free_text(s3->config.ca_file);
	mem_free(s3);
	*s3p = NULL;
}

static struct job *job_new(struct s3 *s3, const struct s3_request *request)
{
	struct job *job = mem_zalloc(1, sizeof(*job));
	struct io_http_upload *upload = &job->payload.upload;

	job->s3 = s3;
	job->request = *request;
	job->request.key = copy_text(request->key);
	job->request.after = copy_text(request->after);
	job->request.page = copy_text(request->page);
	timer_init(&job->pause, paused);
	if (request->method == S3_PUT && request->from_file) {
		upload->fd = request->fd;
		upload->offset = request->offset;
		upload->length = request->length;
	} else if (request->method == S3_PUT) {
		upload->data = request->body.data;
		upload->length = request->body.len;
	}
	return job;
}

static const char *limit_exceeded(const struct job *job)
{
	const struct s3_request *request = &job->request;
	size_t prefix = job->s3->address.prefix.len;

	if (prefix + (prefix > 0) + strlen(request->key) > S3_KEY_MAX)
		return "the key is longer than 1,024 bytes";
	if (job->payload.upload.length > S3_OBJECT_MAX)
		return "the object is larger than 5 GiB";
	if (request->method == S3_GET &&
	    (request->length > S3_GET_MAX || request->offset > INT64_MAX))
		return "the range is larger than 256 MiB";
	return NULL;
}

/* False: it has stopped. */
static bool enqueue(struct s3 *s3, struct job *job)
{
	bool is_open;

	mutex_lock(&s3->lock);
	is_open = !s3->stop_asked;
	if (is_open && !s3->started) {
		io_loop_start(s3->loop);
		s3->started = true;
	}
	if (is_open)
		task_post(io_loop_executor(s3->loop), &job->task, arrived);
	mutex_unlock(&s3->lock);
	return is_open;
}

void s3_start(struct s3 *s3, const struct s3_request *request,
	      struct s3_call *call, struct executor *home, task_run *done)
{
	struct job *job = job_new(s3, request);

	call->result = (struct s3_result){ 0 };
	job->call = call;
	job->home = home;
	job->done = done;
	/* Without a key, a PUT or DELETE would be of the bucket itself. */
	if (request->method != S3_LIST && !job->request.key[0])
		refuse(job, ERR_INVALID, "the key is empty");
	else if (limit_exceeded(job))
		refuse(job, ERR_LIMIT, limit_exceeded(job));
	else if (!enqueue(s3, job))
		refuse(job, ERR_CLOSED, "shutting down");
}
