# The REST API.

src_server_libserver_a_SOURCES += \
	src/server/web/api/admin_api_token.c \
	src/server/web/api/api.c \
	src/server/web/api/api.h \
	src/server/web/api/api_call.c \
	src/server/web/api/api_call.h \
	src/server/web/api/api_call_impl.h \
	src/server/web/api/api_login.c \
	src/server/web/api/api_login.h \
	src/server/web/api/api_openapi.c \
	src/server/web/api/api_openapi.h \
	src/server/web/api/api_parse.c \
	src/server/web/api/api_parse.h \
	src/server/web/api/api_result.c \
	src/server/web/api/api_result.h \
	src/server/web/api/api_route.c \
	src/server/web/api/api_route.h \
	src/server/web/api/api_scope.c \
	src/server/web/api/api_scope.h \
	src/server/web/api/api_secret.c \
	src/server/web/api/api_secret.h
