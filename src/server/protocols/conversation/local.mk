# What the drivers of POP3 and ManageSieve share.

src_server_libserver_a_SOURCES += \
	src/server/protocols/conversation/backend_relay.c \
	src/server/protocols/conversation/backend_relay.h \
	src/server/protocols/conversation/driver.c \
	src/server/protocols/conversation/driver.h
