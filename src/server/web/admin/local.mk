# The administrator's page, /admin on the listeners of the REST API.

src_server_libserver_a_SOURCES += \
	src/server/web/admin/admin_site.c \
	src/server/web/admin/admin_site.h

admin_site_files = src/server/web/admin/page/admin.html \
	src/server/web/admin/page/admin.css \
	src/server/web/admin/page/admin.js \
	src/server/web/admin/page/modules/accounts.js \
	src/server/web/admin/page/modules/api.js \
	src/server/web/admin/page/modules/certificate.js \
	src/server/web/admin/page/modules/cluster.js \
	src/server/web/admin/page/modules/dns.js \
	src/server/web/admin/page/modules/erasures.js \
	src/server/web/admin/page/modules/helpdesk.js \
	src/server/web/admin/page/modules/history.js \
	src/server/web/admin/page/modules/lock.js \
	src/server/web/admin/page/modules/own_login.js \
	src/server/web/admin/page/modules/queue.js \
	src/server/web/admin/page/modules/ui.js \
	src/server/web/admin/page/modules/users.js \
	src/server/web/admin/page/modules/words.js
EXTRA_DIST += $(admin_site_files)
nodist_src_server_libserver_a_SOURCES += src/server/web/admin/site_files.c
CLEANFILES += src/server/web/admin/site_files.c

src/server/web/admin/site_files.c: $(admin_site_files)
	$(AM_V_GEN)name=admin_site; $(embed_files)
