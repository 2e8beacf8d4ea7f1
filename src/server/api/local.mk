# The REST API.

src_server_libserver_a_SOURCES += \
	src/server/api/admin_api_token.c \
	src/server/api/api.c \
	src/server/api/api.h \
	src/server/api/api_call.c \
	src/server/api/api_call.h \
	src/server/api/api_openapi.c \
	src/server/api/api_openapi.h \
	src/server/api/api_parse.c \
	src/server/api/api_parse.h \
	src/server/api/api_result.c \
	src/server/api/api_result.h \
	src/server/api/api_route.c \
	src/server/api/api_route.h \
	src/server/api/api_routes.c \
	src/server/api/api_scope.c \
	src/server/api/api_scope.h \
	src/server/api/api_secret.c \
	src/server/api/api_secret.h
