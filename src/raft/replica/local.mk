# A replica: libraft, proposers and reads.

src_raft_libraft_murder_a_SOURCES += \
	src/raft/replica/compat.c src/raft/replica/compat.h \
	src/raft/replica/confs.c src/raft/replica/confs.h \
	src/raft/replica/describe.c src/raft/replica/describe.h \
	src/raft/replica/divergence/commit_hint.c \
	src/raft/replica/divergence/detect.c \
	src/raft/replica/divergence/divergence.h \
	src/raft/replica/divergence/divergence_impl.h \
	src/raft/replica/divergence/revert.c \
	src/raft/replica/divergence/save.c \
	src/raft/replica/divergence/vouch.c \
	src/raft/replica/foreign.c src/raft/replica/foreign.h \
	src/raft/replica/forward.c src/raft/replica/forward.h \
	src/raft/replica/frame.c src/raft/replica/frame.h \
	src/raft/replica/import_piece.c src/raft/replica/import_piece.h \
	src/raft/replica/io.c src/raft/replica/io.h \
	src/raft/replica/io_request.h \
	src/raft/replica/io_send.c \
	src/raft/replica/io_snapshot.c \
	src/raft/replica/io_thrift.c \
	src/raft/replica/loss.c src/raft/replica/loss.h \
	src/raft/replica/message.c src/raft/replica/message.h \
	src/raft/replica/pace.c src/raft/replica/pace.h \
	src/raft/replica/proposer.c src/raft/replica/proposer.h \
	src/raft/replica/proposer_carry.c \
	src/raft/replica/proposer_claim.c \
	src/raft/replica/proposer_impl.h \
	src/raft/replica/read_pair.c src/raft/replica/read_pair.h \
	src/raft/replica/reader.c src/raft/replica/reader.h \
	src/raft/replica/remote.c src/raft/replica/remote.h \
	src/raft/replica/replica.c src/raft/replica/replica.h \
	src/raft/replica/replica_checkpoint.c \
	src/raft/replica/replica_checkpoint.h \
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
	src/raft/replica/replica_raft.c \
	src/raft/replica/replica_read.c \
	src/raft/replica/replica_recover.c src/raft/replica/replica_recover.h \
	src/raft/replica/replica_renew.c \
	src/raft/replica/replica_report.c src/raft/replica/replica_report.h \
	src/raft/replica/replica_rest.c \
	src/raft/replica/witness/replica_witness.c \
	src/raft/replica/witness/replica_witness.h \
	src/raft/replica/replica_yield.c \
	src/raft/replica/rules.c src/raft/replica/rules.h \
	src/raft/replica/skip/skip.c src/raft/replica/skip/skip.h \
	src/raft/replica/skip/skip_impl.h \
	src/raft/replica/sizes.c src/raft/replica/sizes.h \
	src/raft/replica/turns.h
