/*
 * The bound on accepted connections that are not links: they have not proved
 * who they are yet, or were refused and are closing.
 *
 * Above the bound an old one is cut, never the new one: connections that say
 * nothing must not keep a member or a joining node out.
 */
#include "node/mesh/peers_strangers.h"

#include "io/net/network.h"
#include "node/mesh/peers_internal.h"

#define STRANGERS_SEEN_MAX (PEERS_STRANGERS_MAX + 1)

static bool is_stranger(const struct peers_conn *conn)
{
	return !conn->dials && !conn->cut && (!conn->up || conn->over);
}

/* One that is closing, else the oldest of the address that has most. */
static struct peers_conn *choose_victim(struct peers_conn *const *strangers)
{
	struct io_network networks[STRANGERS_SEEN_MAX];
	struct peers_conn *victim = strangers[0];
	unsigned most = 0;

	for (unsigned i = 0; i < STRANGERS_SEEN_MAX; i++) {
		if (strangers[i]->over)
			return strangers[i];
		networks[i] = io_network_of_client(
			io_stream_peer(strangers[i]->stream));
	}
	for (unsigned i = 0; i + most < STRANGERS_SEEN_MAX; i++) {
		unsigned same = 0;

		for (unsigned j = i; j < STRANGERS_SEEN_MAX; j++)
			same += !io_network_compare(&networks[i], &networks[j]);
		if (same > most) {
			most = same;
			victim = strangers[i];
		}
	}
	return victim;
}

void peers_strangers_trim(struct peers_side *side)
{
	struct peers_conn *strangers[STRANGERS_SEEN_MAX];
	struct peers_conn *victim;
	unsigned count = 0;

	LIST_FOREACH (&side->conns, it) {
		struct peers_conn *conn =
			LIST_ENTRY(it, struct peers_conn, link);

		if (is_stranger(conn) && count < STRANGERS_SEEN_MAX)
			strangers[count++] = conn;
	}
	if (count < STRANGERS_SEEN_MAX)
		return;
	victim = choose_victim(strangers);
	victim->cut = true;
	peers_conn_end(victim,
		       "too many connections that have not become links");
	peers_socket_abort(victim, ERR_LIMIT);
}

void peers_note_unknown_member(const struct peers_conn *conn)
{
	struct peers *peers = conn->side->peers;

	atomic_store(&peers->unknown_member, conn->core.peer);
	atomic_store(&peers->unknown_until_ms,
		     peers_conn_now(conn) + PEERS_REFUSAL_MS);
}

uint32_t peers_unknown_member(struct peers *peers, uint64_t now_ms)
{
	if (now_ms >= atomic_load(&peers->unknown_until_ms))
		return 0;
	return atomic_load(&peers->unknown_member);
}
