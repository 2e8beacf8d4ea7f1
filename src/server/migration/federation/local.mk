# Migration from and reconciliation with foreign servers.

src_server_libserver_a_SOURCES += \
	src/server/migration/federation/heard.c \
	src/server/migration/federation/heard.h \
	src/server/migration/federation/intake.c \
	src/server/migration/federation/intake.h \
	src/server/migration/federation/proof.c \
	src/server/migration/federation/proof.h \
	src/server/migration/federation/reconciler.c \
	src/server/migration/federation/reconciler.h \
	src/server/migration/federation/reconciling.c \
	src/server/migration/federation/reconciling.h \
	src/server/migration/federation/reconciling_impl.h \
	src/server/migration/federation/reconciling_names.c \
	src/server/migration/federation/tally.c \
	src/server/migration/federation/tally.h \
	src/server/migration/federation/visit.c \
	src/server/migration/federation/visit.h
