/*
 * Admits one process of each member (peers_claims.h).
 */
#include "node/mesh/peers_claims.h"

#include <stdio.h>

#include "base/fault.h"
#include "node/mesh/peers_internal.h"

static struct peers_ruling ruling_for(const struct peers_side *side,
				      uint32_t node)
{
	for (unsigned i = 0; i < side->rulings.count; i++)
		if (side->rulings.at[i].node == node)
			return side->rulings.at[i];
	return (struct peers_ruling){ .node = node, .home = PEER_HOME_FIRST };
}

/* A release that names no home is not judged by it. */
static bool has_other_home(const struct peers_conn *conn)
{
	uint64_t home = conn->core.peer_where.home;

	return home != 0 &&
	       home != ruling_for(conn->side, conn->core.peer).home;
}

/* Two processes at one location share a lock, so the earlier one has ended. */
static bool would_displace(const struct peers_conn *conn,
			   const struct peers_conn *present)
{
	uint64_t location = conn->core.peer_where.location;

	return present && present != conn && present->up &&
	       (location == 0 || location != present->core.peer_where.location);
}

static void report_claim(const struct peers_conn *conn)
{
	const struct peers_hooks *hooks = &conn->side->peers->options.hooks;
	struct peers_claim claim = {
		.node = conn->core.peer,
		.start = conn->core.peer_start,
		.where = conn->core.peer_where,
		.dialled = conn->dials,
	};

	io_addr_host(io_stream_peer(conn->stream), claim.host);
	if (hooks->claim)
		hooks->claim(hooks->arg, &claim);
}

bool peers_claims_admit(struct peers_conn *conn, const struct peers_peer *peer)
{
	const struct peers_ruling ruling =
		ruling_for(conn->side, conn->core.peer);
	bool is_copy = ruling.copy_location != 0 &&
		       ruling.copy_location == conn->core.peer_where.location &&
		       ruling.copy_start == conn->core.peer_start;
	char text[PEERS_TEXT_MAX + 1];

	if (MUTANT("copies_admitted") || MUTANT("claims_unjudged"))
		return true;
	if (!is_copy && !has_other_home(conn) &&
	    !would_displace(conn, peer->conn))
		return true;
	report_claim(conn);
	(void)snprintf(text, sizeof(text),
		       is_copy ? "another process is running as node %u"
			       : "checking whether another process is still "
				 "running as node %u",
		       conn->core.peer);
	if (is_copy)
		peer_link_refuse_copy(&conn->core, ruling.original_home);
	else
		peer_link_refuse(&conn->core, text);
	peers_conn_end(conn, "%s", text);
	return false;
}

/* ---- new rulings ---- */

static void take_rulings(struct peers_side *side, const void *rulings,
			 size_t size unused_arg)
{
	side->rulings = *(const struct peers_rulings *)rulings;
	for (unsigned i = 0; i < side->count; i++) {
		struct peers_conn *conn = side->peer[i]->conn;

		if (conn && conn->up && has_other_home(conn))
			peers_conn_end(conn, "node %u has moved",
				       conn->core.peer);
	}
}

void peers_set_rulings(struct peers *peers, const struct peers_rulings *rulings)
{
	peers_post_to_sides(peers, take_rulings, rulings, sizeof(*rulings));
}
