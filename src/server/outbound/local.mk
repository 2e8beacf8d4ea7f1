# Connections to other servers.

src_server_libserver_a_SOURCES += \
	src/server/outbound/backend_link.c src/server/outbound/backend_link.h \
	src/server/outbound/caller_link.c src/server/outbound/caller_link.h \
	src/server/outbound/master_link.c src/server/outbound/master_link.h
