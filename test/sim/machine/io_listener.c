/*
 * io/net/listener.h: who listens where, in all processes.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "io_loop.h"
#include "io_stream.h"

#define PORT_FIRST 40000 /* of clients */

struct io_listener {
	struct list link; /* in `listeners` */
	struct io_loop *loop;
	struct io_loop **loops;
	size_t loop_count;
	struct io_listener_config config;
	bool closed;
	bool refuses;
	uint32_t connections;
};

struct io_accepted {
	struct task task;
	struct io_listener *listener;
	struct io_loop *loop;
	struct io_addr peer;
	struct wire_end *end; /* NULL: taken */
};

static struct list listeners = LIST_INIT(listeners);

/* ---- places ---- */

bool place_host(const struct io_place *place, unsigned from, unsigned *host_r)
{
	uint64_t number;

	*host_r = from;
	if (place->local || strcmp(place->host, "127.0.0.1") == 0)
		return true;
	if (place->host[0] != 'n' || !slice_to_u64(slice_str(place->host + 1),
						   NET_HOSTS_MAX - 1, &number))
		return false;
	*host_r = (unsigned)number;
	return true;
}

static bool is_at(const struct io_listener *listener,
		  const struct io_place *place, unsigned host)
{
	const struct io_place *own = &listener->config.place;

	if (listener->closed || listener->refuses ||
	    listener->loop->process->dead || own->local != place->local)
		return false;
	if (own->local)
		return strcmp(own->host, place->host) == 0;
	return listener->loop->process->host == host &&
	       own->port == place->port;
}

struct io_listener *listener_find(const struct io_place *place, unsigned from)
{
	unsigned host;

	if (!place_host(place, from, &host))
		return NULL;
	LIST_FOREACH (&listeners, it) {
		struct io_listener *listener =
			LIST_ENTRY(it, struct io_listener, link);

		if (is_at(listener, place, host))
			return listener;
	}
	return NULL;
}

struct sim_process *listener_process(const struct io_listener *listener)
{
	return listener->loop->process;
}

/* ---- accepting ---- */

void listener_done(struct io_listener *listener)
{
	listener->connections--;
}

const struct io_addr *io_accepted_peer(const struct io_accepted *accepted)
{
	return &accepted->peer;
}

struct io_proxied
io_accepted_proxied(const struct io_accepted *accepted unused_arg)
{
	return (struct io_proxied){ 0 };
}

struct wire_end *accepted_take(struct io_accepted *accepted,
			       struct io_listener **listener_r)
{
	struct wire_end *end = accepted->end;

	MUST(end);
	accepted->end = NULL;
	end->waits = false;
	*listener_r = accepted->listener;
	return end;
}

void io_accepted_drop(struct io_accepted *accepted)
{
	struct io_listener *listener;

	net_wire_close(accepted_take(accepted, &listener), false);
	listener_done(listener);
}

static void arrive(struct task *task)
{
	struct io_accepted *accepted =
		container_of(task, struct io_accepted, task);
	const struct io_listener_config *config = &accepted->listener->config;

	config->accept(config->arg, accepted->loop, accepted);
	MUST(!accepted->end);
	mem_free(accepted);
}

static struct io_loop *choose(const struct io_listener *listener)
{
	struct io_loop *best = listener->loops[0];

	for (size_t i = 1; i < listener->loop_count; i++)
		if (listener->loops[i]->load < best->load)
			best = listener->loops[i];
	return best;
}

static void fill_peer(const struct wire *wire, struct io_addr *peer_r)
{
	unsigned host = wire->ends[0].process->host;

	peer_r->kind = wire->local ? IO_ADDR_UNIX : IO_ADDR_IPV4;
	if (wire->local)
		return;
	peer_r->ip[0] = 10;
	peer_r->ip[3] = (uint8_t)host;
	peer_r->port = (uint16_t)sim_draw(SIM_NET, PORT_FIRST, UINT16_MAX);
}

void listener_take(struct io_listener *listener, struct wire *wire)
{
	struct io_accepted *accepted = mem_zalloc(1, sizeof(*accepted));

	listener->connections++;
	accepted->listener = listener;
	accepted->loop = choose(listener);
	accepted->end = &wire->ends[1];
	fill_peer(wire, &accepted->peer);
	task_post(io_loop_executor(accepted->loop), &accepted->task, arrive);
}

/* ---- life ---- */

enum err io_listener_open(struct io_loop *loop, struct io_loop *const *loops,
			  size_t count, const struct io_listener_config *config,
			  struct buf *why, struct io_listener **listener_r)
{
	struct io_listener *listener;

	if (listener_find(&config->place, loop->process->host)) {
		buf_printf(why, "cannot listen on port %u: in use",
			   config->place.port);
		return ERR_INUSE;
	}
	listener = mem_zalloc(1, sizeof(*listener));
	listener->loop = loop;
	listener->loops = mem_zalloc(count, sizeof(struct io_loop *));
	memcpy(listener->loops, loops, count * sizeof(struct io_loop *));
	listener->loop_count = count;
	listener->config = *config;
	listener->refuses = config->refuses && !config->place.local;
	list_append(&listeners, &listener->link);
	*listener_r = listener;
	return ERR_NONE;
}

enum err io_listener_reserve(const struct io_listener_config *config unused_arg,
			     struct buf *why unused_arg)
{
	PANIC("simulated nodes have no privileges to drop");
}

uint16_t io_listener_port(const struct io_listener *listener)
{
	return listener->config.place.port;
}

uint32_t io_listener_connections(const struct io_listener *listener)
{
	return listener->connections;
}

bool io_listener_refuse(struct io_listener *listener, bool refuse)
{
	listener->refuses = refuse && !listener->config.place.local;
	return true;
}

void io_listener_close(struct io_listener *listener)
{
	MUST(!listener->closed);
	listener->closed = true;
}

void io_listener_free(struct io_listener **listenerp)
{
	struct io_listener *listener = *listenerp;

	*listenerp = NULL;
	MUST(listener->closed && listener->connections == 0);
	list_remove(&listener->link);
	mem_free(listener->loops);
	mem_free(listener);
}
