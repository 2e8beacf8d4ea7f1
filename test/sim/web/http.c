#include "http.h"

#include <stdlib.h>

#include "base/text/base64.h"
#include "../fail.h"

#define HEX 16

static struct web_response response;
static struct slice status_line;

void web_send(struct member *member, const struct web_request *request,
	      member_step *then)
{
	struct buf login = { 0 };
	struct buf encoded = { 0 };

	buf_printf(&login, "u%u:secret", request->user);
	base64_encode(buf_slice(&login), &encoded);
	member->then = then;
	member_send(member,
		    "%s %s HTTP/1.1\r\nHost: n%u\r\nAuthorization: Basic %s\r\n"
		    "%sContent-Length: %zu\r\n\r\n%.*s",
		    request->method, request->path, member->node,
		    buf_cstr(&encoded), request->fields ? request->fields : "",
		    request->body.len, (int)request->body.len,
		    request->body.len ? (const char *)request->body.data : "");
	buf_fini(&login);
	buf_fini(&encoded);
}

const struct web_response *web_response(void)
{
	return &response;
}

void web_give_up(struct member *member)
{
	struct buf why = { 0 };

	buf_add_slice(&why, status_line);
	buf_add_str(&why, ": ");
	buf_add_slice(&why, slice_trim(response.body));
	member_end(member, OUTCOME_NOT_DONE, buf_slice(&why));
	buf_fini(&why);
}

/* Each of these is false if more input is needed. */

static bool take_line(struct slice *in, struct slice *line_r)
{
	if (slice_find(*in, '\n') == in->len)
		return false;
	*line_r = slice_trim(slice_cut(in, '\n'));
	return true;
}

static bool take_bytes(struct slice *in, uint64_t len, struct buf *body)
{
	if (in->len < len)
		return false;
	buf_add(body, in->data, len);
	*in = slice_from(*in, len);
	return true;
}

static bool take_chunks(struct slice *in, struct buf *body)
{
	struct slice line;
	uint64_t len;

	do {
		if (!take_line(in, &line))
			return false;
		len = strtoull((const char *)line.data, NULL, HEX);
		if (!take_bytes(in, len, body) || !take_line(in, &line))
			return false;
	} while (len > 0);
	return true;
}

static bool take_response(struct slice *in, struct buf *body, bool *closes_r)
{
	bool is_chunked = false;
	uint64_t number = 0;
	struct slice line;

	if (!take_line(in, &status_line))
		return false;
	line = status_line;
	if (!slice_eq(slice_cut(&line, ' '), SLICE_LIT("HTTP/1.1")) ||
	    !slice_to_u64(slice_cut(&line, ' '), UINT16_MAX, &number))
		fail("not an HTTP response: %.*s", SLICE_FMT(status_line));
	response = (struct web_response){ .status = (unsigned)number };
	number = 0;
	while (take_line(in, &line)) {
		struct slice name = slice_cut(&line, ':');
		struct slice value = slice_trim(line);

		if (name.len == 0)
			return is_chunked ? take_chunks(in, body)
					  : take_bytes(in, number, body);
		if (slice_eq_nocase(name, SLICE_LIT("Content-Length")))
			(void)slice_to_u64(value, UINT32_MAX, &number);
		else if (slice_eq_nocase(name, SLICE_LIT("Transfer-Encoding")))
			is_chunked = true;
		else if (slice_eq_nocase(name, SLICE_LIT("Connection")))
			*closes_r = slice_eq_nocase(value, SLICE_LIT("close"));
		else if (slice_eq_nocase(name, SLICE_LIT("ETag")))
			response.etag = value;
	}
	return false;
}

void web_input(struct member *member)
{
	struct slice in = buf_slice(&member->in);
	struct buf body = { 0 };
	bool closes = false;

	if (take_response(&in, &body, &closes)) {
		if (in.len > 0 || !member->is_busy)
			fail("n%u sends a response without a request: %.*s",
			     member->node, SLICE_FMT(status_line));
		response.body = slice_str(buf_cstr(&body));
		member->then(member);
		buf_clear(&member->in);
		if (closes)
			member_close(member);
	}
	buf_fini(&body);
}
