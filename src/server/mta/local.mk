# The drivers of listen.auth, listen.policy and listen.socketmap.

src_server_libserver_a_SOURCES += \
	src/server/mta/auth_link.c \
	src/server/mta/backend_probe.c src/server/mta/backend_probe.h \
	src/server/mta/maps.c src/server/mta/maps.h \
	src/server/mta/mta_service.c src/server/mta/mta_service.h \
	src/server/mta/policy_link.c \
	src/server/mta/socketmap_link.c
