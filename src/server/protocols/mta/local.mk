# The drivers of listen.auth, listen.policy and listen.socketmap.

src_server_libserver_a_SOURCES += \
	src/server/protocols/mta/auth_link.c \
	src/server/protocols/mta/backend_probe.c \
	src/server/protocols/mta/backend_probe.h \
	src/server/protocols/mta/maps.c src/server/protocols/mta/maps.h \
	src/server/protocols/mta/mta_service.c \
	src/server/protocols/mta/mta_service.h \
	src/server/protocols/mta/policy_link.c \
	src/server/protocols/mta/smtp_login.c \
	src/server/protocols/mta/smtp_login.h \
	src/server/protocols/mta/socketmap_link.c
