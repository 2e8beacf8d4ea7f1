# Reads of a mail group from any node.

src_server_libserver_a_SOURCES += \
	src/server/query/channel_route.c \
	src/server/query/channel_route.h \
	src/server/query/query.c \
	src/server/query/query.h \
	src/server/query/query_bodies.c \
	src/server/query/query_bodies.h \
	src/server/query/query_deleted.c \
	src/server/query/query_deleted.h \
	src/server/query/query_local.c \
	src/server/query/query_local.h \
	src/server/query/query_serve.c \
	src/server/query/query_usage.c \
	src/server/query/query_usage.h
