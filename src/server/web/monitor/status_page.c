/*
 * Serves the status page (status_page.h). The files are constant, and all that
 * varies is in the JSON, which the script inserts as text.
 */
#include "server/web/monitor/status_page.h"

#include "node/core/node.h"
#include "server/web/monitor/access.h"
#include "server/web/monitor/observer.h"

#define POLICY                                                      \
	"default-src 'none'; script-src 'self'; style-src 'self'; " \
	"connect-src 'self'; img-src data:; base-uri 'none'; "      \
	"form-action 'none'; frame-ancestors 'none'"

static void respond(struct monitor_link *link, const char *type,
		    struct slice body)
{
	const struct http_field fields[] = {
		{ SLICE_LIT("Content-Security-Policy"), SLICE_LIT(POLICY) },
		{ SLICE_LIT("X-Content-Type-Options"), SLICE_LIT("nosniff") },
	};

	monitor_link_respond(link, &(struct http_response){
					   .status = 200,
					   .fields = fields,
					   .field_count = ARRAY_LEN(fields),
					   .type = type,
					   .body = body,
				   });
}

static void respond_html(struct monitor_link *link)
{
	respond(link, "text/html; charset=utf-8",
		slice_str((const char *)status_page_file_html));
}

/* It holds no data, but the browser asks for the login here. */
void status_page_html(void *owner, const struct http_request *request)
{
	access_check(owner, request, ACCESS_PAGE, respond_html);
}

void status_page_css(void *owner, const struct http_request *request unused_arg)
{
	respond(owner, "text/css; charset=utf-8",
		slice_str((const char *)status_page_file_css));
}

void status_page_js(void *owner, const struct http_request *request unused_arg)
{
	respond(owner, "text/javascript; charset=utf-8",
		slice_str((const char *)status_page_file_js));
}

static void respond_data(struct monitor_link *link)
{
	const struct observer *observer = link->monitor->observer;
	struct clock *clock = io_loop_clock(observer->node->main);
	json_t *data = json_pack(
		"{s:I, s:I, s:O, s:O, s:o}", "now_ms",
		(json_int_t)clock_wall_ms(clock), "started_ms",
		(json_int_t)observer->started_ms, "status", observer->status,
		"events", observer->events.list, "history",
		history_json(&observer->history, clock_mono_ms(clock)));
	struct buf text = { 0 };

	(void)json_dump_callback(data, buf_add_piece, &text, JSON_COMPACT);
	respond(link, "application/json", buf_slice(&text));
	buf_fini(&text);
	json_decref(data);
}

static void data_granted(struct monitor_link *link)
{
	observer_await(link->monitor->observer, link, respond_data);
}

void status_page_data(void *owner, const struct http_request *request)
{
	access_check(owner, request, ACCESS_PAGE_DATA, data_granted);
}
