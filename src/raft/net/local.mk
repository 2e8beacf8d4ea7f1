# What replicas need of the log links, and which peers they prefer.

src_raft_libraft_murder_a_SOURCES += \
	src/raft/net/heartbeat.c src/raft/net/heartbeat.h \
	src/raft/net/net.h \
	src/raft/net/outbox.c src/raft/net/outbox.h \
	src/raft/net/read_peers.h \
	src/raft/net/thrift.c src/raft/net/thrift.h
