# The driver of JMAP.

src_server_libserver_a_SOURCES += \
	src/server/jmap/ask_excerpts.c \
	src/server/jmap/ask_folder.c \
	src/server/jmap/ask_read.c \
	src/server/jmap/ask_stream.c \
	src/server/jmap/ask_user.c \
	src/server/jmap/ask_write.c \
	src/server/jmap/index_query.c \
	src/server/jmap/index_query.h \
	src/server/jmap/jmap_link.c \
	src/server/jmap/jmap_link.h \
	src/server/jmap/push/login.c \
	src/server/jmap/push/post.c \
	src/server/jmap/push/push.h \
	src/server/jmap/push/pusher.c \
	src/server/jmap/push/pusher.h \
	src/server/jmap/push/round.c \
	src/server/jmap/push/watch.c \
	src/server/jmap/request.h \
	src/server/jmap/run.c
