/*
 * Reads the body of a page's request, and calls the page (http_page.h).
 */
#include "server/protocols/http/http_page.h"

#include "base/digest.h"
#include "base/mem.h"

/* One page on one connection. */
struct visit {
	struct http_link *link;
	const struct http_page *page;
	enum {
		IDLE,
		READING,
		SERVING
	} state;
	struct http_page_request request;
	struct buf body; /* may hold a password */
	struct task task;
};

static void *open_visit(struct http_host *host)
{
	struct visit *visit = mem_zalloc(1, sizeof(*visit));

	visit->link = http_link_of(host);
	visit->page = (const struct http_page *)host->current;
	return visit;
}

static void respond(void *owner, void *response)
{
	struct visit *visit = owner;

	http_exchange_respond(visit->link->host.exchange, response);
	secret_fini(&visit->body);
	visit->state = IDLE;
}

void http_page_respond(struct http_page_request *request,
		       const struct http_response *response)
{
	struct http_response copy = *response;

	dialog_answer(request->gate->dialog, &copy);
}

static void on_head(void *owner, const struct http_request *http)
{
	struct visit *visit = owner;

	visit->request.http = http;
	visit->state = READING;
	http_exchange_read(visit->link->host.exchange, HTTP_PAGE_BODY_MAX);
}

static void on_data(void *owner, struct slice data)
{
	buf_add_slice(&((struct visit *)owner)->body, data);
}

static void serve(struct task *task)
{
	struct visit *visit = container_of(task, struct visit, task);

	visit->page->serve(&visit->request);
}

/* The page runs in a later turn, as its response may free the connection. */
static void on_end(void *owner)
{
	struct visit *visit = owner;
	struct http_page_request *request = &visit->request;
	struct server_link *head = &visit->link->dialog.head;

	visit->state = SERVING;
	request->gate = &visit->link->gate;
	request->body = buf_slice(&visit->body);
	request->is_private =
		http_gate_take_origin(request->gate, request->http);
	head->client.commands++;
	task_post(head->loop->executor, &visit->task, serve);
}

static void on_failed(void *owner, unsigned status)
{
	const struct visit *visit = owner;
	struct server_link *head = &visit->link->dialog.head;
	const struct http_field retry = { SLICE_LIT("Retry-After"),
					  SLICE_LIT(HTTP_RETRY_AFTER_S) };
	struct log_event event;

	head->client.commands++;
	client_event(&head->client, "refused", &event);
	log_event_number(&event, "status", status);
	log_event_text(&event, "path", visit->request.http->path);
	client_log_refusal(head->loop, &event);
	respond(owner, &(struct http_response){ .status = status,
						.fields = &retry,
						.field_count = status == 503 });
}

static bool is_busy(const void *owner)
{
	return ((const struct visit *)owner)->state == SERVING;
}

static size_t memory(const void *owner)
{
	return ((const struct visit *)owner)->body.cap;
}

static void stop(void *owner, bool at_once unused_arg)
{
	if (((struct visit *)owner)->state == READING)
		on_failed(owner, 503);
}

static void close_visit(void *owner)
{
	struct http_host *host = &((struct visit *)owner)->link->host;

	mem_free(owner);
	http_host_closed(host);
}

static const struct http_exchange_ops requests = { on_head, on_data, on_end,
						   on_failed };

const struct http_service_ops http_page_ops = {
	.http = &requests,
	.open = open_visit,
	.answer = respond,
	.is_busy = is_busy,
	.memory = memory,
	.stop = stop,
	.close = close_visit,
};
