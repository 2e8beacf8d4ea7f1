# Migration from and reconciliation with foreign servers.

src_server_libserver_a_SOURCES += \
	src/server/federation/heard.c src/server/federation/heard.h \
	src/server/federation/intake.c src/server/federation/intake.h \
	src/server/federation/proof.c src/server/federation/proof.h \
	src/server/federation/reconciler.c src/server/federation/reconciler.h \
	src/server/federation/reconciling.c \
	src/server/federation/reconciling.h \
	src/server/federation/reconciling_impl.h \
	src/server/federation/reconciling_names.c \
	src/server/federation/tally.c src/server/federation/tally.h \
	src/server/federation/visit.c src/server/federation/visit.h
