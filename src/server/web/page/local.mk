# What the account page and the administrator's page share.

src_server_libserver_a_SOURCES += src/server/web/page/page_files.h

page_files = src/server/web/page/modules/clicks.js \
	src/server/web/page/modules/ending.js \
	src/server/web/page/modules/server.js
EXTRA_DIST += $(page_files)
nodist_src_server_libserver_a_SOURCES += src/server/web/page/site_files.c
CLEANFILES += src/server/web/page/site_files.c

src/server/web/page/site_files.c: $(page_files)
	$(AM_V_GEN)name=page_files; $(embed_files)
