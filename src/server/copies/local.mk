# What makes a copy of a cluster harmless, and independent.

src_server_libserver_a_SOURCES += \
	src/server/copies/detacher.c src/server/copies/detacher.h \
	src/server/copies/outbound.c
