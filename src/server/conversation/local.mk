# What the drivers of POP3 and ManageSieve share.

src_server_libserver_a_SOURCES += \
	src/server/conversation/backend_relay.c \
	src/server/conversation/backend_relay.h \
	src/server/conversation/driver.c src/server/conversation/driver.h
