# Measures disks and groups, and balances replicas.

src_server_libserver_a_SOURCES += \
	src/server/placement/balancer.c \
	src/server/placement/placement.c src/server/placement/placement.h
