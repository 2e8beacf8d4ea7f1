# The commands for account sources.

src_server_libserver_a_SOURCES += \
	src/server/admin/sources/admin_source.c
