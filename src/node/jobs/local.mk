# Background work on mail.

src_node_libnode_a_SOURCES += \
	src/node/jobs/adopt.c src/node/jobs/adopt.h \
	src/node/jobs/adopt_writer.c src/node/jobs/adopt_writer.h \
	src/node/jobs/claim_run.c src/node/jobs/claim_run.h \
	src/node/jobs/claims.c src/node/jobs/claims.h \
	src/node/jobs/compactor.c src/node/jobs/compactor.h \
	src/node/jobs/copies.c src/node/jobs/copies.h \
	src/node/jobs/expiry.c \
	src/node/jobs/fill_watch.c src/node/jobs/fill_watch.h \
	src/node/jobs/holds.c \
	src/node/jobs/intents.c src/node/jobs/intents.h \
	src/node/jobs/kept_excess.c src/node/jobs/kept_excess.h \
	src/node/jobs/late_structures.c src/node/jobs/late_structures.h \
	src/node/jobs/quarantine_watch.c src/node/jobs/quarantine_watch.h \
	src/node/jobs/ref_indexer.c \
	src/node/jobs/save.c src/node/jobs/save.h \
	src/node/jobs/shortage.c src/node/jobs/shortage.h \
	src/node/jobs/user_budget.c src/node/jobs/user_budget.h \
	src/node/jobs/witness.c src/node/jobs/witness.h \
	src/node/jobs/upkeep/audit_file.c src/node/jobs/upkeep/audit_file.h \
	src/node/jobs/upkeep/body_audit.c src/node/jobs/upkeep/body_audit.h \
	src/node/jobs/upkeep/body_formats.c \
	src/node/jobs/upkeep/gatherer.c src/node/jobs/upkeep/gatherer.h \
	src/node/jobs/upkeep/group_audit.c src/node/jobs/upkeep/group_audit.h \
	src/node/jobs/upkeep/index_checkpoint.c \
	src/node/jobs/upkeep/marks.c src/node/jobs/upkeep/marks.h \
	src/node/jobs/upkeep/quarantine_bodies.c \
	src/node/jobs/upkeep/quarantine_bodies.h \
	src/node/jobs/upkeep/read_check.c src/node/jobs/upkeep/read_check.h \
	src/node/jobs/upkeep/row_walk.c src/node/jobs/upkeep/row_walk.h \
	src/node/jobs/upkeep/sweeper.c src/node/jobs/upkeep/sweeper.h \
	src/node/jobs/upkeep/unnamed.c src/node/jobs/upkeep/unnamed.h \
	src/node/jobs/upkeep/upkeep.c src/node/jobs/upkeep/upkeep.h \
	src/node/jobs/upkeep/wipe_state.c src/node/jobs/upkeep/wipe_state.h \
	src/node/jobs/user_move/user_move_copy.c \
	src/node/jobs/user_move/user_move_emails.c \
	src/node/jobs/user_move/user_move_emails.h \
	src/node/jobs/user_move/user_move_end.c \
	src/node/jobs/user_move/user_move_run.c \
	src/node/jobs/user_move/user_move_run.h \
	src/node/jobs/user_move/user_move_runner.h \
	src/node/jobs/user_move/user_moves.c
