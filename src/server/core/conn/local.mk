# Client connections and their limits.

src_server_libserver_a_SOURCES += \
	src/server/core/conn/admission.c src/server/core/conn/admission.h \
	src/server/core/conn/capacity.c src/server/core/conn/capacity.h \
	src/server/core/conn/client.c src/server/core/conn/client.h \
	src/server/core/conn/dialog.c src/server/core/conn/dialog.h \
	src/server/core/conn/dialog_limits.c \
	src/server/core/conn/dialog_limits.h \
	src/server/core/conn/listen.c src/server/core/conn/listen.h \
	src/server/core/conn/loop.c src/server/core/conn/loop.h \
	src/server/core/conn/memory_shares.c \
	src/server/core/conn/memory_shares.h \
	src/server/core/conn/meters.c src/server/core/conn/meters.h \
	src/server/core/conn/pacer.c src/server/core/conn/pacer.h \
	src/server/core/conn/password_cache.c \
	src/server/core/conn/password_cache.h \
	src/server/core/conn/pool_watch.c src/server/core/conn/pool_watch.h \
	src/server/core/conn/proxies.c src/server/core/conn/proxies.h \
	src/server/core/conn/own_command.h \
	src/server/core/conn/server.c src/server/core/conn/server.h \
	src/server/core/conn/shared_reads.c \
	src/server/core/conn/shared_reads.h \
	src/server/core/conn/ticket_keys.c src/server/core/conn/ticket_keys.h \
	src/server/core/conn/trace.c src/server/core/conn/trace.h \
	src/server/core/conn/upload_shares.c \
	src/server/core/conn/upload_shares.h
