/*
 * The socketmap protocol (socketmap.h).
 */
#include "mta/socketmap.h"

#include "base/attr.h"
#include "base/digest.h"
#include "base/text/ascii.h"

#define LENGTH_DIGITS_MAX 7
#define MALFORMED "not the socketmap protocol"

enum state {
	STATE_LENGTH, /* expects a digit, or ':' after one */
	STATE_DATA,   /* expects `left` more bytes */
	STATE_COMMA,  /* expects ',' */
};

struct socketmap_session {
	struct mta_session head;
	enum state state;
	unsigned digits;
	size_t left;
	struct buf data; /* at most one byte more than SOCKETMAP_REQUEST_MAX */
	struct socketmap_request request;
};

static const char *const map_names[] = {
	[SOCKETMAP_RECIPIENTS] = "recipients",
	[SOCKETMAP_SENDERS] = "senders",
	[SOCKETMAP_ALIASES] = "aliases",
	[SOCKETMAP_DOMAINS] = "domains",
	[SOCKETMAP_OWN] = "own",
	[SOCKETMAP_FOLDERS] = "folders",
	[SOCKETMAP_DKIM] = "dkim",
};

static struct socketmap_session *session_of(struct mta_session *head)
{
	return container_of(head, struct socketmap_session, head);
}

static void reply(struct socketmap_session *session, const char *status,
		  struct slice text)
{
	buf_printf(&session->head.out, "%zu:%s ", strlen(status) + 1 + text.len,
		   status);
	buf_add_slice(&session->head.out, text);
	buf_add_octet(&session->head.out, ',');
	buf_clear(&session->data);
	session->digits = 0;
	session->state = STATE_LENGTH;
}

static bool is_key(struct slice key)
{
	return key.len > 0 && !ascii_has_control(key);
}

static void run_request(struct socketmap_session *session)
{
	struct slice key = buf_slice(&session->data);
	struct slice name = slice_cut(&key, ' ');
	unsigned map = 0;

	while (map < ARRAY_LEN(map_names) &&
	       !slice_eq(name, slice_str(map_names[map])))
		map++;
	if (map == ARRAY_LEN(map_names)) {
		reply(session, "PERM",
		      SLICE_LIT(
			      "no such map; use recipients, senders, aliases, "
			      "domains, own or dkim"));
	} else if (session->data.len > SOCKETMAP_REQUEST_MAX || !is_key(key)) {
		reply(session, "NOTFOUND", SLICE_NONE);
	} else {
		session->request.map = (enum socketmap_map)map;
		session->request.key = key;
		session->request.err = ERR_NONE;
		session->request.is_absent = false;
		session->request.is_denied = false;
		buf_clear(&session->request.value);
		mta_session_ask(&session->head, &session->request);
	}
}

static void answered(struct mta_session *head, uint64_t now_ms unused_arg)
{
	struct socketmap_session *session = session_of(head);
	const struct socketmap_request *request = &session->request;
	struct slice value = buf_slice(&request->value);

	if (request->is_denied)
		reply(session, "PERM", value);
	else if (!request->err && request->is_absent)
		reply(session, "NOTFOUND", SLICE_NONE);
	else if (value.len > SOCKETMAP_REPLY_MAX - strlen("TEMP "))
		reply(session, "TEMP", SLICE_LIT("the result is too long"));
	else
		reply(session, request->err ? "TEMP" : "OK", value);
}

static void feed_length(struct socketmap_session *session, uint8_t byte)
{
	if (byte == ':' && session->digits > 0)
		session->state = session->left > 0 ? STATE_DATA : STATE_COMMA;
	else if (byte < '0' || byte > '9' ||
		 ++session->digits > LENGTH_DIGITS_MAX)
		mta_session_refuse(&session->head, MALFORMED);
	else
		session->left = session->left * 10 + (size_t)(byte - '0');
}

static size_t feed_data(struct socketmap_session *session, struct slice in)
{
	size_t room = SOCKETMAP_REQUEST_MAX + 1 - session->data.len;

	in = slice_first(in, session->left);
	buf_add_slice(&session->data, slice_first(in, room));
	session->left -= in.len;
	if (session->left == 0)
		session->state = STATE_COMMA;
	return in.len;
}

static size_t take(struct mta_session *head, uint64_t now_ms, struct slice in)
{
	struct socketmap_session *session = session_of(head);

	switch (session->state) {
	case STATE_LENGTH:
		feed_length(session, in.data[0]);
		break;
	case STATE_DATA:
		return feed_data(session, in);
	case STATE_COMMA:
		mta_session_touch(head, now_ms);
		if (in.data[0] == ',')
			run_request(session);
		else
			mta_session_refuse(head, MALFORMED);
		break;
	}
	return 1;
}

static void fini(struct mta_session *head)
{
	struct socketmap_session *session = session_of(head);

	secret_fini(&session->request.value);
	buf_fini(&session->data);
}

static const struct mta_protocol protocol = {
	.size = sizeof(struct socketmap_session),
	.take = take,
	.answered = answered,
	.fini = fini,
};

struct mta_session *socketmap_session_new(uint64_t idle_timeout_ms,
					  mta_ask *ask, void *owner,
					  uint64_t now_ms)
{
	return mta_session_new(&protocol, idle_timeout_ms, ask, owner, now_ms);
}
