# Start and stop of a node, its services and its listeners.

src_server_libserver_a_SOURCES += \
	src/server/daemon/bootstrap/bootstrap.h \
	src/server/daemon/bootstrap/call.c \
	src/server/daemon/bootstrap/greeter.c \
	src/server/daemon/bootstrap/reminder.c \
	src/server/daemon/bootstrap/secret.c \
	src/server/daemon/bootstrap/seeker.c \
	src/server/daemon/daemon.h \
	src/server/daemon/daemon_impl.h \
	src/server/daemon/event_tap.c \
	src/server/daemon/http_services.c \
	src/server/daemon/http_services.h \
	src/server/daemon/hooks.c \
	src/server/daemon/sandbox_jobs.c \
	src/server/daemon/sandbox_jobs.h \
	src/server/daemon/node.c \
	src/server/daemon/node_init.c \
	src/server/daemon/node_join.c \
	src/server/daemon/node_serve.c src/server/daemon/node_serve.h \
	src/server/daemon/node_stop.c \
	src/server/daemon/node_tls.c \
	src/server/daemon/queries.c \
	src/server/daemon/trouble_finders.c \
	src/server/daemon/upgrade_wait.c src/server/daemon/upgrade_wait.h \
	src/server/daemon/services.c src/server/daemon/services.def
