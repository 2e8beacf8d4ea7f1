/*
 * The policy delegation protocol (policy.h).
 */
#include "mta/policy.h"

#include "base/attr.h"
#include "base/text/printable.h"

enum text {
	RECIPIENT,
	SENDER,
	LOGIN,
	CLIENT,
	CONTEXT,
	STATE,
	TEXTS
};

static const char *const text_names[TEXTS] = {
	[RECIPIENT] = "recipient",    [SENDER] = "sender",
	[LOGIN] = "sasl_username",    [CLIENT] = "client_address",
	[CONTEXT] = "policy_context", [STATE] = "protocol_state",
};

struct policy_session {
	struct mta_session head;
	size_t request_len;
	struct buf line; /* at most one byte more than POLICY_LINE_MAX */
	struct buf texts[TEXTS];
	struct policy_request request;
};

static struct policy_session *session_of(struct mta_session *head)
{
	return container_of(head, struct policy_session, head);
}

static void reply(struct policy_session *session, uint64_t now_ms)
{
	const char *refusal = session->request.refusal;

	buf_printf(&session->head.out, "action=%s\n\n",
		   refusal ? refusal : "DUNNO");
	for (size_t i = 0; i < TEXTS; i++)
		buf_clear(&session->texts[i]);
	session->request = (struct policy_request){ .size = 0 };
	session->request_len = 0;
	mta_session_touch(&session->head, now_ms);
}

/* After DATA, Postfix names the recipient only if there is just one. */
static void run_request(struct policy_session *session, uint64_t now_ms)
{
	struct policy_request *request = &session->request;
	const struct buf *texts = session->texts;

	request->recipient = buf_slice(&texts[RECIPIENT]);
	request->sender = buf_slice(&texts[SENDER]);
	request->login = buf_slice(&texts[LOGIN]);
	request->client = buf_slice(&texts[CLIENT]);
	request->context = buf_slice(&texts[CONTEXT]);
	request->is_rcpt =
		slice_eq(buf_slice(&texts[STATE]), SLICE_LIT("RCPT"));
	if (request->refusal ||
	    (request->recipient.len == 0 && request->login.len == 0 &&
	     request->context.len == 0))
		reply(session, now_ms);
	else
		mta_session_ask(&session->head, request);
}

static void take_attribute(struct policy_session *session, struct slice value)
{
	struct slice name = slice_cut(&value, '=');
	bool is_valid = session->line.len <= POLICY_LINE_MAX &&
			printable_span(value) == value.len;

	if (slice_eq(name, SLICE_LIT("size")) &&
	    !(is_valid &&
	      slice_to_u64(value, INT64_MAX, &session->request.size)))
		session->request.size = 0;
	for (size_t i = 0; i < TEXTS; i++) {
		if (!slice_eq(name, slice_str(text_names[i])))
			continue;
		buf_set(&session->texts[i], is_valid ? value : SLICE_NONE);
		if (i == LOGIN && !is_valid)
			session->request.refusal = POLICY_UNJUDGED;
	}
}

static void end_line(struct policy_session *session, uint64_t now_ms)
{
	struct slice line = buf_slice(&session->line);

	(void)slice_cut_end(&line, '\r');
	if (line.len == 0)
		run_request(session, now_ms);
	else if (!slice_has(line, '='))
		mta_session_refuse(&session->head, "not the policy protocol");
	else
		take_attribute(session, line);
	buf_clear(&session->line);
}

static size_t take(struct mta_session *head, uint64_t now_ms, struct slice in)
{
	struct policy_session *session = session_of(head);

	if (++session->request_len > POLICY_REQUEST_MAX)
		mta_session_refuse(head, "the request is too long");
	else if (in.data[0] == '\n')
		end_line(session, now_ms);
	else if (session->line.len <= POLICY_LINE_MAX)
		buf_add_octet(&session->line, in.data[0]);
	return 1;
}

static void answered(struct mta_session *head, uint64_t now_ms)
{
	reply(session_of(head), now_ms);
}

static void fini(struct mta_session *head)
{
	struct policy_session *session = session_of(head);

	for (size_t i = 0; i < TEXTS; i++)
		buf_fini(&session->texts[i]);
	buf_fini(&session->line);
}

static const struct mta_protocol protocol = {
	.size = sizeof(struct policy_session),
	.take = take,
	.answered = answered,
	.fini = fini,
};

struct mta_session *policy_session_new(uint64_t idle_timeout_ms, mta_ask *ask,
				       void *owner, uint64_t now_ms)
{
	return mta_session_new(&protocol, idle_timeout_ms, ask, owner, now_ms);
}
