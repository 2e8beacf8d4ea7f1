# Drivers for users and mailboxes that live on foreign servers.

src_server_libserver_a_SOURCES += \
	src/server/foreign/fence.c src/server/foreign/fence.h \
	src/server/foreign/gate.c src/server/foreign/gate.h \
	src/server/foreign/gate_drain.c src/server/foreign/gate_impl.h \
	src/server/foreign/route.c src/server/foreign/route.h
