# Admin commands that act on the running daemons: reload, sessions, kick.

src_server_libserver_a_SOURCES += \
	src/server/runtime/admin_config.c \
	src/server/runtime/admin_reload.c \
	src/server/runtime/admin_sessions.c \
	src/server/runtime/reloader.c src/server/runtime/reloader.h \
	src/server/runtime/sessions.c src/server/runtime/sessions.h
