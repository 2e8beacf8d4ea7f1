# Users' HTTP connections and their logins, for all services on them.

src_server_libserver_a_SOURCES += \
	src/server/protocols/http/http_link.c \
	src/server/protocols/http/http_link.h \
	src/server/protocols/http/http_login.c \
	src/server/protocols/http/http_login.h \
	src/server/protocols/http/http_origin.c \
	src/server/protocols/http/http_origin.h \
	src/server/protocols/http/http_page.c \
	src/server/protocols/http/http_page.h
