# The account page, /account on the DAV listeners.

src_server_libserver_a_SOURCES += \
	src/server/web/account/account_admin.c \
	src/server/web/account/account_call.c \
	src/server/web/account/account_call.h \
	src/server/web/account/account_deleted.c \
	src/server/web/account/account_factor.c \
	src/server/web/account/account_password.c \
	src/server/web/account/account_session.c \
	src/server/web/account/account_setup.c \
	src/server/web/account/account_sharing.c \
	src/server/web/account/account_site.c \
	src/server/web/account/account_site.h \
	src/server/web/account/account_views.c

account_site_files = src/server/web/account/page/account.html \
	src/server/web/account/page/account.css \
	src/server/web/account/page/account.js
EXTRA_DIST += $(account_site_files)
nodist_src_server_libserver_a_SOURCES += src/server/web/account/site_files.c
CLEANFILES += src/server/web/account/site_files.c

src/server/web/account/site_files.c: $(account_site_files)
	$(AM_V_GEN)name=account_site; $(embed_files)
