# Identity, groups, proposers, events and settings of a node.

src_node_libnode_a_SOURCES += \
	src/node/core/admin_string.c src/node/core/admin_string.h \
	src/node/core/bounds/account_bounds.c \
	src/node/core/bounds/account_bounds.h \
	src/node/core/cluster_clock.c \
	src/node/core/cluster_clock.h \
	src/node/core/defaults.def \
	src/node/core/event_settings.c src/node/core/event_settings.h \
	src/node/core/jmap/jmap_settings.c src/node/core/jmap/jmap_settings.h \
	src/node/core/events.c src/node/core/events.h \
	src/node/core/health/disk_health.c src/node/core/health/disk_health.h \
	src/node/core/health/file_watch.c src/node/core/health/file_watch.h \
	src/node/core/health/disk_probe.c src/node/core/health/disk_probe.h \
	src/node/core/health/disk_score.c src/node/core/health/disk_score.h \
	src/node/core/id_set.h \
	src/node/core/identity.c src/node/core/identity.h \
	src/node/core/inheritance.c src/node/core/inheritance.h \
	src/node/core/keeper.c src/node/core/keeper.h \
	src/node/core/source_settings.c src/node/core/source_settings.h \
	src/node/core/ldap_preset.c src/node/core/ldap_preset.h \
	src/node/core/login_settings.c src/node/core/login_settings.h \
	src/node/core/log_end.c src/node/core/log_end.h \
	src/node/core/new_defaults.c src/node/core/new_defaults.h \
	src/node/core/new_folders.c \
	src/node/core/new_folders.h \
	src/node/core/node.c src/node/core/node.h \
	src/node/core/node_courier.c src/node/core/node_courier.h \
	src/node/core/expire_settings.c \
	src/node/core/expire_settings.h \
	src/node/core/group_hooks.c src/node/core/group_hooks.h \
	src/node/core/node_groups.c src/node/core/node_groups.h \
	src/node/core/node_peers.c src/node/core/node_peers.h \
	src/node/core/node_read.h \
	src/node/core/presence.c src/node/core/presence.h \
	src/node/core/quarantine.c \
	src/node/core/quarantine.h \
	src/node/core/remotes.c src/node/core/remotes.h \
	src/node/core/roster.c src/node/core/roster.h \
	src/node/core/settings.c src/node/core/settings.h \
	src/node/core/special_use.c src/node/core/special_use.h \
	src/node/core/share_seen.h \
	src/node/core/autoconfig/autoconfig_settings.c \
	src/node/core/autoconfig/autoconfig_settings.h \
	src/node/core/sieve_settings.c src/node/core/sieve_settings.h \
	src/node/core/body_volume.c src/node/core/body_volume.h \
	src/node/core/restart/removed.c src/node/core/restart/removed.h \
	src/node/core/room.c src/node/core/room.h \
	src/node/core/restart/shown.c src/node/core/restart/shown.h \
	src/node/core/small_file.c src/node/core/small_file.h \
	src/node/core/trust/copy_settings.h \
	src/node/core/trust/proposals.c \
	src/node/core/trust/trust.c src/node/core/trust/trust.h \
	src/node/core/usage_read.c \
	src/node/core/usage_read.h \
	src/node/core/sso_settings.c src/node/core/sso_settings.h \
	src/node/core/user_path.c \
	src/node/core/user_path.h \
	src/node/core/user_names.c src/node/core/user_names.h
