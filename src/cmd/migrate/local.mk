# murderctl's part of migrations.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/migrate/collections.h \
	src/cmd/migrate/summary.c \
	src/cmd/migrate/summary.h
