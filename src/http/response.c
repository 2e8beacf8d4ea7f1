/*
 * Writes HTTP responses. No value can end its field or add another one.
 */
#include "http/response.h"

#include <time.h>

#include "base/panic.h"
#include "base/text/percent.h"
#include "base/time/calendar.h"

const char *http_phrase(unsigned status)
{
	static const struct {
		unsigned status;
		const char *phrase;
	} phrases[] = {
		{ 200, "OK" },
		{ 201, "Created" },
		{ 204, "No Content" },
		{ 206, "Partial Content" },
		{ 207, "Multi-Status" },
		{ 301, "Moved Permanently" },
		{ 304, "Not Modified" },
		{ 400, "Bad Request" },
		{ 401, "Unauthorized" },
		{ 403, "Forbidden" },
		{ 404, "Not Found" },
		{ 405, "Method Not Allowed" },
		{ 408, "Request Timeout" },
		{ 409, "Conflict" },
		{ 412, "Precondition Failed" },
		{ 413, "Content Too Large" },
		{ 414, "URI Too Long" },
		{ 415, "Unsupported Media Type" },
		{ 416, "Range Not Satisfiable" },
		{ 417, "Expectation Failed" },
		{ 422, "Unprocessable Content" },
		{ 424, "Failed Dependency" },
		{ 428, "Precondition Required" },
		{ 429, "Too Many Requests" },
		{ 431, "Request Header Fields Too Large" },
		{ 500, "Internal Server Error" },
		{ 501, "Not Implemented" },
		{ 503, "Service Unavailable" },
		{ 504, "Gateway Timeout" },
		{ 505, "HTTP Version Not Supported" },
		{ 507, "Insufficient Storage" },
	};

	for (size_t i = 0; i < ARRAY_LEN(phrases); i++)
		if (phrases[i].status == status)
			return phrases[i].phrase;
	PANIC("HTTP status %u", status);
}

/* RFC 9110 section 5.6.7; strftime would depend on the locale. */
void http_add_date(int64_t now_s, struct buf *out)
{
	static const char days[] = "SunMonTueWedThuFriSat";
	time_t seconds = (time_t)now_s;
	struct tm utc;

	if (!gmtime_r(&seconds, &utc))
		return;
	buf_printf(out, "%.3s, %02d %.3s %04d %02d:%02d:%02d GMT",
		   &days[(size_t)utc.tm_wday * 3], utc.tm_mday,
		   calendar_month_name(utc.tm_mon + 1), utc.tm_year + 1900,
		   utc.tm_hour, utc.tm_min, utc.tm_sec);
}

static void add_field(const struct http_field *field, struct buf *out)
{
	buf_add_slice(out, field->name);
	buf_add_str(out, ": ");
	percent_encode_some(field->value, "", out);
	buf_add_str(out, "\r\n");
}

static void add_start(const struct http_response *response,
		      const struct http_framing *framing, struct buf *out)
{
	bool has_policy = false;

	buf_printf(out, "HTTP/1.1 %u %s\r\nDate: ", response->status,
		   http_phrase(response->status));
	http_add_date(framing->now_s, out);
	buf_add_str(out, "\r\n");
	for (size_t i = 0; i < response->field_count; i++) {
		add_field(&response->fields[i], out);
		has_policy |= slice_eq(response->fields[i].name,
				       SLICE_LIT("Cache-Control"));
	}
	if (!has_policy)
		buf_add_str(out, "Cache-Control: no-store\r\n");
}

static void add_type(const struct http_response *response, struct buf *out)
{
	buf_printf(out, "Content-Type: %s\r\n",
		   response->type ? response->type
				  : "text/plain; charset=utf-8");
}

static void add_end(const struct http_framing *framing, struct buf *out)
{
	buf_printf(out, "Connection: %s\r\n\r\n",
		   framing->keep_alive ? "keep-alive" : "close");
}

void http_response_write(const struct http_response *response,
			 const struct http_framing *framing, struct buf *out)
{
	struct buf status = { 0 };
	struct slice body = response->body;

	add_start(response, framing, out);
	if (response->status == 204 || response->status == 304) {
		add_end(framing, out);
		return;
	}
	if (body.len == 0 && !response->is_empty) {
		buf_printf(&status, "%u %s\n", response->status,
			   http_phrase(response->status));
		body = buf_slice(&status);
	}
	if (body.len > 0)
		add_type(response, out);
	buf_printf(out, "Content-Length: %zu\r\n", body.len);
	add_end(framing, out);
	if (!framing->head_only)
		buf_add_slice(out, body);
	buf_fini(&status);
}

void http_response_begin(const struct http_response *response,
			 const struct http_framing *framing, bool chunked,
			 struct buf *out)
{
	add_start(response, framing, out);
	add_type(response, out);
	if (chunked)
		buf_add_str(out, "Transfer-Encoding: chunked\r\n");
	add_end(framing, out);
}
