# The driver of POP3.

src_server_libserver_a_SOURCES += \
	src/server/pop3/pop3_link.c src/server/pop3/pop3_link.h
