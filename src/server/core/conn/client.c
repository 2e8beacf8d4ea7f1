/*
 * Connection ids, and the first fields of log lines about clients.
 */
#include "server/core/conn/client.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "node/core/node.h"
#include "server/core/conn/loop.h"

#define REFUSALS_PERIOD_MS 1000

void client_init(struct client *client, struct server_loop *loop,
		 const char *protocol, const struct io_addr *addr)
{
	const struct node *node = loop->node;
	uint64_t serial = ++loop->accepted * SERVER_LOOPS_MAX + loop->number;

	*client = (struct client){
		.protocol = protocol,
		.addr = *addr,
		.since_ms = clock_mono_ms(io_loop_clock(loop->io)),
		.since_wall_ms = clock_wall_ms(io_loop_clock(loop->io)),
	};
	(void)snprintf(client->id, sizeof(client->id),
		       "%" PRIu32 "-%" PRIu32 "-%08" PRIx64,
		       node->identity.node, node_start_count(node), serial);
}

void client_event(const struct client *client, const char *name,
		  struct log_event *event_r)
{
	char host[IO_ADDR_TEXT_MAX];

	log_event_begin(event_r, name);
	if (!client->protocol)
		return;
	log_event_str(event_r, "conn", client->id);
	log_event_str(event_r, "proto", client->protocol);
	if (client->addr.kind == IO_ADDR_UNIX) {
		log_event_str(event_r, "ip", "unix");
		log_event_number(event_r, "pid", client->addr.local.pid);
		log_event_number(event_r, "uid", client->addr.local.uid);
		return;
	}
	io_addr_host(&client->addr, host);
	log_event_str(event_r, "ip", host);
	log_event_number(event_r, "port", client->addr.port);
}

void client_add_user(const struct client *client, struct log_event *event)
{
	if (client->user_id)
		log_event_text(event, "user", buf_slice(&client->user));
	if (client->actor)
		log_event_text(event, "by", buf_slice(&client->actor->name));
}

void client_set_bye(struct client *client, const char *why)
{
	if (!client->bye[0])
		(void)snprintf(client->bye, sizeof(client->bye), "%s", why);
}

void client_set_software(struct client *client, struct slice name,
			 struct slice version)
{
	struct buf text = { 0 };

	if (name.len == 0)
		return;
	printable_add(utf8_first(name, CLIENT_SOFTWARE_MAX), &text);
	if (version.len > 0)
		buf_add_octet(&text, ' ');
	printable_add(utf8_first(version, CLIENT_SOFTWARE_MAX), &text);
	(void)snprintf(client->software, sizeof(client->software), "%.*s",
		       SLICE_FMT(utf8_first(buf_slice(&text),
					    CLIENT_SOFTWARE_MAX - 1)));
	buf_fini(&text);
}

void client_log_refusal(struct server_loop *loop, struct log_event *event)
{
	client_refusals_log(&loop->refusals,
			    clock_mono_ms(io_loop_clock(loop->io)), event);
}

static void begin_period(struct client_refusals *refusals, uint64_t now_ms)
{
	if (now_ms - refusals->since_ms >= REFUSALS_PERIOD_MS) {
		refusals->since_ms = now_ms;
		refusals->logged = 0;
	}
}

static void log_within(struct client_refusals *refusals, unsigned most,
		       struct log_event *event)
{
	if (refusals->logged >= most) {
		refusals->left_out++;
		log_event_tap(event);
		return;
	}
	refusals->logged++;
	if (refusals->left_out)
		log_event_number(event, "left_out", refusals->left_out);
	refusals->left_out = 0;
	log_event_write(event, LOG_LEVEL_INFO);
}

void client_refusals_log(struct client_refusals *refusals, uint64_t now_ms,
			 struct log_event *event)
{
	begin_period(refusals, now_ms);
	log_within(refusals, CLIENT_REFUSALS_MAX, event);
}

void client_log_own_refusal(struct server_link *link, struct log_event *event)
{
	struct client_refusals *refusals = &link->loop->refusals;
	struct client *client = &link->client;

	begin_period(refusals, clock_mono_ms(io_loop_clock(link->loop->io)));
	if (client->refusals_since_ms != refusals->since_ms)
		client->refusals = 0;
	client->refusals_since_ms = refusals->since_ms;
	log_within(refusals,
		   ++client->refusals <= CLIENT_OWN_REFUSALS_MAX
			   ? CLIENT_REFUSALS_MAX
			   : CLIENT_REFUSALS_MAX / 2,
		   event);
}

void client_command_ended(struct server_link *link,
			  const struct command_report *report)
{
	struct log_event event;

	link->client.commands++;
	if (report->refusal.len == 0)
		return;
	client_event(&link->client, "refused", &event);
	log_event_str(&event, "command", report->name);
	log_event_text(&event, "reason", report->refusal);
	client_add_user(&link->client, &event);
	if (report->is_malformed)
		log_event_str(&event, "malformed", "yes");
	if (report->object.len > 0)
		log_event_text(&event, "object", report->object);
	if (report->arguments.len > 0)
		log_event_text(&event, "arguments", report->arguments);
	client_log_own_refusal(link, &event);
}
