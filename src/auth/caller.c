/*
 * What the callers of all protocols do alike (caller.h): cutting responses,
 * TLS and SASL, keeping the commands under way, time, and the end.
 */
#include "auth/caller.h"

#include "base/mem.h"
#include "base/panic.h"

/* ---- commands ---- */

bool caller_takes(const struct caller *caller)
{
	return caller->phase == CALLER_READY &&
	       caller->call_count < caller->protocol->pipeline_max;
}

void caller_begin_call(struct caller *caller, uint64_t now_ms,
		       struct caller_call *call)
{
	MUST(caller_takes(caller));
	if (caller->call_count++ == 0)
		caller->quiet_since_ms = now_ms;
	list_append(&caller->calls, &call->link);
}

void caller_finish_call(struct caller *caller, struct caller_call *call,
			enum err err, struct slice text)
{
	MUST(caller->call_count > 0);
	list_remove(&call->link);
	caller->call_count--;
	call->err = err;
	if (call != &caller->beat)
		caller->port->done(caller->port, call, text);
}

/* ---- the end ---- */

void caller_end(struct caller *caller, enum err err, struct slice why)
{
	enum err lost = err_outcome(err) == OUTCOME_UNKNOWN ? err : ERR_CLOSED;

	if (caller->phase == CALLER_CLOSED)
		return;
	caller->phase = CALLER_CLOSED;
	caller->err = err;
	buf_add_slice(&caller->why, why);
	auth_client_free(&caller->auth);
	while (!list_empty(&caller->calls))
		caller_finish_call(caller,
				   LIST_ENTRY(caller->calls.next,
					      struct caller_call, link),
				   lost, buf_slice(&caller->why));
}

void caller_lost(struct caller *caller, enum err err)
{
	caller_end(caller, err, slice_str(err_text(err)));
}

void caller_logout(struct caller *caller)
{
	if (caller->phase == CALLER_READY)
		caller->protocol->say_logout(caller);
	caller_end(caller, ERR_NONE, SLICE_NONE);
}

/* ---- logging in ---- */

void caller_starttls_answered(struct caller *caller, bool ok, struct slice text)
{
	MUST(caller->phase == CALLER_LOGIN && !caller->tls);
	if (!ok) {
		caller_end(caller, ERR_DENIED, text);
		return;
	}
	caller->phase = CALLER_TLS;
	caller->port->starttls(caller->port);
}

void caller_tls_up(struct caller *caller, uint64_t now_ms,
		   struct slice exporter)
{
	if (caller->phase == CALLER_CLOSED)
		return;
	MUST(caller->phase == CALLER_TLS);
	caller->phase = CALLER_LOGIN;
	caller->quiet_since_ms = now_ms;
	caller->tls = true;
	caller->mechanisms = 0; /* what was said in the clear is not believed */
	buf_add_slice(&caller->exporter, exporter);
	caller->protocol->tls_up(caller);
}

enum auth_mechanism caller_begin_sasl(struct caller *caller,
				      bool knows_exporter)
{
	const struct caller_config *config = caller->config;
	bool bound = caller->exporter.len > 0 &&
		     auth_client_can_bind(caller->mechanisms, knows_exporter);
	enum auth_mechanism mechanism =
		auth_client_choose(caller->mechanisms, bound,
				   caller->tls || config->plain_without_tls);

	MUST(!caller->auth && (caller->tls || !config->starttls));
	if (mechanism)
		caller->auth =
			auth_client_new(mechanism, buf_slice(&caller->exporter),
					config->user, config->password);
	return mechanism;
}

void caller_answer_challenge(struct caller *caller, struct slice challenge)
{
	if (auth_client_answer(caller->auth, challenge, &caller->out))
		caller_end(caller, ERR_AUTH,
			   SLICE_LIT("invalid SASL challenge"));
	else
		buf_add_str(&caller->out, "\r\n");
}

bool caller_login_answered(struct caller *caller, bool ok, struct slice text)
{
	if (!ok)
		caller_end(caller, ERR_AUTH, text);
	else if (caller->auth && !auth_client_complete(caller->auth))
		caller_end(caller, ERR_AUTH,
			   SLICE_LIT("server failed mutual authentication"));
	auth_client_free(&caller->auth);
	return caller->phase != CALLER_CLOSED;
}

void caller_ready(struct caller *caller)
{
	MUST(caller->phase == CALLER_LOGIN);
	caller->phase = CALLER_READY;
	caller->port->ready(caller->port);
}

/* ---- somebody else takes over ---- */

void caller_relay(struct caller *caller)
{
	MUST(caller->phase == CALLER_READY && caller->call_count == 0);
	caller->phase = CALLER_RELAY;
}

void caller_pass(struct caller *caller, struct slice octets)
{
	MUST(caller->phase == CALLER_RELAY);
	buf_add_slice(&caller->out, octets);
}

void caller_pass_last(struct caller *caller, uint64_t now_ms,
		      struct slice octets)
{
	caller_pass(caller, octets);
	caller->phase = CALLER_RELAY_END;
	caller->quiet_since_ms = now_ms;
}

/* ---- octets and time ---- */

static void read_response(struct caller *caller, struct slice *in)
{
	switch (literal_frame_feed(&caller->frame, in,
				   caller->protocol->response_max)) {
	case LITERAL_FEED_MORE:
	case LITERAL_FEED_GO_AHEAD: /* servers do not wait */
		break;
	case LITERAL_FEED_DONE:
		caller->protocol->take(caller, buf_slice(&caller->frame.text));
		literal_frame_clear(&caller->frame);
		arena_clear(&caller->arena);
		break;
	case LITERAL_FEED_TOO_LONG:
		caller_end(caller, ERR_LIMIT,
			   SLICE_LIT("response is too long"));
		break;
	}
}

size_t caller_feed(struct caller *caller, uint64_t now_ms, struct slice in)
{
	size_t before = in.len;
	bool compressed = caller->compressed;

	caller->quiet_since_ms = now_ms;
	while (in.len && caller->compressed == compressed &&
	       caller->phase != CALLER_TLS && caller->phase != CALLER_CLOSED) {
		if (caller->phase == CALLER_RELAY ||
		    caller->phase == CALLER_RELAY_END) {
			caller->port->relayed(caller->port, in);
			return before;
		}
		read_response(caller, &in);
	}
	return before - in.len;
}

uint64_t caller_tick(struct caller *caller, uint64_t now_ms)
{
	const struct caller_config *config = caller->config;

	if (caller->phase == CALLER_CLOSED || caller->phase == CALLER_RELAY)
		return UINT64_MAX;
	if (caller->phase == CALLER_READY && caller->call_count == 0) {
		if (!caller->protocol->sync)
			return UINT64_MAX;
		if (now_ms < caller->quiet_since_ms + config->heartbeat_ms)
			return caller->quiet_since_ms + config->heartbeat_ms;
		caller->protocol->sync(caller, now_ms, &caller->beat);
	}
	if (now_ms < caller->quiet_since_ms + config->answer_timeout_ms)
		return caller->quiet_since_ms + config->answer_timeout_ms;
	caller_lost(caller, ERR_TIMEOUT);
	return UINT64_MAX;
}

/* ---- life ---- */

struct caller *caller_new(const struct caller_protocol *protocol,
			  const struct caller_config *config,
			  struct caller_port *port, uint64_t now_ms)
{
	struct caller *caller = mem_zalloc(1, protocol->size);

	caller->protocol = protocol;
	caller->config = config;
	caller->port = port;
	caller->quiet_since_ms = now_ms;
	list_init(&caller->calls);
	return caller;
}

void caller_free(struct caller **callerp)
{
	struct caller *caller = *callerp;

	*callerp = NULL;
	MUST(caller->phase == CALLER_CLOSED);
	if (caller->protocol->fini)
		caller->protocol->fini(caller);
	literal_frame_fini(&caller->frame);
	arena_fini(&caller->arena);
	buf_fini(&caller->exporter);
	buf_fini(&caller->why);
	buf_fini(&caller->out);
	mem_free(caller);
}
