# The HTTP listener for load balancers: health checks and NGINX's auth_http.

src_server_libserver_a_SOURCES += \
	src/server/monitor/frontends.c src/server/monitor/frontends.h \
	src/server/monitor/monitor.c src/server/monitor/monitor.h \
	src/server/monitor/monitor_link.c src/server/monitor/monitor_link.h \
	src/server/monitor/nginx_auth.c src/server/monitor/nginx_auth.h \
	src/server/monitor/readiness.c src/server/monitor/readiness.h \
	src/server/monitor/routes.c src/server/monitor/routes.h
