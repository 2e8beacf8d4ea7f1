# What a node checks itself and its surroundings for.

src_server_libserver_a_SOURCES += \
	src/server/health/checks.c src/server/health/checks.h \
	src/server/health/crash_checks.c src/server/health/crash_checks.h \
	src/server/health/full_holds.c src/server/health/full_holds.h \
	src/server/health/late_watch.c src/server/health/late_watch.h \
	src/server/health/outside.c src/server/health/outside.h \
	src/server/health/outside_probe.h \
	src/server/health/probe_backends.c \
	src/server/health/probe_logins.c \
	src/server/health/probe_master.c \
	src/server/health/probe_relay.c \
	src/server/health/probe_sso.c \
	src/server/health/stalls.c src/server/health/stalls.h \
	src/server/health/storage_checks.c src/server/health/storage_checks.h \
	src/server/health/trouble_checks.h \
	src/server/health/troubles.c src/server/health/troubles.h
