# Keeps the accounts in step with their sources.

src_server_libserver_a_SOURCES += \
	src/server/admin/sources/account_check.c \
	src/server/admin/sources/account_check.h \
	src/server/admin/sources/account_edit.c \
	src/server/admin/sources/account_edit.h \
	src/server/admin/sources/admin_source.c \
	src/server/admin/sources/census.h \
	src/server/admin/sources/follower.c \
	src/server/admin/sources/follower.h \
	src/server/admin/sources/name_search.c \
	src/server/admin/sources/name_search.h \
	src/server/admin/sources/source_listing.c \
	src/server/admin/sources/source_listing.h \
	src/server/admin/sources/source_pass.c \
	src/server/admin/sources/source_pass.h \
	src/server/admin/sources/standings.c \
	src/server/admin/sources/standings.h \
	src/server/admin/sources/succession.c \
	src/server/admin/sources/succession.h
