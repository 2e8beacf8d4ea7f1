check_PROGRAMS += test/unit/node/unit_node
test_unit_node_unit_node_SOURCES = \
	test/unit/cluster/dir.c test/unit/cluster/dir.h \
	test/unit/cluster/group.c test/unit/cluster/group.h \
	test/unit/cluster/machine.c test/unit/cluster/machine.h \
	test/unit/cluster/scratch.c test/unit/cluster/scratch.h \
	test/unit/node/bodies/others.c test/unit/node/bodies/others.h \
	test/unit/node/bodies/test_fetch.c \
	test/unit/node/bodies/test_offer.c \
	test/unit/node/bodies/test_repair.c \
	test/unit/node/bodies/test_spread.c \
	test/unit/node/bodies/test_upload.c \
	test/unit/node/bodies/town.c test/unit/node/bodies/town.h \
	test/unit/node/clones/test_home.c \
	test/unit/node/control/test_export_copy.c \
	test/unit/node/control/test_orders.c \
	test/unit/node/control/test_survey.c \
	test/unit/node/core/test_bootstrap_settings.c \
	test/unit/node/core/test_disk_score.c \
	test/unit/node/core/test_events.c \
	test/unit/node/core/test_id_set.c \
	test/unit/node/core/test_identity.c \
	test/unit/node/core/test_read_set.c \
	test/unit/node/core/test_roster.c \
	test/unit/node/flow/test_flow.c \
	test/unit/node/flow/test_job.c \
	test/unit/node/jobs/test_copies.c \
	test/unit/node/jobs/test_marks.c \
	test/unit/node/mesh/peers_rig.c test/unit/node/mesh/peers_rig.h \
	test/unit/node/mesh/test_peers.c \
	test/unit/node/mesh/test_peers_dial.c \
	test/unit/server/rig.c test/unit/server/rig.h \
	test/unit/store/body_world.c test/unit/store/body_world.h \
	test/unit/store/host_disk.c test/unit/store/host_disk.h
test_unit_node_unit_node_LDADD = \
	$(LIB_SUPPORT) $(SERVER_STACK) $(CRITERION_LIBS)
