# The driver of POP3.

src_server_libserver_a_SOURCES += \
	src/server/protocols/pop3/pop3_link.c \
	src/server/protocols/pop3/pop3_link.h
