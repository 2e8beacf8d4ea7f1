/*
 * The port of a DAV session, and the session's functions for the host
 * (dav_link.h).
 */
#include "server/protocols/dav/dav_link.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/profile.h"
#include "dav/xml.h"
#include "io/clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/meters.h"
#include "server/protocols/dav/dav_op.h"
#include "server/protocols/dav/dav_principals.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/protocols/dav/sharing/published.h"
#include "server/protocols/http/http_link.h"

struct dav_link {
	struct http_link *http;
	struct dialog *dialog;
	struct dav_port port;
	struct dav_caller caller;
	struct published_reader *reader; /* NULL: the client sent no link */
	struct dav_ask *ask;             /* under way */
	struct memory_read turn;         /* of that, unless it writes */
	struct task task;
	uint64_t began_us; /* the current request; 0: it needs no login */
};

_Static_assert(DAV_METHODS == METERS_DAV_METHODS, "one meter for each method");

static struct dav_link *link_of(struct dav_port *port)
{
	return container_of(port, struct dav_link, port);
}

/* ---- the port ---- */

static bool port_login(struct dav_port *port, struct dav_login *login)
{
	struct dav_link *link = link_of(port);

	link->began_us = io_clock_us();
	MUST(!link->reader);
	if (!login->by_link)
		return http_gate_check(&link->http->gate, &login->http,
				       PROTOCOL_DAV);
	if (!http_gate_take_origin(&link->http->gate, login->http.request)) {
		login->http.err = ERR_CANNOT;
		login->http.why = HTTP_NOT_ENCRYPTED;
		return true;
	}
	link->reader = published_reader_new(link->dialog, login);
	return false;
}

static bool port_schedules(struct dav_port *port)
{
	return schedule_is_on(link_of(port)->dialog->head.loop->node);
}

static struct memory_shares *shares_of(const struct dav_link *link)
{
	return link->dialog->head.loop->capacity->memory;
}

static void lacks_memory(struct dav_ask *ask)
{
	ask->err = ERR_UNAVAILABLE;
	ask->refusal = DAV_REFUSED_NONE;
	ask->why = "The requests of this user take too much memory. Try again "
		   "when the others have finished.";
}

static void refuse_ask(struct task *task)
{
	struct dav_link *link = container_of(task, struct dav_link, task);

	lacks_memory(link->ask);
	dialog_answer(link->dialog, &link->caller);
}

static void answered(void *owner)
{
	struct dav_link *link = owner;

	if (!dav_ask_writes(link->ask->kind)) {
		if (!dialog_limits_memory_fits(link->dialog))
			lacks_memory(link->ask);
		memory_shares_end_read(shares_of(link), &link->turn);
	}
	dialog_answer(link->dialog, &link->caller);
}

static void begin_ask(struct dav_link *link)
{
	link->caller.is_refreshed = http_gate_take_refresh(&link->http->gate);
	if (link->ask->kind == DAV_ASK_PRINCIPALS)
		dav_principals_find(
			&link->caller,
			container_of(link->ask, struct dav_ask_principals, ask),
			answered, link);
	else
		dav_op_begin(&link->caller, link->ask, answered, link);
}

static void take_turn(struct task *task)
{
	struct dav_link *link = container_of(task, struct dav_link, task);

	if (link->dialog->head.stream) {
		begin_ask(link);
		return;
	}
	link->ask->err = ERR_UNAVAILABLE;
	answered(link);
}

/* On any thread. */
static void turn_granted(struct memory_read *turn)
{
	struct dav_link *link = container_of(turn, struct dav_link, turn);

	task_post(link->dialog->head.loop->executor, &link->task, take_turn);
}

static void port_ask(struct dav_port *port, struct dav_ask *ask)
{
	struct dav_link *link = link_of(port);
	struct server_link *head = &link->dialog->head;

	link->caller = (struct dav_caller){
		.node = head->loop->node,
		.loop = head->loop->io,
		.user = buf_slice(&head->client.user),
		.user_id = head->client.user_id,
		.link = head,
	};
	if (link->reader)
		link->caller = (struct dav_caller){
			.node = head->loop->node,
			.loop = head->loop->io,
			.reader = link->reader,
			.admin = true,
			.sight = DAV_AS_PUBLIC,
		};
	link->ask = ask;
	if (!dialog_limits_memory_fits(link->dialog)) {
		task_post(head->loop->executor, &link->task, refuse_ask);
	} else if (dav_ask_writes(ask->kind)) {
		dialog_expects(link->dialog);
		begin_ask(link);
	} else if (memory_shares_begin_read(shares_of(link), &link->turn,
					    link->reader
						    ? link->reader->share
						    : head->client.user_id)) {
		begin_ask(link);
	}
}

/* Clients get 401, 404, 405 and 412 in the ordinary course of things. */
static bool is_refusal(unsigned status)
{
	return status == 0 || (status >= 400 && status != 401 &&
			       status != 404 && status != 405 && status != 412);
}

static void log_request(struct server_link *head,
			const struct dav_outcome *outcome)
{
	bool refused = is_refusal(outcome->status);
	struct log_event event;

	client_event(&head->client, refused ? "refused" : "request", &event);
	log_event_str(&event, "command", dav_method_name(outcome->method));
	log_event_number(&event, "status", outcome->status);
	if (outcome->why)
		log_event_text(&event, "reason", slice_str(outcome->why));
	if (!slice_eq(outcome->path, SLICE_LIT(DAV_PUBLISHED)))
		client_add_user(&head->client, &event);
	log_event_text(&event, "path", outcome->path);
	if (refused)
		client_log_own_refusal(head, &event);
	else
		log_event_write(&event, LOG_LEVEL_DEBUG);
}

static void port_ended(struct dav_port *port, const struct dav_outcome *outcome)
{
	struct dav_link *link = link_of(port);
	struct server_link *head = &link->dialog->head;
	struct meters *meters = head->loop->meters;
	enum meters_dav result = METERS_DAV_OK;

	if (outcome->status == 0)
		result = METERS_DAV_UNKNOWN;
	else if (outcome->status >= 400)
		result = outcome->status < 500 ? METERS_DAV_REFUSED
					       : METERS_DAV_FAILED;
	head->client.commands++;
	meter_add(&meters->dav_requests[outcome->method][result], 1);
	if (link->began_us)
		meter_time(&meters->dav_time[outcome->method], link->began_us);
	link->began_us = 0;
	(void)http_gate_take_refresh(&link->http->gate);
	log_request(head, outcome);
}

/* ---- the service ---- */

static void *open_session(struct http_host *host)
{
	struct dav_link *link = mem_zalloc(1, sizeof(*link));

	link->http = http_link_of(host);
	link->dialog = &link->http->dialog;
	link->port = (struct dav_port){
		.login = port_login,
		.ask = port_ask,
		.ended = port_ended,
		.schedules = port_schedules,
	};
	link->turn.granted = turn_granted;
	return dav_session_new(&link->port, host->exchange);
}

/* `result` is NULL after a login. */
static void answer(void *session, void *result)
{
	if (result)
		dav_session_answer(session);
	else
		dav_session_logged_in(session);
}

static void sent(void *session)
{
	dav_session_sent(session);
}

static bool is_busy(const void *session)
{
	return dav_session_busy(session);
}

static size_t memory(const void *session)
{
	return dav_session_memory(session);
}

static void stop(void *session, bool at_once unused_arg)
{
	dav_session_end(session);
}

static void close_session(void *owner)
{
	struct dav_session *session = owner;
	struct dav_link *link = link_of(dav_session_port(session));
	struct http_host *host = &link->http->host;

	dav_session_free(&session);
	published_reader_free(link->reader);
	mem_free(link);
	http_host_closed(host);
}

static const struct http_service_ops ops = {
	.http = &dav_session_http,
	.open = open_session,
	.answer = answer,
	.sent = sent,
	.is_busy = is_busy,
	.memory = memory,
	.stop = stop,
	.close = close_session,
};

const struct http_service dav_service = { .ops = &ops, .protocol = "dav" };

void dav_service_open(struct server *server unused_arg)
{
	xml_init();
}
