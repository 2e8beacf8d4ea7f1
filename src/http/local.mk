# An HTTP/1.1 server without I/O.

LIB_HTTP = src/http/libhttp.a
noinst_LIBRARIES += $(LIB_HTTP)
src_http_libhttp_a_SOURCES = \
	src/http/body.c src/http/body.h \
	src/http/exchange.c src/http/exchange.h \
	src/http/head.c src/http/head.h \
	src/http/host.c src/http/host.h \
	src/http/range.c src/http/range.h \
	src/http/request.c src/http/request.h \
	src/http/response.c src/http/response.h \
	src/http/sender.c src/http/sender.h \
	src/http/route.c src/http/route.h
