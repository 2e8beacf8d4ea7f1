/*
 * `murderctl log search` and `session trace`: events as lines of text.
 */
#include <inttypes.h>
#include <time.h>

#include "base/log_event.h"
#include "cmd/ctl_command.h"

#define POLL_NS (500L * 1000 * 1000)

/*
 * Appends the fields whose key is, or is not, among `keys`. They are quoted as
 * in the log, so no client's text can drive the terminal.
 */
static void add_fields(const json_t *row, const char *keys, bool among,
		       struct buf *out)
{
	json_t *fields = json_object_get(row, "fields");

	FIELD_EACH_KEY (fields, it) {
		const char *key = json_object_iter_key(it);
		struct log_event field;

		if (slice_has_word(slice_str(keys), slice_str(key)) != among)
			continue;
		field.len = 0;
		log_event_text(&field, key,
			       field_slice(json_object_iter_value(it)));
		buf_printf(out, " %.*s", (int)field.len, field.text);
	}
}

static void print_line(struct buf *line)
{
	printf("%s\n", buf_cstr(line));
	buf_fini(line);
}

/* ---- the history ---- */

static void print_event(void *state unused_arg, const json_t *row)
{
	struct buf line = { 0 };

	(void)ctl_expand(row, "{time:time_ms} {node} {event}", &line);
	add_fields(row, "conn proto ip port pid peer_uid", false, &line);
	add_fields(row, "conn proto ip", true, &line);
	print_line(&line);
}

static void print_period(const json_t *result, uint64_t count)
{
	if (count == 0)
		ctl_show(result,
			 "no events{if since_ms}; the history of all "
			 "nodes reaches back to {time:since_ms}{end}\n");
}

const struct ctl_listing ctl_listing_events = {
	.key = "events",
	.take = print_event,
	.end = print_period,
};

/* ---- a trace ---- */

static void print_traced(const json_t *row)
{
	struct buf line = { 0 };

	(void)ctl_expand(
		row,
		"{time:time_ms} {node} {if fields.conn}{fields.conn} "
		"{fields.proto} {end}{if event=command}C: {fields.text}"
		"{elif event=reply}S: {fields.text}{else}{event}{end}",
		&line);
	if (!json_object_get(json_object_get(row, "fields"), "text"))
		add_fields(row, "conn proto port pid user", false, &line);
	print_line(&line);
}

struct tracing {
	json_t *named; /* the nodes that were reported as missing */
	uint64_t dropped;
	uint64_t missing; /* in the last read */
};

static void print_read(const struct ctl *ctl, struct tracing *tracing,
		       const json_t *result)
{
	const json_t *item;

	FIELD_EACH (json_object_get(result, "lines"), item)
		(ctl->json ? ctl_print_json : print_traced)(item);
	(void)fflush(stdout);
	FIELD_EACH (json_object_get(result, "missing"), item) {
		const char *node = ctl_text(item, "node");

		if (!json_object_get(tracing->named, node))
			(void)tell(
				"the connections of node %s are not shown: %s",
				node, ctl_text(item, "reason"));
		field_mark(tracing->named, node, true);
	}
	if (ctl_number(result, "dropped") > 0)
		(void)tell("%" PRIu64 " lines were dropped",
			   ctl_number(result, "dropped"));
	tracing->dropped += ctl_number(result, "dropped");
	tracing->missing = ctl_number(result, "missing_count");
}

/* `args` has the user and the trace's id. */
static enum ctl_status follow(struct ctl *ctl, json_t *args,
			      struct tracing *tracing)
{
	const struct timespec pause = { .tv_nsec = POLL_NS };

	for (;;) {
		json_t *result;
		enum ctl_status status = ctl_call(ctl, "session.trace.read",
						  json_incref(args), &result);
		bool has_ended;

		if (status != CTL_DONE)
			return status;
		ctl_forget_shortfall(ctl);
		print_read(ctl, tracing, result);
		json_object_set(args, "cursor",
				json_object_get(result, "cursor"));
		has_ended = field_flag(result, "ended");
		json_decref(result);
		if (!ctl_flush_output())
			return CTL_NOT_DONE;
		if (has_ended)
			return CTL_DONE;
		/* tidy: allow nanosleep: the members are polled */
		nanosleep(&pause, NULL);
	}
}

enum ctl_status ctl_run_trace(struct ctl *ctl,
			      const struct ctl_invocation *line)
{
	json_t *args = ctl_request_args(line);
	struct tracing tracing = { 0 };
	enum ctl_status status;
	json_t *result;

	if (!args)
		return CTL_USAGE;
	status = ctl_call(ctl, "session.trace", json_incref(args), &result);
	if (status == CTL_DONE) {
		ctl_show_on(stderr, result,
			    "tracing until {time:until_ms}; Ctrl-C ends it\n");
		json_object_set(args, "id", json_object_get(result, "id"));
		json_decref(result);
		tracing.named = json_object();
		status = follow(ctl, args, &tracing);
		json_decref(tracing.named);
	}
	if (tracing.missing > 0 || tracing.dropped > 0)
		ctl_shortfall(ctl, "the trace is incomplete");
	json_decref(args);
	return status;
}
