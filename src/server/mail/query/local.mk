# Reads of a mail group from any node.

src_server_libserver_a_SOURCES += \
	src/server/mail/query/channel_route.c \
	src/server/mail/query/channel_route.h \
	src/server/mail/query/message_name.c \
	src/server/mail/query/message_name.h \
	src/server/mail/query/query.c src/server/mail/query/query.h \
	src/server/mail/query/query_bodies.c \
	src/server/mail/query/query_bodies.h \
	src/server/mail/query/query_deleted.c \
	src/server/mail/query/query_deleted.h \
	src/server/mail/query/query_local.c \
	src/server/mail/query/query_local.h \
	src/server/mail/query/query_serve.c \
	src/server/mail/query/query_usage.c \
	src/server/mail/query/query_usage.h
