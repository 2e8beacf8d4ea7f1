# Copies of a data directory, and how they are kept out of the cluster.

src_node_libnode_a_SOURCES += \
	src/node/clones/clones.c src/node/clones/clones.h \
	src/node/clones/detach.c src/node/clones/detach.h \
	src/node/clones/home.c src/node/clones/home.h \
	src/node/clones/inquiry.c src/node/clones/inquiry.h \
	src/node/clones/older.c src/node/clones/older.h \
	src/node/clones/search.c src/node/clones/search.h \
	src/node/clones/stamp.c src/node/clones/stamp.h \
	src/node/clones/wire.c src/node/clones/wire.h
