# Queues of events, which both state machines keep.

src_cluster_libcluster_a_SOURCES += \
	src/cluster/events/event_queue.c src/cluster/events/event_queue.h
