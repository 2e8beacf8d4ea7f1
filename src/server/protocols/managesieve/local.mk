# The driver of ManageSieve.

src_server_libserver_a_SOURCES += \
	src/server/protocols/managesieve/managesieve_link.c \
	src/server/protocols/managesieve/managesieve_link.h \
	src/server/protocols/managesieve/script_check.c \
	src/server/protocols/managesieve/script_check.h
