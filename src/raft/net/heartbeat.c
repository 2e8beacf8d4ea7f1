/*
 * Encodes heartbeats, and collects their items by node (heartbeat.h).
 */
#include "raft/net/heartbeat.h"

#include "base/mem.h"
#include "base/pack.h"

struct heartbeat_peer {
	uint32_t node;
	struct buf items;
};

void heartbeat_encode(const struct heartbeat_item *item, struct buf *out)
{
	pack_u8(out, (uint8_t)item->kind);
	pack_var(out, item->group);
	pack_var(out, (uint32_t)item->from);
	pack_var(out, (uint32_t)item->to);
	pack_var(out, item->term);
	pack_var(out, item->index);
	if (item->kind == HEARTBEAT_FOLLOWS)
		pack_u32(out, item->report);
}

enum err heartbeat_next(struct slice *items, uint32_t from_node,
			uint32_t to_node, struct heartbeat_item *item_r)
{
	struct unpack in = unpack_of(*items);
	uint8_t kind;

	if (items->len == 0)
		return ERR_END;
	kind = unpack_u8(&in);
	if (kind < HEARTBEAT_LEADS || kind > HEARTBEAT_WAKE)
		return ERR_SYNTAX;
	item_r->kind = (enum heartbeat_kind)kind;
	item_r->group = (uint32_t)unpack_var(&in, UINT32_MAX);
	item_r->from = (uint64_t)from_node << 32 | unpack_var(&in, UINT32_MAX);
	item_r->to = (uint64_t)to_node << 32 | unpack_var(&in, UINT32_MAX);
	item_r->term = unpack_var(&in, UINT64_MAX);
	item_r->index = unpack_var(&in, UINT64_MAX);
	item_r->report = kind == HEARTBEAT_FOLLOWS ? unpack_u32(&in) : 0;
	if (!unpack_ok(&in))
		return ERR_SYNTAX;
	*items = in.rest;
	return ERR_NONE;
}

static void flush(const struct heartbeats *heartbeats,
		  struct heartbeat_peer *peer)
{
	if (peer->items.len > 0)
		heartbeats->send(heartbeats->arg, peer->node,
				 buf_slice(&peer->items));
	buf_clear(&peer->items);
}

static void flush_all(struct task *task)
{
	struct heartbeats *heartbeats =
		container_of(task, struct heartbeats, task);

	heartbeats->posted = false;
	for (unsigned i = 0; i < heartbeats->peer_count; i++)
		flush(heartbeats, &heartbeats->peers[i]);
}

static struct heartbeat_peer *peer_get(struct heartbeats *heartbeats,
				       uint32_t node)
{
	unsigned count = heartbeats->peer_count;

	for (unsigned i = 0; i < count; i++)
		if (heartbeats->peers[i].node == node)
			return &heartbeats->peers[i];
	heartbeats->peers = mem_realloc(
		heartbeats->peers, (count + 1) * sizeof(*heartbeats->peers));
	heartbeats->peers[count] = (struct heartbeat_peer){ .node = node };
	heartbeats->peer_count++;
	return &heartbeats->peers[count];
}

void heartbeats_add(struct heartbeats *heartbeats,
		    const struct heartbeat_item *item)
{
	struct heartbeat_peer *peer =
		peer_get(heartbeats, (uint32_t)(item->to >> 32));

	heartbeat_encode(item, &peer->items);
	if (peer->items.len >= HEARTBEAT_FULL)
		flush(heartbeats, peer);
	if (heartbeats->posted)
		return;
	heartbeats->posted = true;
	task_post(heartbeats->loop, &heartbeats->task, flush_all);
}

void heartbeats_init(struct heartbeats *heartbeats, struct executor *loop,
		     heartbeat_send *send, void *arg)
{
	*heartbeats =
		(struct heartbeats){ .loop = loop, .send = send, .arg = arg };
}

void heartbeats_fini(struct heartbeats *heartbeats)
{
	for (unsigned i = 0; i < heartbeats->peer_count; i++)
		buf_fini(&heartbeats->peers[i].items);
	mem_free(heartbeats->peers);
	*heartbeats = (struct heartbeats){ 0 };
}
