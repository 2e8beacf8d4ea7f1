# Two-factor login, for the account page and the administrator's page.

src_server_libserver_a_SOURCES += \
	src/server/web/factor/factor_request.c \
	src/server/web/factor/factor_request.h

factor_request_files = src/server/web/factor/modules/two_factor.js
EXTRA_DIST += $(factor_request_files)
nodist_src_server_libserver_a_SOURCES += src/server/web/factor/site_files.c
CLEANFILES += src/server/web/factor/site_files.c

src/server/web/factor/site_files.c: $(factor_request_files)
	$(AM_V_GEN)name=factor_request; $(embed_files)
