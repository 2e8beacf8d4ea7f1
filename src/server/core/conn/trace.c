/*
 * The traces of this node (trace.h).
 */
#include "server/core/conn/trace.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/text/log_fields.h"
#include "base/threads/mutex.h"
#include "imap/trace/reply_mask.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/core/conn/loop.h"

#define CHECK_MS 250
#define UNTAGGED_PERIOD_MS 1000

enum trace_state {
	TRACE_UNUSED,
	TRACE_RUNNING,
	TRACE_ENDED, /* its last lines can still be read */
};

struct trace {
	enum trace_state state;
	uint8_t id[TRACE_ID_SIZE];
	struct buf user;
	struct buf domain;
	uint64_t until_ms; /* monotonic, as is the next */
	uint64_t read_ms;
	struct buf ring; /* as in a page */
	uint64_t first;  /* the number of its first line */
};

struct traces {
	struct node *node;
	struct timer timer;
	atomic_uint running;
	atomic_uint changes; /* of which traces run */

	pthread_mutex_t lock;
	struct trace at[TRACES_MAX];
};

static uint64_t now_ms(const struct traces *traces)
{
	return clock_mono_ms(io_loop_clock(traces->node->main));
}

static void set_state(struct traces *traces, struct trace *trace,
		      enum trace_state state)
{
	traces->running += state == TRACE_RUNNING;
	traces->running -= trace->state == TRACE_RUNNING;
	traces->changes++;
	trace->state = state;
	if (state != TRACE_UNUSED)
		return;
	buf_fini(&trace->user);
	buf_fini(&trace->domain);
	buf_fini(&trace->ring);
	trace->first = 0;
}

static void check_times(struct timer *timer)
{
	struct traces *traces = container_of(timer, struct traces, timer);
	uint64_t unread_ms = TUNED(trace_unread_ms, TRACE_UNREAD_MS);
	bool has_any = false;

	mutex_lock(&traces->lock);
	for (struct trace *trace = traces->at; trace < traces->at + TRACES_MAX;
	     trace++) {
		if (trace->state == TRACE_UNUSED)
			continue;
		if (now_ms(traces) - trace->read_ms >= unread_ms)
			set_state(traces, trace, TRACE_UNUSED);
		else if (trace->state == TRACE_RUNNING &&
			 now_ms(traces) >= trace->until_ms)
			set_state(traces, trace, TRACE_ENDED);
		has_any = true;
	}
	mutex_unlock(&traces->lock);
	if (has_any)
		timer_set(io_loop_timers(traces->node->main), timer, CHECK_MS);
}

struct traces *traces_new(struct node *node)
{
	struct traces *traces = mem_zalloc(1, sizeof(*traces));

	traces->node = node;
	timer_init(&traces->timer, check_times);
	/* tidy: allow mutex_init: any thread logs, and must not wait */
	mutex_init(&traces->lock);
	return traces;
}

void traces_stop(struct traces *traces)
{
	timer_stop(io_loop_timers(traces->node->main), &traces->timer);
}

void traces_free(struct traces *_Atomic *tracesp)
{
	struct traces *traces = *tracesp;

	*tracesp = NULL;
	traces_stop(traces);
	for (size_t i = 0; i < TRACES_MAX; i++)
		set_state(traces, &traces->at[i], TRACE_UNUSED);
	mutex_fini(&traces->lock);
	mem_free(traces);
}

/* ---- starting and reading ---- */

static struct trace *find(struct traces *traces, struct trace_name name)
{
	for (struct trace *trace = traces->at; trace < traces->at + TRACES_MAX;
	     trace++)
		if (trace->state != TRACE_UNUSED &&
		    secret_eq(slice_of(trace->id, TRACE_ID_SIZE), name.id) &&
		    slice_eq(buf_slice(&trace->user), name.user))
			return trace;
	return NULL;
}

/* NULL: a limit is reached. One that has ended is taken only if need be. */
static struct trace *find_room(struct traces *traces, struct slice domain)
{
	struct trace *room = NULL;
	unsigned of_domains = 0;
	unsigned of_domain = 0;

	for (struct trace *trace = traces->at; trace < traces->at + TRACES_MAX;
	     trace++) {
		if (trace->state == TRACE_RUNNING) {
			of_domains += trace->domain.len > 0;
			of_domain +=
				slice_eq(buf_slice(&trace->domain), domain);
		} else if (!room || trace->state == TRACE_UNUSED ||
			   (room->state == TRACE_ENDED &&
			    trace->until_ms < room->until_ms)) {
			room = trace;
		}
	}
	return domain.len > 0 && (of_domains >= TRACES_OF_DOMAINS_MAX ||
				  of_domain >= TRACES_OF_DOMAIN_MAX)
		       ? NULL
		       : room;
}

enum err trace_start(struct traces *traces, struct trace_name name,
		     struct slice domain, uint64_t duration_ms)
{
	struct trace *trace;

	MUST(name.id.len == TRACE_ID_SIZE && duration_ms <= TRACE_LONGEST_MS);
	mutex_lock(&traces->lock);
	trace = find(traces, name);
	if (!trace && (trace = find_room(traces, domain))) {
		set_state(traces, trace, TRACE_UNUSED);
		memcpy(trace->id, name.id.data, TRACE_ID_SIZE);
		buf_set(&trace->user, name.user);
		buf_set(&trace->domain, domain);
		trace->read_ms = now_ms(traces);
		trace->until_ms = trace->read_ms + duration_ms;
		set_state(traces, trace, TRACE_RUNNING);
	}
	mutex_unlock(&traces->lock);
	if (!timer_is_set(&traces->timer))
		timer_set(io_loop_timers(traces->node->main), &traces->timer,
			  CHECK_MS);
	return trace ? ERR_NONE : ERR_LIMIT;
}

/* Takes a line with its time off a ring. */
static struct slice cut_line(struct slice *lines)
{
	struct unpack in = unpack_of(*lines);
	struct slice line = *lines;

	(void)unpack_u64(&in);
	(void)unpack_bytes(&in, LOG_EVENT_MAX);
	MUST(unpack_ok(&in));
	*lines = in.rest;
	return slice_first(line, line.len - in.rest.len);
}

static void fill_page(const struct trace *trace, struct trace_page *page)
{
	struct slice rest = buf_slice(&trace->ring);
	uint64_t number = trace->first;

	page->dropped = number > page->next ? number - page->next : 0;
	for (; rest.len > 0 && page->lines.len < page->bytes_max; number++) {
		struct slice line = cut_line(&rest);

		if (number >= page->next)
			buf_add_slice(&page->lines, line);
	}
	page->next = number;
	page->has_more = rest.len > 0;
	page->has_ended = trace->state == TRACE_ENDED;
}

enum err trace_read(struct traces *traces, struct trace_name name,
		    struct trace_page *page)
{
	struct trace *trace;

	mutex_lock(&traces->lock);
	trace = find(traces, name);
	if (trace) {
		trace->read_ms = now_ms(traces);
		fill_page(trace, page);
	}
	mutex_unlock(&traces->lock);
	return trace ? ERR_NONE : ERR_NOTFOUND;
}

/* ---- taking lines ---- */

static bool wants(const struct trace *trace, const struct buf *user)
{
	return trace->state == TRACE_RUNNING &&
	       slice_eq(buf_slice(&trace->user), buf_slice(user));
}

static void add_line(struct trace *trace, uint64_t time_ms, struct slice line)
{
	struct slice rest;

	pack_u64(&trace->ring, time_ms);
	pack_bytes(&trace->ring, line);
	if (trace->ring.len <= TRACE_RING_MAX)
		return;
	for (rest = buf_slice(&trace->ring); rest.len > TRACE_RING_MAX / 4 * 3;
	     trace->first++)
		(void)cut_line(&rest);
	buf_drop(&trace->ring, trace->ring.len - rest.len);
}

void traces_take(struct node *node, struct slice line)
{
	struct traces *traces = node->server->traces;
	struct log_fields fields;
	struct buf user = { 0 };
	uint64_t time_ms;

	if (!traces || traces->running == 0 ||
	    slice_has_prefix(line, SLICE_LIT("event=admin ")) ||
	    !log_fields_read(line, &fields))
		return;
	user_names_add_key(node->settings, log_fields_get(&fields, "user"),
			   &user);
	time_ms = node_time_ms(node);
	mutex_lock(&traces->lock);
	for (size_t i = 0; i < TRACES_MAX; i++)
		if (wants(&traces->at[i], &user))
			add_line(&traces->at[i], time_ms, line);
	mutex_unlock(&traces->lock);
	buf_fini(&user);
}

/* ---- connections ---- */

bool trace_is_on(struct server_link *link)
{
	const struct node *node = link->loop->node;
	struct traces *traces = node->server->traces;
	struct client *client = &link->client;
	struct buf user = { 0 };

	if (!traces || traces->running == 0 || client->user_id == 0)
		return false;
	if (client->trace.changes == traces->changes &&
	    client->trace.user_id == client->user_id)
		return client->trace.is_on;
	user_names_add_key(node->settings, buf_slice(&client->user), &user);
	mutex_lock(&traces->lock);
	client->trace.changes = traces->changes;
	client->trace.user_id = client->user_id;
	client->trace.is_on = false;
	for (size_t i = 0; i < TRACES_MAX; i++)
		client->trace.is_on |= wants(&traces->at[i], &user);
	mutex_unlock(&traces->lock);
	buf_fini(&user);
	return client->trace.is_on;
}

void trace_line(const struct server_link *link, const char *event,
		struct slice text)
{
	struct log_event line;

	client_event(&link->client, event, &line);
	client_add_user(&link->client, &line);
	log_event_text(&line, "text", text);
	log_event_tap(&line);
}

struct trace_replies {
	struct reply_mask mask;
	struct buf line;
	uint64_t since_ms;
	uint64_t untagged; /* since then */
};

/* The count comes before the next line that is shown. */
static void report_left_out(struct trace_replies *replies,
			    const struct server_link *link, uint64_t now)
{
	struct buf text = { 0 };

	if (replies->untagged > TRACE_UNTAGGED_MAX) {
		buf_printf(&text, "(%" PRIu64 " more untagged responses)",
			   replies->untagged - TRACE_UNTAGGED_MAX);
		trace_line(link, "reply", buf_slice(&text));
		buf_fini(&text);
	}
	replies->untagged = 0;
	replies->since_ms = now;
}

void trace_replies(struct trace_replies **repliesp, struct server_link *link,
		   bool is_between, struct slice bytes)
{
	struct trace_replies *replies = *repliesp;
	enum reply_line kind;
	uint64_t now;

	if (!trace_is_on(link)) {
		trace_replies_free(repliesp);
		return;
	}
	if (!replies && !is_between)
		return;
	if (!replies)
		*repliesp = replies = mem_zalloc(1, sizeof(*replies));
	now = clock_mono_ms(io_loop_clock(link->loop->io));
	while ((kind = reply_mask_next(&replies->mask, &bytes,
				       &replies->line)) != REPLY_NONE) {
		if (kind == REPLY_TAGGED ||
		    now - replies->since_ms >= UNTAGGED_PERIOD_MS)
			report_left_out(replies, link, now);
		if (kind == REPLY_TAGGED ||
		    ++replies->untagged <= TRACE_UNTAGGED_MAX)
			trace_line(link, "reply", buf_slice(&replies->line));
	}
}

void trace_replies_free(struct trace_replies **repliesp)
{
	if (!*repliesp)
		return;
	buf_fini(&(*repliesp)->line);
	mem_free(*repliesp);
	*repliesp = NULL;
}
