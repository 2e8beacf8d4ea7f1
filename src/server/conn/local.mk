# Client connections and their limits.

src_server_libserver_a_SOURCES += \
	src/server/conn/admission.c src/server/conn/admission.h \
	src/server/conn/capacity.c src/server/conn/capacity.h \
	src/server/conn/client.c src/server/conn/client.h \
	src/server/conn/dialog.c src/server/conn/dialog.h \
	src/server/conn/dialog_limits.c src/server/conn/dialog_limits.h \
	src/server/conn/listen.c src/server/conn/listen.h \
	src/server/conn/loop.c src/server/conn/loop.h \
	src/server/conn/memory_shares.c src/server/conn/memory_shares.h \
	src/server/conn/meters.c src/server/conn/meters.h \
	src/server/conn/pacer.c src/server/conn/pacer.h \
	src/server/conn/proxies.c src/server/conn/proxies.h \
	src/server/conn/server.c src/server/conn/server.h \
	src/server/conn/shared_reads.c src/server/conn/shared_reads.h \
	src/server/conn/ticket_keys.c src/server/conn/ticket_keys.h \
	src/server/conn/upload_shares.c src/server/conn/upload_shares.h
