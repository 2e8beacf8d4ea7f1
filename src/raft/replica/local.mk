# A replica: libraft, proposers and reads.

src_raft_libraft_murder_a_SOURCES += \
	src/raft/replica/describe.c src/raft/replica/describe.h \
	src/raft/replica/frame.c src/raft/replica/frame.h \
	src/raft/replica/import_piece.c src/raft/replica/import_piece.h \
	src/raft/replica/loss.c src/raft/replica/loss.h \
	src/raft/replica/pace.c src/raft/replica/pace.h \
	src/raft/replica/replica.c src/raft/replica/replica.h \
	src/raft/replica/replica_checkpoint.c \
	src/raft/replica/replica_checkpoint.h \
	src/raft/replica/replica_cut.c src/raft/replica/replica_cut.h \
	src/raft/replica/replica_discard.c src/raft/replica/replica_discard.h \
	src/raft/replica/replica_elect.c \
	src/raft/replica/replica_export.c \
	src/raft/replica/replica_impl.h \
	src/raft/replica/replica_import.c src/raft/replica/replica_import.h \
	src/raft/replica/replica_import_copy.c \
	src/raft/replica/replica_inline.c \
	src/raft/replica/replica_leader.c \
	src/raft/replica/replica_loss.c \
	src/raft/replica/replica_marker.c \
	src/raft/replica/replica_member.c src/raft/replica/replica_member.h \
	src/raft/replica/replica_propose.c \
	src/raft/replica/replica_quiet.c src/raft/replica/replica_quiet.h \
	src/raft/replica/replica_raft.c \
	src/raft/replica/replica_read.c \
	src/raft/replica/replica_recover.c src/raft/replica/replica_recover.h \
	src/raft/replica/replica_renew.c \
	src/raft/replica/replica_report.c src/raft/replica/replica_report.h \
	src/raft/replica/replica_rest.c \
	src/raft/replica/replica_witness.c src/raft/replica/replica_witness.h \
	src/raft/replica/replica_yield.c \
	src/raft/replica/turns.h \
	src/raft/replica/divergence/commit_hint.c \
	src/raft/replica/divergence/detect.c \
	src/raft/replica/divergence/divergence.h \
	src/raft/replica/divergence/divergence_impl.h \
	src/raft/replica/divergence/copied.c \
	src/raft/replica/divergence/copied.h \
	src/raft/replica/divergence/revert.c \
	src/raft/replica/divergence/save.c \
	src/raft/replica/divergence/vouch.c \
	src/raft/replica/libraft/compat.c src/raft/replica/libraft/compat.h \
	src/raft/replica/libraft/confs.c src/raft/replica/libraft/confs.h \
	src/raft/replica/libraft/io.c src/raft/replica/libraft/io.h \
	src/raft/replica/libraft/io_request.h \
	src/raft/replica/libraft/io_send.c \
	src/raft/replica/libraft/io_snapshot.c \
	src/raft/replica/libraft/io_thrift.c \
	src/raft/replica/libraft/message.c src/raft/replica/libraft/message.h \
	src/raft/replica/libraft/rules.c src/raft/replica/libraft/rules.h \
	src/raft/replica/libraft/sizes.c src/raft/replica/libraft/sizes.h \
	src/raft/replica/requests/abandoned.h \
	src/raft/replica/requests/foreign.c \
	src/raft/replica/requests/foreign.h \
	src/raft/replica/requests/forward.c \
	src/raft/replica/requests/forward.h \
	src/raft/replica/requests/proposer.c \
	src/raft/replica/requests/proposer.h \
	src/raft/replica/requests/proposer_carry.c \
	src/raft/replica/requests/proposer_claim.c \
	src/raft/replica/requests/proposer_impl.h \
	src/raft/replica/requests/read_pair.c \
	src/raft/replica/requests/read_pair.h \
	src/raft/replica/requests/reader.c src/raft/replica/requests/reader.h \
	src/raft/replica/requests/remote.c src/raft/replica/requests/remote.h \
	src/raft/replica/skip/skip.c src/raft/replica/skip/skip.h \
	src/raft/replica/skip/skip_impl.h
