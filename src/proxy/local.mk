# Sessions whose mail is on other nodes: routes and channels, pure.

LIB_PROXY = src/proxy/libproxy.a
noinst_LIBRARIES += $(LIB_PROXY)
src_proxy_libproxy_a_SOURCES = \
	src/proxy/backend_login.c src/proxy/backend_login.h \
	src/proxy/backend_login_line.c src/proxy/backend_login_line.h \
	src/proxy/backend_view.c src/proxy/backend_view.h \
	src/proxy/channel.c src/proxy/channel.h \
	src/proxy/channel_answer.c \
	src/proxy/channel_ask.c \
	src/proxy/channel_fields.c src/proxy/channel_fields.h \
	src/proxy/pass.c src/proxy/pass.h src/proxy/pass_internal.h \
	src/proxy/pass_append.c \
	src/proxy/pass_copy.c src/proxy/pass_copy.h \
	src/proxy/pass_list.c \
	src/proxy/pass_names.c \
	src/proxy/pass_read.c \
	src/proxy/pass_select.c \
	src/proxy/pass_sink.c \
	src/proxy/pass_wire.c \
	src/proxy/relay.c src/proxy/relay.h src/proxy/relay_impl.h \
	src/proxy/relay_backend.c src/proxy/relay_client.c \
	src/proxy/relay_fence.c \
	src/proxy/relay_move.c src/proxy/relay_track.c \
	src/proxy/routes.c src/proxy/routes.h
