# Old bodies in an object store.

src_node_libnode_a_SOURCES += \
	src/node/objects/object_ahead.c src/node/objects/object_ahead.h \
	src/node/objects/object_decode.c src/node/objects/object_plan.c \
	src/node/objects/object_heads.c src/node/objects/object_heads.h \
	src/node/objects/object_range.h \
	src/node/objects/object_reads.c src/node/objects/object_reads.h \
	src/node/objects/object_runs.c \
	src/node/objects/objects.c src/node/objects/objects.h
