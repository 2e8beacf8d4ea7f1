# TLS links between nodes.

src_node_libnode_a_SOURCES += \
	src/node/mesh/loopback.c src/node/mesh/loopback.h \
	src/node/mesh/peers.c src/node/mesh/peers.h \
	src/node/mesh/peers_bulk.c \
	src/node/mesh/peers_claims.c src/node/mesh/peers_claims.h \
	src/node/mesh/peers_conn.c \
	src/node/mesh/peers_distance.c \
	src/node/mesh/peers_distance.h \
	src/node/mesh/peers_forward.c \
	src/node/mesh/peers_internal.h \
	src/node/mesh/peers_join.c \
	src/node/mesh/peers_key.c \
	src/node/mesh/peers_later.h src/node/mesh/peers_log.c \
	src/node/mesh/peers_loops.h \
	src/node/mesh/peers_path.c \
	src/node/mesh/peers_route.c \
	src/node/mesh/peers_side.c \
	src/node/mesh/peers_socket.c \
	src/node/mesh/peers_strangers.c \
	src/node/mesh/peers_strangers.h \
	src/node/mesh/streams.h
