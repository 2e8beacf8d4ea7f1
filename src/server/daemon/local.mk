# Start and stop of a node, its services and its listeners.

src_server_libserver_a_SOURCES += \
	src/server/daemon/node.c \
	src/server/daemon/node_init.c \
	src/server/daemon/node_join.c \
	src/server/daemon/node_serve.c src/server/daemon/node_serve.h
