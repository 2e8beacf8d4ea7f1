# The driver of ManageSieve.

src_server_libserver_a_SOURCES += \
	src/server/managesieve/managesieve_link.c \
	src/server/managesieve/managesieve_link.h \
	src/server/managesieve/script_check.c \
	src/server/managesieve/script_check.h
