/*
 * DAV on a connection: the session's functions for the driver, and its port
 * (dav_link.h).
 */
#include "server/protocols/dav/dav_link.h"

#include "base/mem.h"
#include "base/panic.h"
#include "dav/xml.h"
#include "io/clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/dialog_limits.h"
#include "server/core/conn/meters.h"
#include "server/protocols/dav/dav_guest.h"
#include "server/protocols/dav/dav_login.h"
#include "server/protocols/dav/dav_op.h"
#include "server/protocols/dav/dav_principals.h"
#include "server/protocols/dav/dav_site.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "server/protocols/dav/sharing/published.h"

struct dav_link {
	struct dialog dialog;
	struct dialog_core core;
	struct dav_port port;
	struct dav_gate gate;
	struct dav_caller caller;
	struct published_reader *reader; /* NULL: the client sent no link */
	struct dav_ask *ask;             /* under way */
	struct memory_read turn;         /* of that, unless it writes */
	struct task task;
	uint64_t began_us; /* the current request; 0: it needs no login */

	const struct dav_offer *offer;
	void *visit;    /* of its guest; NULL: that has had no request */
	bool is_guests; /* the last request */
	const struct dav_site *site; /* that has claimed the current request */
	struct dav_site_request site_request;
};

_Static_assert(DAV_METHODS == METERS_DAV_METHODS, "one meter for each method");

static struct dav_link *link_of(struct dav_port *port)
{
	return container_of(port, struct dav_link, port);
}

static struct dav_guest_state guest_state(const void *session)
{
	const struct dav_link *link = link_of(dav_session_port(session));

	return link->visit ? link->offer->guest->state(link->visit)
			   : (struct dav_guest_state){ .is_busy = false };
}

/* ---- the session, for the driver ---- */

static void core_up(struct dialog *dialog, uint64_t now_ms unused_arg)
{
	struct dav_link *link = container_of(dialog, struct dav_link, dialog);

	dav_gate_up(&link->gate);
	dialog->session = dav_session_new(&link->port,
					  io_loop_clock(dialog->head.loop->io));
}

static size_t core_feed(void *session, uint64_t now_ms unused_arg,
			struct slice in)
{
	return guest_state(session).discards ? in.len
					     : dav_session_feed(session, in);
}

static bool core_wants_input(const void *session)
{
	struct dav_guest_state guest = guest_state(session);

	return guest.discards ||
	       (!guest.pauses && dav_session_wants_input(session));
}

/* `ask` is a site's response, a request of the port, or NULL for a login. */
static void core_answer(void *session, uint64_t now_ms unused_arg, void *ask)
{
	const struct dav_link *link = link_of(dav_session_port(session));

	if (link->is_guests)
		return;
	if (link->site)
		dav_session_respond(session, ask);
	else if (ask)
		dav_session_answer(session);
	else
		dav_session_logged_in(session);
}

static void core_sent(void *session, uint64_t now_ms unused_arg)
{
	const struct dav_link *link = link_of(dav_session_port(session));

	if (link->is_guests)
		link->offer->guest->sent(link->visit);
	dav_session_sent(session);
}

static uint64_t core_tick(void *session, uint64_t now_ms unused_arg)
{
	return dav_session_tick(session);
}

static struct buf *core_output(void *session)
{
	return dav_session_output(session);
}

static bool core_closing(const void *session)
{
	return dav_session_closing(session);
}

static bool core_busy(const void *session)
{
	return dav_session_busy(session) || guest_state(session).is_busy;
}

static void end_session(void *session, const char *why, bool at_once)
{
	struct dav_link *link = link_of(dav_session_port(session));

	if (link->dialog.head.stream)
		client_set_bye(&link->dialog.head.client, why);
	dav_session_end(session);
	if (link->visit)
		link->offer->guest->stop(link->visit,
					 at_once || !link->dialog.head.stream);
}

static void core_shutdown(void *session, uint64_t now_ms unused_arg,
			  const char *why)
{
	end_session(session, why, false);
}

static void core_end(void *session, uint64_t now_ms unused_arg, const char *why)
{
	end_session(session, why, true);
}

static size_t core_memory(const void *session)
{
	return dav_session_memory(session) + guest_state(session).memory;
}

static void core_free(void *session)
{
	struct dav_session *freed = session;

	dav_session_free(&freed);
}

static void free_link(void *arg)
{
	struct dav_link *link = arg;

	server_link_leave(&link->dialog.head);
	mem_free(link);
}

static void core_ended(struct dialog *dialog)
{
	struct dav_link *link = container_of(dialog, struct dav_link, dialog);

	dav_gate_fini(&link->gate);
	published_reader_free(link->reader);
	if (link->visit)
		link->offer->guest->leave(link->visit, free_link, link);
	else
		free_link(link);
}

static const struct dialog_core core = {
	.protocol = "dav",
	.is_http = true,
	.up = core_up,
	.feed = core_feed,
	.wants_input = core_wants_input,
	.answer = core_answer,
	.sent = core_sent,
	.tick = core_tick,
	.output = core_output,
	.closing = core_closing,
	.busy = core_busy,
	.shutdown = core_shutdown,
	.end = core_end,
	.memory = core_memory,
	.free = core_free,
	.ended = core_ended,
};

/* ---- the port ---- */

static bool port_login(struct dav_port *port, struct dav_login *login)
{
	struct dav_link *link = link_of(port);

	link->began_us = io_clock_us();
	MUST(!link->reader);
	if (!login->by_link)
		return dav_gate_check(&link->gate, login);
	if (!dav_gate_take_origin(&link->gate, login->request)) {
		login->err = ERR_CANNOT;
		login->why = DAV_NOT_ENCRYPTED;
		return true;
	}
	link->reader = published_reader_new(&link->dialog, login);
	return false;
}

static bool port_schedules(struct dav_port *port)
{
	return schedule_is_on(link_of(port)->dialog.head.loop->node);
}

static struct memory_shares *shares_of(const struct dav_link *link)
{
	return link->dialog.head.loop->capacity->memory;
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
	dialog_answer(&link->dialog, &link->caller);
}

static void answered(void *owner)
{
	struct dav_link *link = owner;

	if (!dav_ask_writes(link->ask->kind)) {
		if (!dialog_limits_memory_fits(&link->dialog))
			lacks_memory(link->ask);
		memory_shares_end_read(shares_of(link), &link->turn);
	}
	dialog_answer(&link->dialog, &link->caller);
}

static void begin_ask(struct dav_link *link)
{
	link->caller.is_refreshed = dav_gate_take_refresh(&link->gate);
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

	if (link->dialog.head.stream) {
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

	task_post(link->dialog.head.loop->executor, &link->task, take_turn);
}

static void port_ask(struct dav_port *port, struct dav_ask *ask)
{
	struct dav_link *link = link_of(port);
	struct server_link *head = &link->dialog.head;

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
	if (!dialog_limits_memory_fits(&link->dialog)) {
		task_post(head->loop->executor, &link->task, refuse_ask);
	} else if (dav_ask_writes(ask->kind)) {
		dialog_expects(&link->dialog);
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

static void log_request(const struct server_link *head,
			const struct dav_outcome *outcome)
{
	bool refused = is_refusal(outcome->status);
	struct log_event event;

	client_event(&head->client, refused ? "refused" : "request", &event);
	log_event_str(&event, "command", dav_method_name(outcome->method));
	log_event_number(&event, "status", outcome->status);
	if (outcome->why)
		log_event_text(&event, "reason", slice_str(outcome->why));
	if (head->client.user_id &&
	    !slice_eq(outcome->path, SLICE_LIT(DAV_PUBLISHED)))
		log_event_text(&event, "user", buf_slice(&head->client.user));
	log_event_text(&event, "path", outcome->path);
	if (refused)
		client_log_refusal(head->loop, &event);
	else
		log_event_write(&event, LOG_LEVEL_DEBUG);
}

static void port_ended(struct dav_port *port, const struct dav_outcome *outcome)
{
	struct dav_link *link = link_of(port);
	struct server_link *head = &link->dialog.head;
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
	(void)dav_gate_take_refresh(&link->gate);
	log_request(head, outcome);
}

/* ---- sites ---- */

static bool port_claims(struct dav_port *port, struct slice path)
{
	struct dav_link *link = link_of(port);
	const struct settings *settings =
		link->dialog.head.loop->node->settings;
	const struct dav_site *site = link->offer->sites;

	while (site->has && !site->has(settings, path))
		site++;
	link->site = site->has ? site : NULL;
	return link->site != NULL;
}

static void run_site(struct task *task)
{
	struct dav_link *link = container_of(task, struct dav_link, task);

	link->site->serve(&link->site_request);
}

static void port_serve(struct dav_port *port, const struct http_request *http,
		       struct slice body)
{
	struct dav_link *link = link_of(port);

	link->site_request = (struct dav_site_request){
		.gate = &link->gate,
		.http = http,
		.body = body,
		.is_private = dav_gate_take_origin(&link->gate, http),
	};
	link->dialog.head.client.commands++;
	task_post(link->dialog.head.loop->executor, &link->task, run_site);
}

void dav_site_respond(struct dav_site_request *request,
		      const struct http_response *response)
{
	struct http_response copy = *response;

	dialog_answer(request->gate->dialog, &copy);
}

/* ---- the guest ---- */

static const struct http_exchange_ops *
port_divert(struct dav_port *port, struct http_exchange *exchange,
	    const struct http_request *http, void **owner_r)
{
	struct dav_link *link = link_of(port);
	const struct dav_guest *guest = link->offer->guest;

	link->is_guests = !link->offer->sites || guest->has(http->path);
	link->dialog.head.client.protocol =
		link->is_guests ? guest->protocol : link->core.protocol;
	if (!link->is_guests)
		return NULL;
	if (!link->visit)
		link->visit = guest->arrive(&link->gate, exchange);
	*owner_r = link->visit;
	return &guest->http;
}

/* ---- listeners ---- */

void dav_service_open(struct server *server unused_arg)
{
	xml_init();
}

void dav_link_accept(struct server *server, struct io_loop *io,
		     struct io_accepted *accepted, struct io_tls *tls,
		     const struct dav_offer *offer)
{
	struct server_loop *loop = server_loop_of(server, io);
	struct dav_link *link;

	if (loop->stop) {
		io_accepted_drop(accepted);
		return;
	}
	link = mem_zalloc(1, sizeof(*link));
	link->port = (struct dav_port){
		.login = port_login,
		.ask = port_ask,
		.ended = port_ended,
		.schedules = port_schedules,
		.claims = port_claims,
		.serve = port_serve,
		.divert = offer->guest ? port_divert : NULL,
	};
	link->offer = offer;
	link->core = core;
	if (offer->guest && !offer->sites)
		link->core.protocol = offer->guest->protocol;
	link->turn.granted = turn_granted;
	dav_gate_init(&link->gate, &link->dialog);
	dialog_accept(&link->dialog, &link->core, loop, accepted, tls);
}
