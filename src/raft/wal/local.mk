# The write-ahead log that all groups share.

src_raft_libraft_murder_a_SOURCES += \
	src/raft/wal/wal.c src/raft/wal/wal.h \
	src/raft/wal/wal_check.c src/raft/wal/wal_check.h \
	src/raft/wal/wal_copy.c \
	src/raft/wal/wal_file.c \
	src/raft/wal/wal_form.c \
	src/raft/wal/wal_group.c src/raft/wal/wal_group.h \
	src/raft/wal/wal_internal.h \
	src/raft/wal/wal_read.c src/raft/wal/wal_read.h \
	src/raft/wal/wal_record.c src/raft/wal/wal_record.h \
	src/raft/wal/wal_scan.c \
	src/raft/wal/wal_segment.c src/raft/wal/wal_segment.h \
	src/raft/wal/wal_space.c \
	src/raft/wal/wal_walk.c src/raft/wal/wal_walk.h \
	src/raft/wal/wal_wipe.c src/raft/wal/wal_wipe.h \
	src/raft/wal/wal_write.c
