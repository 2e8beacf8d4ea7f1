# Drivers for users and mailboxes that live on foreign servers.

src_server_libserver_a_SOURCES += \
	src/server/accounts/foreign/fence.c \
	src/server/accounts/foreign/fence.h \
	src/server/accounts/foreign/gate.c src/server/accounts/foreign/gate.h \
	src/server/accounts/foreign/gate_drain.c \
	src/server/accounts/foreign/gate_impl.h \
	src/server/accounts/foreign/move_guard.c \
	src/server/accounts/foreign/move_guard.h \
	src/server/accounts/foreign/route.c src/server/accounts/foreign/route.h
