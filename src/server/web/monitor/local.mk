# The HTTP listener: health checks, NGINX's auth_http, metrics, the status page.

src_server_libserver_a_SOURCES += \
	src/server/web/monitor/access.c src/server/web/monitor/access.h \
	src/server/web/monitor/exposition.c \
	src/server/web/monitor/exposition.h \
	src/server/web/monitor/frontends.c src/server/web/monitor/frontends.h \
	src/server/web/monitor/history.c src/server/web/monitor/history.h \
	src/server/web/monitor/metrics.c src/server/web/monitor/metrics.h \
	src/server/web/monitor/monitor.c src/server/web/monitor/monitor.h \
	src/server/web/monitor/monitor_link.c \
	src/server/web/monitor/monitor_link.h \
	src/server/web/monitor/monitor_login.c \
	src/server/web/monitor/monitor_login.h \
	src/server/web/monitor/nginx_auth.c \
	src/server/web/monitor/nginx_auth.h \
	src/server/web/monitor/observer.c src/server/web/monitor/observer.h \
	src/server/web/monitor/readiness.c src/server/web/monitor/readiness.h \
	src/server/web/monitor/recent_events.c \
	src/server/web/monitor/recent_events.h \
	src/server/web/monitor/settled.c src/server/web/monitor/settled.h \
	src/server/web/monitor/routes.c src/server/web/monitor/routes.h \
	src/server/web/monitor/status_page.c \
	src/server/web/monitor/status_page.h \
	src/server/web/monitor/status_json.h

# The files of the page become arrays in the program (status_page.h).
status_page_files = src/server/web/monitor/page/status.html \
	src/server/web/monitor/page/status.css \
	src/server/web/monitor/page/status.js
EXTRA_DIST += $(status_page_files)
nodist_src_server_libserver_a_SOURCES += src/server/web/monitor/page_files.c
CLEANFILES += src/server/web/monitor/page_files.c

src/server/web/monitor/page_files.c: $(status_page_files)
	$(AM_V_GEN)name=status_page; $(embed_files)
