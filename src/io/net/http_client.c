/*
 * The caller's thread prepares a libcurl handle and queues it. The client's
 * thread does all that may block, such as reading a CA file.
 */
#include "io/net/http_client.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "base/text/ascii.h"
#include "base/threads/mutex.h"
#include "io/sys.h"

#define IDLE_MS 60000 /* the longest sleep of the thread */

#ifndef CURLU_PUNYCODE /* before libcurl 7.88 */
#define CURLU_PUNYCODE 0
#endif

#define SET(easy, option, value) \
	MUST(curl_easy_setopt(easy, CURLOPT_##option, value) == CURLE_OK)

struct io_http {
	const char *name;
	unsigned parallel;

	pthread_mutex_t lock;
	CURLM *multi; /* set when the thread starts */
	pthread_t thread;
	struct list waiting;
	unsigned waiting_count;
	bool stopped;

	/* of its thread */
	struct list running;
	unsigned running_count;
};

struct transfer {
	struct list link;
	struct io_http_call *call;
	struct executor *home;
	task_run *done;
	CURL *easy;
	struct curl_slist *headers;
	const char *reads[IO_HTTP_READS_MAX];
	const struct io_http_upload *upload;
	uint64_t uploaded;
	_Atomic uint64_t *moved;
	uint64_t deadline_ms;
	bool while_moving;
	size_t head_size;
	size_t body_max;
	char limit[64]; /* the one that the response has exceeded */
	char error[CURL_ERROR_SIZE];
};

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

/* ---- URLs ---- */

static bool has_control(const char *text)
{
	return text && ascii_has_control(slice_str(text));
}

static bool uses_tls(const char *url)
{
	return strncasecmp(url, "https://", 8) == 0;
}

/* NULL if the URL is malformed or lacks the part. Free it with curl_free. */
static char *url_part(const char *url, CURLUPart which, unsigned flags)
{
	CURLU *parsed = curl_url();
	char *part = NULL;

	MUST(parsed);
	if (curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK)
		(void)curl_url_get(parsed, which, &part, flags);
	curl_url_cleanup(parsed);
	return part;
}

static bool url_has(const char *url, CURLUPart which)
{
	char *part = url_part(url, which, 0);
	bool found = part != NULL;

	curl_free(part);
	return found;
}

const char *io_http_url_fault(const char *url)
{
	if ((!uses_tls(url) && strncasecmp(url, "http://", 7) != 0) ||
	    has_control(url) || !url_has(url, CURLUPART_HOST) ||
	    url[strcspn(url, ":") + 3] == '/')
		return "needs a URL like \"https://host/path\"";
	if (url_has(url, CURLUPART_USER) || url_has(url, CURLUPART_PASSWORD))
		return "needs a URL without a user name or password";
	return NULL;
}

bool io_http_url_is_private(const char *url)
{
	struct in_addr address;
	bool is_private;
	char *host;

	if (io_http_url_fault(url))
		return false;
	host = url_part(url, CURLUPART_HOST, 0);
	MUST(host);
	/* libcurl never asks DNS for "localhost" or a name below it. */
	is_private =
		uses_tls(url) || strcasecmp(host, "localhost") == 0 ||
		slice_has_suffix(slice_str(host), SLICE_LIT(".localhost")) ||
		strcmp(host, "[::1]") == 0 ||
		(inet_pton(AF_INET, host, &address) == 1 &&
		 ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET);
	curl_free(host);
	return is_private;
}

void io_http_url_add_host(const char *url, struct buf *out)
{
	char *host = url_part(url, CURLUPART_HOST, CURLU_PUNYCODE);
	char *port = url_part(url, CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);

	/* Without an ASCII form of the name, the request fails anyway. */
	buf_add_str(out, host ? host : "invalid");
	if (port)
		buf_printf(out, ":%s", port);
	curl_free(host);
	curl_free(port);
}

void io_http_escape(struct slice text, struct buf *out)
{
	char *escaped;

	if (text.len == 0)
		return;
	MUST(text.len <= INT_MAX);
	escaped =
		curl_easy_escape(NULL, (const char *)text.data, (int)text.len);
	MUST(escaped);
	buf_add_str(out, escaped);
	curl_free(escaped);
}

/* ---- one request ---- */

static size_t exceeded(struct transfer *transfer, const char *what, size_t max)
{
	(void)snprintf(transfer->limit, sizeof(transfer->limit),
		       "the %s exceeds %zu bytes", what, max);
	return 0;
}

static size_t on_head(const char *data, size_t size, size_t count, void *arg)
{
	struct transfer *transfer = arg;

	(void)data;
	transfer->head_size += size * count;
	if (transfer->head_size > IO_HTTP_HEAD_MAX)
		return exceeded(transfer, "response header", IO_HTTP_HEAD_MAX);
	return size * count;
}

static void count_moved(struct transfer *transfer, size_t len)
{
	if (transfer->moved)
		*transfer->moved += len;
}

static size_t on_body(const char *data, size_t size, size_t count, void *arg)
{
	struct transfer *transfer = arg;
	struct buf *body = &transfer->call->response.body;

	if (size * count > transfer->body_max - body->len)
		return exceeded(transfer, "response", transfer->body_max);
	buf_add(body, data, size * count);
	count_moved(transfer, size * count);
	return size * count;
}

bool io_http_upload_read(const struct io_http_upload *upload, uint64_t at,
			 void *out, size_t len)
{
	MUST(at <= upload->length && len <= upload->length - at);
	at += upload->offset;
	if (upload->data) {
		memcpy(out, upload->data + at, len);
		return true;
	}
	for (size_t done = 0; done < len;) {
		ssize_t got = pread(upload->fd, (uint8_t *)out + done,
				    len - done, (off_t)(at + done));

		if (got == 0)
			errno = ENODATA;
		if (got <= 0)
			return false;
		done += (size_t)got;
	}
	return true;
}

static size_t on_upload(char *out, size_t size, size_t count, void *arg)
{
	struct transfer *transfer = arg;
	uint64_t left = transfer->upload->length - transfer->uploaded;
	size_t len = left < size * count ? (size_t)left : size * count;

	if (!io_http_upload_read(transfer->upload, transfer->uploaded, out,
				 len))
		return CURL_READFUNC_ABORT;
	transfer->uploaded += len;
	count_moved(transfer, len);
	return len;
}

/* libcurl starts again if a connection that it reused had been closed. */
static int on_rewind(void *arg, curl_off_t offset, int origin)
{
	struct transfer *transfer = arg;

	if (origin != SEEK_SET || offset != 0)
		return CURL_SEEKFUNC_FAIL;
	transfer->uploaded = 0;
	return CURL_SEEKFUNC_OK;
}

static const char *request_fault(const struct io_http_request *request)
{
	bool is_bad = has_control(request->content_type);

	if (io_http_url_fault(request->url))
		return "not a valid http:// or https:// URL";
	for (size_t i = 0; i < IO_HTTP_HEADERS_MAX; i++)
		is_bad |= has_control(request->headers[i].name) ||
			  has_control(request->headers[i].value);
	return is_bad ? "a request header has a control character" : NULL;
}

/* An empty value removes a header that libcurl would send. */
static void add_header(struct transfer *transfer, const char *name,
		       const char *value)
{
	struct buf line = { 0 };

	if (!name || !value)
		return;
	buf_printf(&line, "%s: %s", name, value);
	transfer->headers =
		curl_slist_append(transfer->headers, buf_cstr(&line));
	MUST(transfer->headers);
	buf_fini(&line);
}

static CURL *easy_new(struct transfer *transfer)
{
	CURL *easy = curl_easy_init();

	MUST(easy);
	SET(easy, PRIVATE, transfer);
	SET(easy, ERRORBUFFER, transfer->error);
	SET(easy, HEADERFUNCTION, on_head);
	SET(easy, HEADERDATA, transfer);
	SET(easy, WRITEFUNCTION, on_body);
	SET(easy, WRITEDATA, transfer);
	SET(easy, NOSIGNAL, 1L);
	SET(easy, PROTOCOLS_STR, "http,https");
	SET(easy, PROXY, "");
	/* A name such as ".." in a path must not lead to another resource. */
	SET(easy, PATH_AS_IS, 1L);
	/* With HTTP/2, a dead connection would outlive a timeout. */
	SET(easy, HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	SET(easy, SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	SET(easy, USERAGENT, "Murder/" PACKAGE_VERSION);
	/* After a timeout, do not wait for the thread that asks DNS. */
	SET(easy, QUICK_EXIT, 1L);
	return easy;
}

static void prepare_upload(struct transfer *transfer,
			   const struct io_http_upload *upload)
{
	CURL *easy = transfer->easy;

	transfer->upload = upload;
	SET(easy, UPLOAD, 1L);
	SET(easy, INFILESIZE_LARGE, (curl_off_t)upload->length);
	SET(easy, READFUNCTION, on_upload);
	SET(easy, READDATA, transfer);
	SET(easy, SEEKFUNCTION, on_rewind);
	SET(easy, SEEKDATA, transfer);
}

static void limit_stalls(struct transfer *transfer, uint64_t timeout_ms)
{
	transfer->while_moving = true;
	SET(transfer->easy, CONNECTTIMEOUT_MS, (long)timeout_ms);
	SET(transfer->easy, LOW_SPEED_LIMIT, (long)IO_HTTP_SPEED_MIN);
	SET(transfer->easy, LOW_SPEED_TIME, (long)((timeout_ms + 999) / 1000));
}

static void prepare(struct transfer *transfer,
		    const struct io_http_request *request)
{
	CURL *easy = easy_new(transfer);

	transfer->easy = easy;
	memcpy(transfer->reads, request->reads, sizeof(transfer->reads));
	transfer->moved = request->moved;
	SET(easy, URL, request->url);
	SET(easy, CUSTOMREQUEST, request->method);
	SET(easy, UNIX_SOCKET_PATH, request->socket_path);
	if (request->ca) {
		SET(easy, CAINFO, request->ca);
		SET(easy, CAPATH, (char *)NULL);
		/* A new connection sees a changed file. */
		SET(easy, CA_CACHE_TIMEOUT, 0L);
	}
	if (request->user) {
		SET(easy, USERNAME, request->user);
		SET(easy, PASSWORD, request->password);
	}
	if (request->upload)
		prepare_upload(transfer, request->upload);
	if (request->while_moving)
		limit_stalls(transfer, request->timeout_ms);
	if (request->content_type) {
		SET(easy, POSTFIELDSIZE_LARGE, (curl_off_t)request->body.len);
		SET(easy, POSTFIELDS,
		    request->body.len ? (const char *)request->body.data : "");
		add_header(transfer, "Content-Type", request->content_type);
		add_header(transfer, "Expect", "");
	}
	for (size_t i = 0; i < IO_HTTP_HEADERS_MAX; i++)
		add_header(transfer, request->headers[i].name,
			   request->headers[i].value);
	SET(easy, HTTPHEADER, transfer->headers);
}

/* `why` may quote the server. */
static void finish(struct transfer *transfer, enum err err, const char *why)
{
	struct io_http_response *response = &transfer->call->response;

	response->err = err;
	(void)snprintf(response->why, sizeof(response->why), "%s", why);
	for (char *at = response->why; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	if (err)
		buf_fini(&response->body);
	list_remove(&transfer->link);
	curl_easy_cleanup(transfer->easy);
	curl_slist_free_all(transfer->headers);
	task_post(transfer->home, &transfer->call->task, transfer->done);
	mem_free(transfer);
}

static void take_location(struct transfer *transfer)
{
	char *url = NULL;

	(void)curl_easy_getinfo(transfer->easy, CURLINFO_REDIRECT_URL, &url);
	if (url && strlen(url) < IO_HTTP_LOCATION_SIZE)
		memcpy(transfer->call->response.location, url, strlen(url) + 1);
}

/* "" if the response lacks it. */
static const char *header_value(CURL *easy, const char *name)
{
	struct curl_header *header;

	return name && curl_easy_header(easy, name, 0, CURLH_HEADER, -1,
					&header) == CURLHE_OK
		       ? header->value
		       : "";
}

/* Seconds or a date. Newer releases of libcurl would cut it to six hours. */
static uint32_t retry_after_s(const char *value)
{
	uint64_t seconds = 0;

	if (*value && !slice_to_u64(slice_str(value), UINT64_MAX, &seconds)) {
		time_t date = curl_getdate(value, NULL), now = time(NULL);

		seconds = date > now ? (uint64_t)(date - now) : 0;
	}
	return seconds < UINT32_MAX ? (uint32_t)seconds : UINT32_MAX;
}

static void take_headers(struct transfer *transfer)
{
	struct io_http_response *response = &transfer->call->response;
	time_t date = curl_getdate(header_value(transfer->easy, "Date"), NULL);

	response->date_s = date > 0 ? date : 0;
	for (size_t i = 0; i < IO_HTTP_READS_MAX; i++) {
		const char *value =
			header_value(transfer->easy, transfer->reads[i]);

		if (strlen(value) < IO_HTTP_VALUE_SIZE)
			memcpy(response->headers[i], value, strlen(value) + 1);
	}
	response->retry_after_s =
		retry_after_s(header_value(transfer->easy, "Retry-After"));
}

static void report(struct transfer *transfer, CURLcode code)
{
	long status = 0;
	char text[40];

	if (transfer->limit[0]) {
		transfer->call->response.too_large = true;
		finish(transfer, ERR_IO, transfer->limit);
	} else if (code != CURLE_OK) {
		finish(transfer,
		       code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT : ERR_IO,
		       transfer->error[0] ? transfer->error
					  : curl_easy_strerror(code));
	} else {
		(void)curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE,
					&status);
		transfer->call->response.status = (unsigned)status;
		take_location(transfer);
		take_headers(transfer);
		(void)snprintf(text, sizeof(text), "HTTP status %ld", status);
		finish(transfer, ERR_NONE, text);
	}
}

/* ---- the client's thread ---- */

static void finish_all(struct list *transfers, enum err err, const char *why)
{
	LIST_FOREACH_SAFE (transfers, it)
		finish(LIST_ENTRY(it, struct transfer, link), err, why);
}

/*
 * Starts waiting requests, and ends those that have waited too long. Returns
 * how long the thread may sleep, or -1 if the client has stopped.
 */
static int admit(struct io_http *http)
{
	struct list late = LIST_INIT(late);
	int64_t sleep_ms = IDLE_MS;
	uint64_t now = now_ms();

	mutex_lock(&http->lock);
	LIST_FOREACH_SAFE (&http->waiting, it) {
		struct transfer *next = LIST_ENTRY(it, struct transfer, link);
		int64_t left_ms = (int64_t)next->deadline_ms - (int64_t)now;

		if (left_ms > 0 && http->running_count == http->parallel) {
			sleep_ms = left_ms < sleep_ms ? left_ms : sleep_ms;
			continue;
		}
		list_remove(it);
		http->waiting_count--;
		list_append(left_ms > 0 ? &http->running : &late, it);
		if (left_ms <= 0)
			continue;
		http->running_count++;
		if (!next->while_moving)
			SET(next->easy, TIMEOUT_MS, (long)left_ms);
		MUST(curl_multi_add_handle(http->multi, next->easy) ==
		     CURLM_OK);
	}
	if (http->stopped)
		sleep_ms = -1;
	mutex_unlock(&http->lock);
	finish_all(&late, ERR_TIMEOUT, "timed out waiting for a connection");
	return (int)sleep_ms;
}

static void detach(struct io_http *http, struct transfer *transfer)
{
	MUST(curl_multi_remove_handle(http->multi, transfer->easy) == CURLM_OK);
	http->running_count--;
}

static void collect(struct io_http *http)
{
	const CURLMsg *message;
	int left;

	while ((message = curl_multi_info_read(http->multi, &left))) {
		CURLcode code = message->data.result;
		char *transfer;

		MUST(curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE,
				       &transfer) == CURLE_OK);
		detach(http, (void *)transfer);
		report((void *)transfer, code);
	}
}

static void *serve(void *arg)
{
	struct io_http *http = arg;
	int sleep_ms, active;

	while ((sleep_ms = admit(http)) >= 0) {
		(void)curl_multi_poll(http->multi, NULL, 0, sleep_ms, NULL);
		(void)curl_multi_perform(http->multi, &active);
		collect(http);
	}
	/* After the stop, no other thread touches the queue. */
	LIST_FOREACH (&http->running, it)
		detach(http, LIST_ENTRY(it, struct transfer, link));
	list_splice(&http->running, &http->waiting);
	finish_all(&http->running, ERR_CLOSED, "shutting down");
	return NULL;
}

/* ---- the client ---- */

struct io_http *io_http_new(const char *name, unsigned parallel)
{
	struct io_http *http = mem_zalloc(1, sizeof(*http));

	MUST(parallel > 0);
	MUST(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
	mutex_init(&http->lock);
	http->name = name;
	http->parallel = parallel;
	list_init(&http->waiting);
	list_init(&http->running);
	return http;
}

void io_http_stop(struct io_http *http)
{
	mutex_lock(&http->lock);
	http->stopped = true;
	if (http->multi)
		(void)curl_multi_wakeup(http->multi);
	mutex_unlock(&http->lock);
}

void io_http_free(struct io_http **httpp)
{
	struct io_http *http = *httpp;

	if (!http)
		return;
	io_http_stop(http);
	if (http->multi) {
		sys_thread_join(http->thread);
		(void)curl_multi_cleanup(http->multi);
	}
	mutex_fini(&http->lock);
	curl_global_cleanup();
	mem_free(http);
	*httpp = NULL;
}

/* False: libcurl has no descriptors by which to wake the thread. */
static bool start_thread(struct io_http *http)
{
	CURLM *multi = curl_multi_init();

	if (!multi || curl_multi_wakeup(multi) != CURLM_OK) {
		(void)curl_multi_cleanup(multi);
		return false;
	}
	(void)curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS,
				(long)http->parallel);
	http->multi = multi;
	sys_thread_start(&http->thread, http->name, serve, http);
	return true;
}

static void enqueue(struct io_http *http, struct transfer *transfer)
{
	enum err err = ERR_BUSY;
	const char *why = NULL;

	mutex_lock(&http->lock);
	if (http->stopped) {
		err = ERR_CLOSED;
		why = "shutting down";
	} else if (!fixed_pool_admits(POOL_HTTP_REQUESTS, http->waiting_count,
				      IO_HTTP_WAITING_MAX)) {
		why = "too many requests are waiting";
	} else if (!http->multi && !start_thread(http)) {
		why = "too many open files";
	} else {
		list_append(&http->waiting, &transfer->link);
		http->waiting_count++;
		(void)curl_multi_wakeup(http->multi);
	}
	mutex_unlock(&http->lock);
	if (why)
		finish(transfer, err, why);
}

void io_http_start(struct io_http *http, const struct io_http_request *request,
		   struct io_http_call *call, struct executor *home,
		   task_run *done)
{
	struct transfer *transfer = mem_zalloc(1, sizeof(*transfer));
	const char *fault = request_fault(request);

	MUST(request->timeout_ms > 0 && request->timeout_ms <= INT_MAX);
	call->response = (struct io_http_response){ 0 };
	list_init(&transfer->link);
	transfer->call = call;
	transfer->home = home;
	transfer->done = done;
	transfer->deadline_ms = now_ms() + request->timeout_ms;
	transfer->body_max =
		request->body_max ? request->body_max : IO_HTTP_BODY_MAX;
	if (fault) {
		finish(transfer, ERR_INVALID, fault);
		return;
	}
	prepare(transfer, request);
	enqueue(http, transfer);
}

void io_http_wait_all(struct io_http *http,
		      const struct io_http_request *requests, size_t count,
		      struct io_http_call *calls)
{
	struct sys_waiter waiter;

	sys_waiter_init(&waiter);
	for (size_t i = 0; i < count; i++)
		io_http_start(http, &requests[i], &calls[i], &waiter.executor,
			      NULL);
	sys_waiter_finish(&waiter, count);
}

void io_http_wait(struct io_http *http, const struct io_http_request *request,
		  struct io_http_response *response_r)
{
	struct io_http_call call;

	io_http_wait_all(http, request, 1, &call);
	*response_r = call.response;
}
