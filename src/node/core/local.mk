# Identity, groups, proposers and events of a node.

src_node_libnode_a_SOURCES += \
	src/node/core/account_bounds.c src/node/core/account_bounds.h \
	src/node/core/admin_string.c src/node/core/admin_string.h \
	src/node/core/body_volume.c src/node/core/body_volume.h \
	src/node/core/cluster_clock.c src/node/core/cluster_clock.h \
	src/node/core/events.c src/node/core/events.h \
	src/node/core/group_hooks.c src/node/core/group_hooks.h \
	src/node/core/read_set.c src/node/core/read_set.h \
	src/node/core/id_set.h \
	src/node/core/identity.c src/node/core/identity.h \
	src/node/core/keeper.c src/node/core/keeper.h \
	src/node/core/log_end.c src/node/core/log_end.h \
	src/node/core/node.c src/node/core/node.h \
	src/node/core/node_courier.c src/node/core/node_courier.h \
	src/node/core/node_groups.c src/node/core/node_groups.h \
	src/node/core/node_peers.c src/node/core/node_peers.h \
	src/node/core/node_read.h \
	src/node/core/presence.c src/node/core/presence.h \
	src/node/core/quarantine.c src/node/core/quarantine.h \
	src/node/core/remotes.c src/node/core/remotes.h \
	src/node/core/room.c src/node/core/room.h \
	src/node/core/roster.c src/node/core/roster.h \
	src/node/core/share_seen.h \
	src/node/core/small_file.c src/node/core/small_file.h \
	src/node/core/usage_read.c src/node/core/usage_read.h \
	src/node/core/health/disk_health.c src/node/core/health/disk_health.h \
	src/node/core/health/disk_probe.c src/node/core/health/disk_probe.h \
	src/node/core/secrets_file.c src/node/core/secrets_file.h \
	src/node/core/health/disk_score.c src/node/core/health/disk_score.h \
	src/node/core/restart/removed.c src/node/core/restart/removed.h \
	src/node/core/restart/shown.c src/node/core/restart/shown.h \
	src/node/core/trust/certificate_settings.h \
	src/node/core/trust/copy_settings.h \
	src/node/core/trust/proposals.c \
	src/node/core/trust/trust.c src/node/core/trust/trust.h
