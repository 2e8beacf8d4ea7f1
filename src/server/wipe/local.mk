# Removes deleted text from all files of a node.

src_server_libserver_a_SOURCES += \
	src/server/wipe/wipe.c src/server/wipe/wipe.h \
	src/server/wipe/wipe_bodies.c \
	src/server/wipe/wipe_files.c \
	src/server/wipe/wipe_impl.h \
	src/server/wipe/wipe_log.c \
	src/server/wipe/wipe_uploads.c
