# Renaming a domain.

src_server_libserver_a_SOURCES += \
	src/server/admin/domains/admin_domain_rename.c \
	src/server/admin/domains/rename_items.c \
	src/server/admin/domains/rename_items.h \
	src/server/admin/domains/renamer.c \
	src/server/admin/domains/renamer.h
