# Keeps the accounts in step with their sources.

src_server_libserver_a_SOURCES += \
	src/server/sources/account_check.c src/server/sources/account_check.h \
	src/server/sources/account_edit.c src/server/sources/account_edit.h \
	src/server/sources/census.h \
	src/server/sources/follower.c src/server/sources/follower.h \
	src/server/sources/follower_port.c \
	src/server/sources/name_search.c src/server/sources/name_search.h \
	src/server/sources/source_listing.c \
	src/server/sources/source_listing.h \
	src/server/sources/source_pass.c src/server/sources/source_pass.h \
	src/server/sources/standings.c src/server/sources/standings.h \
	src/server/sources/succession.c src/server/sources/succession.h
