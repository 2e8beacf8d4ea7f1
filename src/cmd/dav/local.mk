# murderctl's part of calendars and address books.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/dav/ctl_dav.c \
	src/cmd/dav/ctl_dav.h \
	src/cmd/dav/export.c \
	src/cmd/dav/import.c \
	src/cmd/dav/import.h \
	src/cmd/dav/import_join.c \
	src/cmd/dav/import_place.c \
	src/cmd/dav/import_send.c \
	src/cmd/dav/layout.c \
	src/cmd/dav/layout.h \
	src/cmd/dav/migrate.c \
	src/cmd/dav/migrate.h \
	src/cmd/dav/migrate_collection.c \
	src/cmd/dav/migrate_home.c \
	src/cmd/dav/migrate_objects.c \
	src/cmd/dav/migrate_settings.c \
	src/cmd/dav/remote.c \
	src/cmd/dav/remote.h
