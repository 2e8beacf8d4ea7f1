# The HTTP listener: health checks, NGINX's auth_http, metrics, the status page.

src_server_libserver_a_SOURCES += \
	src/server/monitor/access.c src/server/monitor/access.h \
	src/server/monitor/exposition.c src/server/monitor/exposition.h \
	src/server/monitor/frontends.c src/server/monitor/frontends.h \
	src/server/monitor/history.c src/server/monitor/history.h \
	src/server/monitor/metrics.c src/server/monitor/metrics.h \
	src/server/monitor/monitor.c src/server/monitor/monitor.h \
	src/server/monitor/monitor_link.c src/server/monitor/monitor_link.h \
	src/server/monitor/monitor_login.c src/server/monitor/monitor_login.h \
	src/server/monitor/nginx_auth.c src/server/monitor/nginx_auth.h \
	src/server/monitor/observer.c src/server/monitor/observer.h \
	src/server/monitor/readiness.c src/server/monitor/readiness.h \
	src/server/monitor/recent_events.c src/server/monitor/recent_events.h \
	src/server/monitor/routes.c src/server/monitor/routes.h \
	src/server/monitor/status_page.c src/server/monitor/status_page.h \
	src/server/monitor/status_json.h

# The files of the page become arrays in the program (status_page.h).
status_page_files = src/server/monitor/page/status.html \
	src/server/monitor/page/status.css src/server/monitor/page/status.js
EXTRA_DIST += $(status_page_files)
nodist_src_server_libserver_a_SOURCES += src/server/monitor/page_files.c
CLEANFILES += src/server/monitor/page_files.c

src/server/monitor/page_files.c: $(status_page_files)
	$(AM_V_GEN)name=status_page; $(embed_files)
