# The driver of JMAP.

src_server_libserver_a_SOURCES += \
	src/server/protocols/jmap/ask_excerpts.c \
	src/server/protocols/jmap/ask_folder.c \
	src/server/protocols/jmap/shelf.c \
	src/server/protocols/jmap/ask_read.c \
	src/server/protocols/jmap/ask_stream.c \
	src/server/protocols/jmap/ask_user.c \
	src/server/protocols/jmap/ask_write.c \
	src/server/protocols/jmap/index_query.c \
	src/server/protocols/jmap/index_query.h \
	src/server/protocols/jmap/jmap_link.c \
	src/server/protocols/jmap/jmap_link.h \
	src/server/protocols/jmap/push/identity.c \
	src/server/protocols/jmap/push/identity.h \
	src/server/protocols/jmap/push/login.c \
	src/server/protocols/jmap/push/post.c \
	src/server/protocols/jmap/push/push.h \
	src/server/protocols/jmap/push/pusher.c \
	src/server/protocols/jmap/push/pusher.h \
	src/server/protocols/jmap/push/round.c \
	src/server/protocols/jmap/push/watch.c \
	src/server/protocols/jmap/request.h \
	src/server/protocols/jmap/run.c
