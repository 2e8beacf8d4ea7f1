# Membership, placement, catch-up and recovery.

src_node_libnode_a_SOURCES += \
	src/node/control/admit.c src/node/control/admit.h \
	src/node/control/damage_watch.c src/node/control/damage_watch.h \
	src/node/control/export.c src/node/control/export.h \
	src/node/control/export_copy.c src/node/control/export_copy.h \
	src/node/control/file_watch.c src/node/control/file_watch.h \
	src/node/control/import.c src/node/control/import.h \
	src/node/control/import_copy.c \
	src/node/control/import_impl.h \
	src/node/control/import_wire.h \
	src/node/control/last_copy.c src/node/control/last_copy.h \
	src/node/control/manager.c src/node/control/manager.h \
	src/node/control/orders.c src/node/control/orders.h \
	src/node/control/own_row.c \
	src/node/control/peer_frontiers.c \
	src/node/control/peer_frontiers.h \
	src/node/control/purge.c src/node/control/purge.h \
	src/node/control/recover.c src/node/control/recover.h \
	src/node/control/replicas.c \
	src/node/control/reports.c src/node/control/reports.h \
	src/node/control/retire.c src/node/control/retire.h \
	src/node/control/lost_calls.c \
	src/node/control/returned.c src/node/control/returned.h \
	src/node/control/roster_writer.c src/node/control/roster_writer.h \
	src/node/control/scrubber.c \
	src/node/control/survey.c src/node/control/survey.h \
	src/node/control/topology.c src/node/control/topology.h \
	src/node/control/topology_impl.h \
	src/node/control/topology_links.c \
	src/node/control/topology_reach.c
