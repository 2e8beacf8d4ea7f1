/*
 * An LMTP client that delivers one message and goes.
 */
#include <stdio.h>
#include <string.h>

#include "client_impl.h"

/* What is said after each good reply; the text comes behind DATA. */
static const char *const steps[] = {
	"LHLO sim",
	"MAIL FROM:<sim@example.org>",
	"RCPT TO:<u%u>",
	"DATA",
};

static void say_text(struct sim_client *client)
{
	struct buf text = { 0 };

	client_text(client->message, &text);
	client->sent = true;
	talk_say(&client->talk, "%s.\r\n", buf_cstr(&text));
	buf_fini(&text);
}

static void say_next(struct sim_client *client)
{
	char line[CLIENT_TEXT_MAX];

	if (client->step == ARRAY_LEN(steps)) {
		say_text(client);
		client->step++;
		return;
	}
	if (client->step == 2)
		(void)snprintf(line, sizeof(line), "RCPT TO:<u%u>",
			       client->user);
	else
		(void)snprintf(line, sizeof(line), "%s", steps[client->step]);
	client->step++;
	talk_say(&client->talk, "%s\r\n", line);
}

static void take_line(struct talk *talk, struct slice line)
{
	struct sim_client *client = container_of(talk, struct sim_client, talk);
	bool good =
		line.len > 0 && (line.data[0] == '2' || line.data[0] == '3');

	if (line.len > 3 && line.data[3] == '-')
		return; /* more follows */
	if (good && client->step <= ARRAY_LEN(steps)) {
		say_next(client);
		return;
	}
	talk_end(talk);
	client_end(client, good ? OUTCOME_DONE : OUTCOME_NOT_DONE);
}

static void closed(struct talk *talk)
{
	client_lost(container_of(talk, struct sim_client, talk));
}

static const struct talk_ops ops = { take_line, closed };

void lmtp_deliver(struct sim_client *client)
{
	char place[CLIENT_TEXT_MAX];

	(void)snprintf(place, sizeof(place), "n%u:24", client->node);
	client->step = 0;
	talk_begin(&client->talk, client->loop, place, &ops);
}
