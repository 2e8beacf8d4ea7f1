/*
 * Markers: what stands for the state in raft's log and in its INSTALL_SNAPSHOT
 * (libraft.md 5), and the configuration that goes with one.
 *
 * Replicas that count other voters may elect two leaders. So a configuration is
 * compared wherever a marker shows one: raft's with that of the log from which
 * it came, before the log is cut behind it, which is soon after each change;
 * and a leader's with ours of the same index. Who differs is parked, and
 * brought up anew under another raft id.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/pack.h"

#define MARKER_SIZE 64   /* octets, room for what comes */
#define MARKER_VERSION 2 /* 1 hashed what its memory had before, too */

void replica_marker_encode(const struct replica *replica,
			   const struct compat_view *view, struct buf *out)
{
	pack_u32(out, MARKER_VERSION);
	pack_u32(out, replica->options.group);
	pack_u64(out, view->last_applied);
	pack_u64(out, view->term);
	pack_u64(out, compat_conf_hash(compat_conf(&replica->raft)));
	while (out->len < MARKER_SIZE)
		pack_u64(out, 0);
}

/* False: there is nothing to compare. */
static bool marker_decode(struct slice octets, uint64_t *conf_hash_r)
{
	struct unpack in = unpack_of(octets);
	uint32_t version = unpack_u32(&in);

	(void)unpack_u32(&in);
	(void)unpack_u64(&in);
	(void)unpack_u64(&in);
	*conf_hash_r = unpack_u64(&in);
	return unpack_ok(&in) && version == MARKER_VERSION;
}

/* Not if the log does not go back that far. */
static bool differs_at(const struct replica *replica, uint64_t index,
		       uint64_t hash)
{
	const struct conf_item *item = confs_find(&replica->io.confs, index);
	struct raft_configuration conf;
	bool differs;

	if (item == NULL ||
	    compat_conf_decode(buf_slice(&item->octets), &conf) != ERR_NONE)
		return false;
	differs = compat_conf_hash(&conf) != hash;
	raft_configuration_close(&conf);
	return differs;
}

bool replica_marker_may_be_put(struct replica *replica,
			       const struct compat_view *view)
{
	uint64_t hash = compat_conf_hash(compat_conf(&replica->raft));

	if (!differs_at(replica, view->conf_index, hash))
		return true;
	PROBE("marker: raft's configuration is not that of the log");
	replica_park(replica, "its configuration does not match its log");
	return false;
}

bool replica_marker_may_come(struct replica *replica,
			     const struct raft_install_snapshot *install)
{
	struct compat_view view;
	uint64_t hash;

	replica_view(replica, &view);
	/* What is not committed here may be another one rightly. */
	if (install->conf_index > view.last_applied ||
	    !marker_decode(slice_of(install->data.base, install->data.len),
			   &hash) ||
	    !differs_at(replica, install->conf_index, hash))
		return true;
	PROBE("marker: a leader has another configuration");
	replica_park(replica, "its configuration differs from the leader's at "
			      "the same index");
	return false;
}
