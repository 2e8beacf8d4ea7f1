/*
 * Any bytes of a server to an LMTP client.
 *
 * The first byte chooses the configuration. The client must say and hear the
 * same in any split, and every reply must be fit to be passed on.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "lmtp/client.h"
#include "lmtp/data.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define RECIPIENTS 3

struct talk {
	struct lmtp_client client;
	struct slice message;
	size_t piece;
	unsigned replies;
	bool accepted;
	bool over;
	struct buf heard;
};

/* A server must get the message back, whatever dots it has. */
static void send_message(struct talk *talk)
{
	struct lmtp_client *client = &talk->client;
	size_t start = client->out.len;
	struct lmtp_data data = { 0 };
	struct buf text = { 0 };
	struct buf back = { 0 };
	struct slice rest;

	for (size_t i = 0; i < talk->message.len; i++) {
		if (talk->message.data[i] == '\n')
			buf_add_octet(&text, '\r');
		buf_add_octet(&text, talk->message.data[i]);
	}
	for (rest = buf_slice(&text); rest.len > 0;
	     rest = slice_from(rest, talk->piece))
		lmtp_client_add(client, slice_first(rest, talk->piece));
	lmtp_client_end(client);
	rest = slice_from(buf_slice(&client->out), start);
	MUST(lmtp_data_feed(&data, &rest, &back) && rest.len == 0);
	MUST(slice_has_prefix(buf_slice(&back), buf_slice(&text)));
	MUST(back.len <= text.len + 2);
	buf_fini(&text);
	buf_fini(&back);
}

static void replied(struct talk *talk)
{
	struct lmtp_client *client = &talk->client;
	struct slice reply = buf_slice(&client->reply);
	unsigned n =
		talk->replies++; /* 0: MAIL, then RCPT, DATA, the message */

	MUST(reply.len >= 6 && reply.len <= LMTP_CLIENT_TEXT_MAX);
	for (size_t i = 0; i < reply.len; i++)
		MUST(reply.data[i] >= ' ' && reply.data[i] <= '~');
	buf_add_slice(&talk->heard, reply);
	talk->accepted |= n > 0 && client->code / 100 == 2;
	if (n < RECIPIENTS)
		lmtp_client_rcpt(client, SLICE_LIT("jane"));
	else if (n == RECIPIENTS && talk->accepted)
		lmtp_client_data(client);
	else if (client->code / 100 == 3)
		send_message(talk);
	else if (!lmtp_client_is_waiting(client))
		talk->over = lmtp_client_quit(client);
}

static void take(struct talk *talk, enum lmtp_client_event event)
{
	const struct lmtp_envelope envelope = { SLICE_LIT("a@b"), 1, true, true,
						1 };

	switch (event) {
	case LMTP_CLIENT_MORE:
		break;
	case LMTP_CLIENT_STARTTLS:
		lmtp_client_tls_up(&talk->client);
		break;
	case LMTP_CLIENT_READY:
		lmtp_client_mail(&talk->client, &envelope);
		break;
	case LMTP_CLIENT_REPLY:
		replied(talk);
		break;
	case LMTP_CLIENT_FAILED:
		MUST(talk->client.why.len > 0);
		buf_add_slice(&talk->heard, buf_slice(&talk->client.why));
		talk->over = true;
		break;
	}
}

static struct buf run(uint8_t choice, struct slice in, size_t piece)
{
	const struct lmtp_client_config config = {
		.hostname = "here",
		.starttls = choice & 1,
		.user = slice_str(choice & 2 ? "proxy" : ""),
		.password = SLICE_LIT("secret"),
		.address = choice & 4 ? "::1" : NULL,
		.ttl = 4,
	};
	struct talk talk = { .message = in, .piece = piece };

	lmtp_client_init(&talk.client, &config);
	for (; in.len > 0 && !talk.over; in = slice_from(in, piece)) {
		struct slice part = slice_first(in, piece);

		while (part.len > 0 && !talk.over)
			take(&talk, lmtp_client_feed(&talk.client, &part));
	}
	buf_add_slice(&talk.heard, buf_slice(&talk.client.out));
	lmtp_client_fini(&talk.client);
	return talk.heard;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole;
	struct buf split;

	if (size == 0)
		return 0;
	whole = run(data[0], slice_of(data + 1, size - 1), size);
	split = run(data[0], slice_of(data + 1, size - 1), 1 + data[0] / 32U);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	buf_fini(&whole);
	buf_fini(&split);
	return 0;
}
