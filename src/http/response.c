/*
 * Writes HTTP responses. No value can end its field or add another one.
 */
#include "http/response.h"

#include <time.h>

#include "base/panic.h"

static const char *phrase_of(unsigned status)
{
	static const struct {
		unsigned status;
		const char *phrase;
	} phrases[] = {
		{ 200, "OK" },
		{ 400, "Bad Request" },
		{ 401, "Unauthorized" },
		{ 403, "Forbidden" },
		{ 404, "Not Found" },
		{ 405, "Method Not Allowed" },
		{ 408, "Request Timeout" },
		{ 413, "Content Too Large" },
		{ 414, "URI Too Long" },
		{ 429, "Too Many Requests" },
		{ 431, "Request Header Fields Too Large" },
		{ 503, "Service Unavailable" },
		{ 505, "HTTP Version Not Supported" },
	};

	for (size_t i = 0; i < ARRAY_LEN(phrases); i++)
		if (phrases[i].status == status)
			return phrases[i].phrase;
	PANIC("HTTP status %u", status);
}

/* RFC 9110 section 5.6.7; strftime would depend on the locale. */
static void add_date(int64_t now_s, struct buf *out)
{
	static const char days[] = "SunMonTueWedThuFriSat";
	static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
	time_t seconds = (time_t)now_s;
	struct tm utc;

	if (!gmtime_r(&seconds, &utc))
		return;
	buf_printf(out, "Date: %.3s, %02d %.3s %04d %02d:%02d:%02d GMT\r\n",
		   &days[(size_t)utc.tm_wday * 3], utc.tm_mday,
		   &months[(size_t)utc.tm_mon * 3], utc.tm_year + 1900,
		   utc.tm_hour, utc.tm_min, utc.tm_sec);
}

static void add_field(const struct http_field *field, struct buf *out)
{
	buf_add_slice(out, field->name);
	buf_add_str(out, ": ");
	for (size_t i = 0; i < field->value.len; i++) {
		uint8_t byte = field->value.data[i];

		if (byte >= ' ' && byte <= '~')
			buf_add_octet(out, byte);
		else
			buf_printf(out, "%%%02X", byte);
	}
	buf_add_str(out, "\r\n");
}

void http_response_write(const struct http_response *response,
			 const struct http_framing *framing, struct buf *out)
{
	struct buf status = { 0 };
	struct slice body = response->body;

	buf_printf(&status, "%u %s", response->status,
		   phrase_of(response->status));
	buf_printf(out, "HTTP/1.1 %s\r\n", buf_cstr(&status));
	buf_add_octet(&status, '\n');
	if (body.len == 0)
		body = buf_slice(&status);
	add_date(framing->now_s, out);
	for (size_t i = 0; i < response->field_count; i++)
		add_field(&response->fields[i], out);
	buf_printf(out,
		   "Cache-Control: no-store\r\n"
		   "Content-Type: %s\r\n"
		   "Content-Length: %zu\r\n"
		   "Connection: %s\r\n\r\n",
		   response->type ? response->type
				  : "text/plain; charset=utf-8",
		   body.len, framing->keep_alive ? "keep-alive" : "close");
	if (!framing->head_only)
		buf_add_slice(out, body);
	buf_fini(&status);
}
