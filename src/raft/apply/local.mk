# Commands, applied to a state machine exactly once.

src_raft_libraft_murder_a_SOURCES += \
	src/raft/apply/applier.c src/raft/apply/applier.h \
	src/raft/apply/codec.h \
	src/raft/apply/command.h \
	src/raft/apply/entry.c src/raft/apply/entry.h \
	src/raft/apply/fatal_entry.c src/raft/apply/fatal_entry.h \
	src/raft/apply/findings.c src/raft/apply/findings.h \
	src/raft/apply/fsm.h \
	src/raft/apply/history.c \
	src/raft/apply/history.h \
	src/raft/apply/inline_body.c src/raft/apply/inline_body.h \
	src/raft/apply/meta.c src/raft/apply/meta.h \
	src/raft/apply/missing.c src/raft/apply/missing.h \
	src/raft/apply/missing_import.c src/raft/apply/missing_import.h \
	src/raft/apply/row.c src/raft/apply/row.h \
	src/raft/apply/scrub.c src/raft/apply/scrub.h \
	src/raft/apply/skips.c src/raft/apply/skips.h \
	src/raft/apply/slots.c src/raft/apply/slots.h \
	src/raft/apply/tables.c \
	src/raft/apply/tables.h \
	src/raft/apply/state_hash.c src/raft/apply/state_hash.h
