# The drivers of listen.auth and listen.socketmap.

src_server_libserver_a_SOURCES += \
	src/server/mta/auth_link.c \
	src/server/mta/mta_service.c src/server/mta/mta_service.h
