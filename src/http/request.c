/*
 * Parses a request head with llhttp, or with its predecessor http_parser.
 *
 * The library gets the whole head in one call, so each callback has a whole
 * name or value. What only http_parser would accept is refused here, so that
 * all distributions answer alike.
 */
#include "http/request.h"

#ifdef HTTP_USE_LLHTTP
#include <llhttp.h>
typedef llhttp_t library_parser;
typedef llhttp_settings_t library_settings;
#else
#include <http_parser.h>
typedef http_parser library_parser;
typedef http_parser_settings library_settings;
#endif

struct parse {
	struct http_request *request;
	struct slice target;
	bool too_many_fields;
	bool complete;
	unsigned major;
};

/* ---- the library ---- */

static int on_target(library_parser *parser, const char *at, size_t len)
{
	struct parse *parse = parser->data;

	parse->target = slice_of(at, len);
	return 0;
}

static int on_name(library_parser *parser, const char *at, size_t len)
{
	struct parse *parse = parser->data;
	struct http_request *request = parse->request;

	if (request->field_count == HTTP_FIELDS_MAX) {
		parse->too_many_fields = true;
		return -1;
	}
	request->fields[request->field_count++].name = slice_of(at, len);
	return 0;
}

static int on_value(library_parser *parser, const char *at, size_t len)
{
	struct http_request *request = ((struct parse *)parser->data)->request;

	if (request->field_count == 0)
		return -1;
	request->fields[request->field_count - 1].value =
		slice_trim(slice_of(at, len));
	return 0;
}

static int on_head_end(library_parser *parser)
{
	struct parse *parse = parser->data;

	parse->complete = true;
	parse->major = parser->http_major;
	parse->request->minor = parser->http_minor;
#ifdef HTTP_USE_LLHTTP
	parse->request->keep_alive = llhttp_should_keep_alive(parser) != 0;
#else
	parse->request->keep_alive = http_should_keep_alive(parser) != 0;
#endif
	return 0;
}

/* An error after the head, as for an Upgrade field, does not matter. */
static void run_library(struct slice head, struct parse *parse)
{
	static const library_settings settings = {
		.on_url = on_target,
		.on_header_field = on_name,
		.on_header_value = on_value,
		.on_headers_complete = on_head_end,
	};
	/* Older libraries refuse the method QUERY, so they see a POST. */
	bool is_query = slice_eq(parse->request->method, SLICE_LIT("QUERY"));
	struct slice rest = slice_from(head, is_query ? strlen("QUERY") : 0);
	const char *text = (const char *)rest.data;
	library_parser parser;

#ifdef HTTP_USE_LLHTTP
	llhttp_init(&parser, HTTP_REQUEST, &settings);
	parser.data = parse;
	if (is_query)
		(void)llhttp_execute(&parser, "POST", strlen("POST"));
	(void)llhttp_execute(&parser, text, rest.len);
#else
	http_parser_init(&parser, HTTP_REQUEST);
	parser.data = parse;
	if (is_query)
		(void)http_parser_execute(&parser, &settings, "POST",
					  strlen("POST"));
	(void)http_parser_execute(&parser, &settings, text, rest.len);
#endif
}

/* ---- our own checks ---- */

/* No control character but tab and CRLF, and no folded line. */
static bool has_clean_lines(struct slice head)
{
	while (head.len > 0) {
		struct slice line = slice_cut(&head, '\n');

		if (!slice_cut_end(&line, '\r'))
			return false;
		if (line.len > 0 && line.data[0] <= ' ')
			return false;
		for (size_t i = 0; i < line.len; i++)
			if ((line.data[i] < ' ' && line.data[i] != '\t') ||
			    line.data[i] == 0x7f)
				return false;
	}
	return true;
}

/* Notes whether a body follows. False: the fields are malformed. */
static bool check_fields(struct http_request *request)
{
	unsigned hosts = 0;

	for (size_t i = 0; i < request->field_count; i++) {
		const struct http_field *field = &request->fields[i];
		uint64_t zero;

		if (field->name.len == 0 ||
		    field->name.data[field->name.len] != ':' ||
		    slice_find(field->name, ' ') < field->name.len)
			return false;
		if (slice_eq_nocase(field->name, SLICE_LIT("Host")))
			hosts++;
		if (slice_eq_nocase(field->name,
				    SLICE_LIT("Transfer-Encoding")) ||
		    (slice_eq_nocase(field->name,
				     SLICE_LIT("Content-Length")) &&
		     !slice_to_u64(field->value, 0, &zero)))
			request->has_body = true;
	}
	return hosts == 1 || (hosts == 0 && request->minor == 0);
}

/* The target may be a whole URL (RFC 9112 section 3.2.2). */
static void split_target(struct slice target, struct http_request *request)
{
	struct slice path = slice_cut(&target, '?');

	request->query = target;
	if (slice_has_prefix_nocase(path, SLICE_LIT("http://")) ||
	    slice_has_prefix_nocase(path, SLICE_LIT("https://"))) {
		path = slice_from(path, slice_find(path, '/') + 2);
		path = slice_from(path, slice_find(path, '/'));
	}
	request->path = path.len > 0 ? path : SLICE_LIT("/");
}

unsigned http_request_parse(struct slice head, struct http_request *request_r)
{
	struct parse parse = { .request = request_r };

	*request_r = (struct http_request){
		.method = slice_first(head, slice_find(head, ' ')),
	};
	if (!has_clean_lines(head))
		return 400;
	run_library(head, &parse);
	if (parse.target.len > HTTP_TARGET_MAX)
		return 414;
	if (parse.too_many_fields)
		return 431;
	if (!parse.complete)
		return 400;
	if (parse.major != 1)
		return 505;
	split_target(parse.target, request_r);
	return check_fields(request_r) ? 0 : 400;
}

/* ---- for handlers ---- */

bool http_request_field(const struct http_request *request, const char *name,
			struct slice *value_r)
{
	unsigned found = 0;

	for (size_t i = 0; i < request->field_count; i++) {
		if (!slice_eq_nocase(request->fields[i].name, slice_str(name)))
			continue;
		*value_r = request->fields[i].value;
		found++;
	}
	if (found != 1)
		*value_r = SLICE_LIT("");
	return found == 1;
}
