/*
 * The network: machines, ways between them, and connections that carry packets
 * in order, as TCP does.
 *
 * A way that is cut holds back what is on it, and the sender's kernel tries
 * again after longer and longer times; nothing is lost of a connection that
 * stays, and what breaks it is a reset, a machine without power, or the
 * patience of one of its ends (io_stream_set_dead).
 *
 * Machine 0 is where clients are. Machine n has the name "n<n>".
 */
#ifndef TEST_SIM_NET_H
#define TEST_SIM_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/digest.h"
#include "base/list.h"
#include "base/slice.h"
#include "../sim.h"

#define NET_HOSTS_MAX 16

struct io_stream;

/* Begins with ways of `delay_us` between all machines. */
void net_begin(uint64_t delay_us);

/* ---- ways: from one machine to another, not back ---- */

/* A way that was cut twice is to be joined twice. */
void net_cut(unsigned from, unsigned to, bool cut);
bool net_is_cut(unsigned from, unsigned to);

/* Like net_cut, but packets of up to NET_NARROW_MAX bytes still pass. */
#define NET_NARROW_MAX 1400
void net_narrow(unsigned from, unsigned to, bool narrow);

void net_set_delay(unsigned from, unsigned to, uint64_t delay_us);

/* A connection in use waits for its kernel's next try: its cut lasts on. */
bool net_holds_back(void);

/* ---- machines ---- */

/*
 * A process has ended. Its kernel closes what it had open, at once; without
 * power (`dark`) the others hear of it only when net_power_on is called.
 */
void net_process_died(struct sim_process *process, bool dark);
void net_power_on(unsigned host);
bool net_is_dark(unsigned host);

/* Resets every connection between two machines. */
void net_reset(unsigned a, unsigned b);

/* ---- connections: for io_stream.c and io_listener.c ---- */

enum packet_kind {
	PACKET_OPEN,  /* the other side has accepted */
	PACKET_HELLO, /* a step of TLS */
	PACKET_DATA,
	PACKET_END, /* no more comes */
	PACKET_RESET,
};

struct packet {
	struct list link;
	uint64_t at_us;
	enum packet_kind kind;
	bool has_key;      /* HELLO */
	struct sha256 key; /* of the sender */
	size_t len;
	uint8_t data[];
};

struct wire;

/* One side of a connection. */
struct wire_end {
	struct wire *wire;
	struct io_stream *stream; /* NULL: closed, or not accepted yet */
	struct sim_process *process;
	struct list packets; /* on the way to this side */
	struct sim_event arrival;
	uint64_t last_us; /* when the last of them arrives */
	uint32_t retries; /* of the packet in front */
	uint64_t unread;  /* octets sent to this side and not taken by it */
	bool waits;       /* to be accepted */
	bool ended;       /* nothing is sent to it any more */
};

struct wire {
	struct list link;
	struct wire_end ends[2]; /* [0] has connected to [1] */
	bool local;              /* a Unix socket */
};

struct wire *wire_new(struct sim_process *from, struct sim_process *to,
		      bool local);

static inline struct wire_end *wire_other(struct wire_end *end)
{
	return &end->wire->ends[end == &end->wire->ends[0]];
}

/* Sends to `end`; `data` is copied. */
void net_wire_send(struct wire_end *end, enum packet_kind kind,
		   struct slice data);
void wire_hello(struct wire_end *end, const struct sha256 *key);

/* This side is closed; `reset`: with input that nobody has read. */
void net_wire_close(struct wire_end *end, bool reset);

/* Could something sent now arrive, and its receipt come back? */
bool wire_is_alive(struct wire_end *end);

/* io_stream.c: takes a packet that has arrived; the packet stays the net's. */
void stream_packet(struct io_stream *stream, struct packet *packet);

/* io_stream.c: the other side has read, there is room again. */
void stream_writable(struct io_stream *stream);

#endif
