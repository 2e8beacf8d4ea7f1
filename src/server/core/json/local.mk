# JSON between nodes and on the admin socket.

src_server_libserver_a_SOURCES += \
	src/server/core/json/json_fields.c src/server/core/json/json_fields.h
