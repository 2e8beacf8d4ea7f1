/*
 * The policy delegation protocol (policy.h).
 */
#include "mta/policy.h"

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/printable.h"

struct policy_session {
	policy_ask *ask;
	void *owner;
	uint64_t idle_timeout_ms;
	uint64_t deadline_ms;
	bool asking;
	bool closing;
	const char *error;
	size_t request_len;
	struct buf line; /* at most one byte more than POLICY_LINE_MAX */
	struct buf recipient;
	struct buf out;
	struct policy_request request;
};

static void reply(struct policy_session *session, uint64_t now_ms)
{
	const char *refusal = session->request.refusal;

	buf_printf(&session->out, "action=%s\n\n", refusal ? refusal : "DUNNO");
	buf_clear(&session->recipient);
	session->request = (struct policy_request){ .size = 0 };
	session->request_len = 0;
	session->asking = false;
	session->deadline_ms = now_ms + session->idle_timeout_ms;
}

static void refuse(struct policy_session *session, const char *error)
{
	session->error = error;
	session->closing = true;
}

/* After DATA, Postfix names the recipient only if there is just one. */
static void run_request(struct policy_session *session, uint64_t now_ms)
{
	struct slice recipient = buf_slice(&session->recipient);

	if (recipient.len == 0 || printable_span(recipient) < recipient.len) {
		reply(session, now_ms);
		return;
	}
	session->request.recipient = recipient;
	session->asking = true;
	session->ask(session->owner, &session->request);
}

static void take_attribute(struct policy_session *session, struct slice value)
{
	struct slice name = slice_cut(&value, '=');

	if (slice_eq(name, SLICE_LIT("recipient"))) {
		buf_clear(&session->recipient);
		buf_add_slice(&session->recipient, value);
	} else if (slice_eq(name, SLICE_LIT("size")) &&
		   !slice_to_u64(value, INT64_MAX, &session->request.size)) {
		session->request.size = 0;
	}
}

static void end_line(struct policy_session *session, uint64_t now_ms)
{
	struct slice line = buf_slice(&session->line);

	(void)slice_cut_end(&line, '\r');
	if (line.len == 0)
		run_request(session, now_ms);
	else if (slice_find(line, '=') == line.len)
		refuse(session, "not the policy protocol");
	else if (session->line.len <= POLICY_LINE_MAX)
		take_attribute(session, line);
	buf_clear(&session->line);
}

size_t policy_session_feed(struct policy_session *session, uint64_t now_ms,
			   struct slice in)
{
	size_t taken = 0;

	while (taken < in.len && policy_session_wants_input(session)) {
		uint8_t byte = in.data[taken++];

		if (++session->request_len > POLICY_REQUEST_MAX)
			refuse(session, "the request is too long");
		else if (byte == '\n')
			end_line(session, now_ms);
		else if (session->line.len <= POLICY_LINE_MAX)
			buf_add_octet(&session->line, byte);
	}
	return taken;
}

void policy_session_answer(struct policy_session *session, uint64_t now_ms,
			   struct policy_request *request)
{
	MUST(session->asking && request == &session->request);
	reply(session, now_ms);
}

struct policy_session *policy_session_new(uint64_t idle_timeout_ms,
					  policy_ask *ask, void *owner,
					  uint64_t now_ms)
{
	struct policy_session *session = mem_zalloc(1, sizeof(*session));

	session->ask = ask;
	session->owner = owner;
	session->idle_timeout_ms = idle_timeout_ms;
	session->deadline_ms = now_ms + idle_timeout_ms;
	return session;
}

void policy_session_free(struct policy_session **sessionp)
{
	struct policy_session *session = *sessionp;

	*sessionp = NULL;
	MUST(!session->asking);
	buf_fini(&session->recipient);
	buf_fini(&session->line);
	buf_fini(&session->out);
	mem_free(session);
}

bool policy_session_wants_input(const struct policy_session *session)
{
	return !session->closing && !session->asking;
}

uint64_t policy_session_tick(struct policy_session *session, uint64_t now_ms)
{
	if (!policy_session_wants_input(session))
		return UINT64_MAX;
	session->closing = now_ms >= session->deadline_ms;
	return session->closing ? UINT64_MAX : session->deadline_ms;
}

void *policy_session_owner(const struct policy_session *session)
{
	return session->owner;
}

struct buf *policy_session_output(struct policy_session *session)
{
	return &session->out;
}

/* A request that is under way is answered first. */
bool policy_session_closing(const struct policy_session *session)
{
	return session->closing && !session->asking;
}

const char *policy_session_error(const struct policy_session *session)
{
	return session->error;
}

bool policy_session_busy(const struct policy_session *session)
{
	return session->asking;
}

void policy_session_shutdown(struct policy_session *session)
{
	session->closing = true;
}
