/*
 * The bytes that follow an admin request, and the waits that end when the
 * caller hangs up (admin.h, admin_call.h).
 */
#include "server/admin/admin_call.h"

#include "base/panic.h"

size_t admin_input(struct admin_call *call, struct slice in)
{
	return call->raw ? call->raw(call, in) : 0;
}

void admin_hang_up(struct admin_call *call)
{
	call->gone = true;
	(void)admin_input(call, SLICE_NONE);
}

bool admin_needs_hang_up(const struct admin_call *call)
{
	return call->raw && !call->stop;
}

bool admin_is_gone(const struct admin_call *call)
{
	return call->gone;
}

bool admin_poll_gone(struct admin_call *call)
{
	return call->gone ||
	       (call->sink->is_gone && call->sink->is_gone(call->sink));
}

void admin_resume(struct admin_call *call)
{
	if (call->sink->resume)
		call->sink->resume(call->sink);
}

void admin_set_raw(struct admin_call *call, admin_raw *raw)
{
	call->raw = raw;
	admin_resume(call);
}

/* ---- as waits of a table ---- */

/* The call may have ended when this returns. */
static void end_wait(struct admin_call *call, struct slice input, enum err err)
{
	call->awaits = ADMIN_AWAITS_NOTHING;
	call->input = input;
	flow_resume(&call->flow, err);
}

void admin_wake(struct admin_call *call, enum err err)
{
	if (call->awaits == ADMIN_AWAITS_EVENT ||
	    (err && call->awaits != ADMIN_AWAITS_NOTHING))
		end_wait(call, SLICE_NONE, err);
}

static size_t take_line(struct admin_call *call, struct slice in)
{
	size_t len = slice_find(in, '\n');

	if (call->line.len + len > ADMIN_INPUT_LINE_MAX) {
		end_wait(call, SLICE_NONE, ERR_LIMIT);
		return in.len;
	}
	buf_add_slice(&call->line, slice_first(in, len));
	if (len == in.len)
		return len;
	end_wait(call, buf_slice(&call->line), ERR_NONE);
	return len + 1;
}

static size_t take_input(struct admin_call *call, struct slice in)
{
	if (call->gone) {
		admin_wake(call, ERR_CLOSED);
		return 0;
	}
	if (call->awaits == ADMIN_AWAITS_LINE)
		return take_line(call, in);
	if (call->awaits != ADMIN_AWAITS_BYTES)
		return 0;
	if (in.len > call->input_max)
		in.len = (size_t)call->input_max;
	end_wait(call, in, ERR_NONE);
	return in.len;
}

static struct flow_next begin_wait(struct flow *flow, enum admin_awaits what,
				   unsigned next)
{
	struct admin_call *call = flow->owner;

	if (call->gone || call->node->stopping)
		return flow_check(
			flow, call->gone ? ERR_CLOSED : ERR_UNAVAILABLE, next);
	call->awaits = what;
	call->raw = take_input;
	if (what != ADMIN_AWAITS_EVENT)
		admin_resume(call);
	return flow_wait(next);
}

struct flow_next admin_await_line(struct flow *flow, unsigned next)
{
	struct admin_call *call = flow->owner;

	buf_clear(&call->line);
	return begin_wait(flow, ADMIN_AWAITS_LINE, next);
}

struct flow_next admin_await_bytes(struct flow *flow, uint64_t max,
				   unsigned next)
{
	struct admin_call *call = flow->owner;

	MUST(max > 0);
	call->input_max = max;
	return begin_wait(flow, ADMIN_AWAITS_BYTES, next);
}

struct flow_next admin_await_event(struct flow *flow, unsigned next)
{
	return begin_wait(flow, ADMIN_AWAITS_EVENT, next);
}
