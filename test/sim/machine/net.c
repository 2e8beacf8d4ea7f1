/*
 * Each side of a connection has a list of the packets that are on the way to
 * it, and one event for the first of them.
 */
#include "net.h"

#include <string.h>

#include "base/mem.h"
#include "base/panic.h"

#define LOCAL_US 10     /* through a Unix socket */
#define RETRY_US 200000 /* TCP's first retransmission; each one doubles it */
#define RETRY_DOUBLES 5 /* Linux goes on to two minutes; our links do not */

static struct {
	struct list wires;
	unsigned cut[NET_HOSTS_MAX][NET_HOSTS_MAX];    /* how often */
	unsigned narrow[NET_HOSTS_MAX][NET_HOSTS_MAX]; /* likewise */
	bool dark[NET_HOSTS_MAX];                      /* without power */
	uint64_t delay_us[NET_HOSTS_MAX][NET_HOSTS_MAX];
} net;

void net_begin(uint64_t delay_us)
{
	memset(&net, 0, sizeof(net));
	list_init(&net.wires);
	for (unsigned a = 0; a < NET_HOSTS_MAX; a++)
		for (unsigned b = 0; b < NET_HOSTS_MAX; b++)
			net.delay_us[a][b] = a == b ? LOCAL_US : delay_us;
}

void net_cut(unsigned from, unsigned to, bool cut)
{
	if (from == to)
		return;
	MUST(cut || net.cut[from][to] > 0);
	net.cut[from][to] += cut ? 1 : -1u;
}

bool net_is_cut(unsigned from, unsigned to)
{
	return net.cut[from][to] > 0;
}

void net_narrow(unsigned from, unsigned to, bool narrow)
{
	if (from == to)
		return;
	MUST(narrow || net.narrow[from][to] > 0);
	net.narrow[from][to] += narrow ? 1 : -1u;
}

void net_set_delay(unsigned from, unsigned to, uint64_t delay_us)
{
	net.delay_us[from][to] = delay_us;
}

/* ---- packets ---- */

static unsigned host_of(const struct wire_end *end)
{
	return end->process->host;
}

static struct packet *first(const struct wire_end *end)
{
	return list_empty(&end->packets)
		       ? NULL
		       : LIST_ENTRY(end->packets.next, struct packet, link);
}

static bool is_cut_to(struct wire_end *end)
{
	const struct packet *packet = first(end);
	unsigned from = host_of(wire_other(end));

	return !end->wire->local && (net_is_cut(from, host_of(end)) ||
				     (net.narrow[from][host_of(end)] > 0 &&
				      packet && packet->len > NET_NARROW_MAX));
}

static void wire_free(struct wire *wire)
{
	list_remove(&wire->link);
	for (unsigned i = 0; i < 2; i++) {
		struct list *link;

		sim_cancel(&wire->ends[i].arrival);
		while ((link = list_take(&wire->ends[i].packets)))
			mem_free(LIST_ENTRY(link, struct packet, link));
	}
	mem_free(wire);
}

static bool is_over(const struct wire *wire)
{
	const struct wire_end *ends = wire->ends;

	return !ends[0].stream && !ends[1].stream && !ends[1].waits &&
	       list_empty(&ends[0].packets) && list_empty(&ends[1].packets);
}

/* What the kernel does with a packet for a side that is closed. */
static void refuse(struct wire_end *end, const struct packet *packet)
{
	if (packet->kind != PACKET_RESET && packet->kind != PACKET_END)
		net_wire_send(wire_other(end), PACKET_RESET, SLICE_NONE);
}

static void arrive(struct sim_event *event);

static void await_first(struct wire_end *end)
{
	const struct packet *packet = first(end);
	uint64_t now_us = sim_now_us();

	if (packet)
		sim_set_in(NULL, &end->arrival,
			   packet->at_us > now_us ? packet->at_us - now_us : 0,
			   arrive);
}

static void arrive(struct sim_event *event)
{
	struct wire_end *end = container_of(event, struct wire_end, arrival);
	struct packet *packet = first(end);

	if (is_cut_to(end) || net.dark[host_of(end)]) {
		unsigned doubles = end->retries < RETRY_DOUBLES ? end->retries
								: RETRY_DOUBLES;

		end->retries++;
		sim_set_in(NULL, event, (uint64_t)RETRY_US << doubles, arrive);
		return;
	}
	end->retries = 0;
	list_remove(&packet->link);
	sim_note((uint64_t)packet->kind << 32 | packet->len);
	if (end->stream)
		stream_packet(end->stream, packet);
	else
		refuse(end, packet);
	mem_free(packet);
	await_first(end);
	if (is_over(end->wire))
		wire_free(end->wire);
}

bool net_holds_back(void)
{
	LIST_FOREACH (&net.wires, it) {
		const struct wire_end *ends =
			LIST_ENTRY(it, struct wire, link)->ends;

		if (ends[0].stream && ends[1].stream &&
		    (ends[0].retries > 0 || ends[1].retries > 0))
			return true;
	}
	return false;
}

static void send_packet(struct wire_end *end, struct packet *packet)
{
	unsigned from = host_of(wire_other(end));
	uint64_t delay_us =
		end->wire->local ? LOCAL_US : net.delay_us[from][host_of(end)];
	uint64_t at_us = sim_now_us() + delay_us +
			 sim_draw(SIM_NET, 0, delay_us / 2 + 1);

	if (at_us < end->last_us)
		at_us = end->last_us;
	end->last_us = at_us;
	packet->at_us = at_us;
	list_append(&end->packets, &packet->link);
	if (packet->link.prev == &end->packets)
		await_first(end);
}

static struct packet *packet_new(enum packet_kind kind, struct slice data)
{
	struct packet *packet = mem_alloc(sizeof(*packet) + data.len);

	*packet = (struct packet){ .kind = kind, .len = data.len };
	if (data.len)
		memcpy(packet->data, data.data, data.len);
	return packet;
}

void net_wire_send(struct wire_end *end, enum packet_kind kind,
		   struct slice data)
{
	if (end->ended)
		return;
	end->ended = kind == PACKET_END || kind == PACKET_RESET;
	end->unread += data.len;
	send_packet(end, packet_new(kind, data));
}

void wire_hello(struct wire_end *end, const struct sha256 *key)
{
	struct packet *packet = packet_new(PACKET_HELLO, SLICE_NONE);

	packet->has_key = key != NULL;
	if (key)
		packet->key = *key;
	send_packet(end, packet);
}

/* ---- connections ---- */

struct wire *wire_new(struct sim_process *from, struct sim_process *to,
		      bool local)
{
	struct wire *wire = mem_zalloc(1, sizeof(*wire));

	for (unsigned i = 0; i < 2; i++) {
		wire->ends[i].wire = wire;
		wire->ends[i].process = i == 0 ? from : to;
		list_init(&wire->ends[i].packets);
	}
	wire->ends[1].waits = true;
	wire->local = local;
	list_append(&net.wires, &wire->link);
	return wire;
}

void net_wire_close(struct wire_end *end, bool reset)
{
	end->stream = NULL;
	net_wire_send(wire_other(end), reset ? PACKET_RESET : PACKET_END,
		      SLICE_NONE);
}

bool wire_is_alive(struct wire_end *end)
{
	struct wire_end *other = wire_other(end);

	return !is_cut_to(end) && !is_cut_to(other) &&
	       !net.dark[host_of(other)];
}

/* ---- machines ---- */

void net_process_died(struct sim_process *process, bool dark)
{
	net.dark[process->host] |= dark;
	LIST_FOREACH_SAFE (&net.wires, it) {
		struct wire *wire = LIST_ENTRY(it, struct wire, link);

		for (unsigned i = 0; i < 2; i++) {
			struct wire_end *end = &wire->ends[i];

			if (end->process != process ||
			    (!end->stream && !end->waits))
				continue;
			end->waits = false;
			if (!dark || wire->local) /* who asks sits there */
				net_wire_close(end, true);
			end->stream = NULL;
		}
		if (is_over(wire))
			wire_free(wire);
	}
}

/* It knows none of its connections: what comes for them is refused. */
void net_power_on(unsigned host)
{
	net.dark[host] = false;
}

bool net_is_dark(unsigned host)
{
	return net.dark[host];
}

void net_reset(unsigned a, unsigned b)
{
	LIST_FOREACH (&net.wires, it) {
		struct wire *wire = LIST_ENTRY(it, struct wire, link);
		unsigned from = host_of(&wire->ends[0]);
		unsigned to = host_of(&wire->ends[1]);

		if (wire->local ||
		    !((from == a && to == b) || (from == b && to == a)))
			continue;
		net_wire_send(&wire->ends[0], PACKET_RESET, SLICE_NONE);
		net_wire_send(&wire->ends[1], PACKET_RESET, SLICE_NONE);
	}
}
