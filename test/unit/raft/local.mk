check_PROGRAMS += test/unit/raft/unit_raft
test_unit_raft_unit_raft_SOURCES = \
	test/unit/raft/apply/test_codec.c \
	test/unit/raft/apply/test_entry.c \
	test/unit/raft/apply/test_history.c \
	test/unit/raft/apply/test_missing.c \
	test/unit/raft/apply/test_scrub.c \
	test/unit/raft/apply/test_slots.c \
	test/unit/raft/io_cluster.c test/unit/raft/io_cluster.h \
	test/unit/raft/member_cluster.c test/unit/raft/member_cluster.h \
	test/unit/raft/member_cluster_life.c \
	test/unit/raft/node_bench.c test/unit/raft/node_bench.h \
	test/unit/raft/replica/test_cluster.c \
	test/unit/raft/replica/test_cluster_lives.c \
	test/unit/raft/replica/test_cut.c \
	test/unit/raft/replica/test_describe.c \
	test/unit/raft/replica/test_elect.c \
	test/unit/raft/replica/test_foreign.c \
	test/unit/raft/replica/test_frame.c \
	test/unit/raft/replica/test_growth.c \
	test/unit/raft/replica/test_import_piece.c \
	test/unit/raft/replica/test_inline.c \
	test/unit/raft/replica/test_io.c \
	test/unit/raft/replica/test_leader.c \
	test/unit/raft/replica/test_lives.c \
	test/unit/raft/replica/test_loss.c \
	test/unit/raft/replica/test_marker.c \
	test/unit/raft/replica/test_member.c \
	test/unit/raft/replica/test_message.c \
	test/unit/raft/replica/test_pace.c \
	test/unit/raft/replica/test_read.c \
	test/unit/raft/replica/test_reader.c \
	test/unit/raft/replica/test_recover.c \
	test/unit/raft/replica/test_renew.c \
	test/unit/raft/replica/test_replica.c \
	test/unit/raft/replica/test_replica_claim.c \
	test/unit/raft/replica/test_replica_deaths.c \
	test/unit/raft/replica/test_bystanders.c \
	test/unit/raft/replica/test_rules.c \
	test/unit/raft/replica/test_starts.c \
	test/unit/raft/replica/test_commit_hint.c \
	test/unit/raft/replica/test_thrift.c \
	test/unit/raft/replica/test_vouch.c \
	test/unit/raft/replica/test_quiet.c \
	test/unit/raft/replica/test_yield.c \
	test/unit/raft/replica_cluster.c test/unit/raft/replica_cluster.h \
	test/unit/raft/replica_cluster_impl.h \
	test/unit/raft/replica_cluster_life.c \
	test/unit/raft/replica_cluster_life.h \
	test/unit/raft/replica_cluster_op.c \
	test/unit/raft/rules_cluster.c test/unit/raft/rules_cluster.h \
	test/unit/raft/scratch.c test/unit/raft/scratch.h \
	test/unit/raft/wal/test_wal.c \
	test/unit/raft/wal/test_wal_read.c \
	test/unit/raft/wal/test_wal_walk.c \
	test/unit/raft/wal/test_wal_wipe.c \
	test/unit/raft/wal_bench.c test/unit/raft/wal_bench.h \
	test/unit/store/body_world.c test/unit/store/host_disk.c
test_unit_raft_unit_raft_LDADD = \
	$(LIB_SUPPORT) $(RAFT_STACK) $(CRITERION_LIBS)
