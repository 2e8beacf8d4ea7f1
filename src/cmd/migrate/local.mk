# murderctl's part of migrations.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/migrate/collections.h \
	src/cmd/migrate/ctl_backend.c \
	src/cmd/migrate/ctl_mboxlist.c \
	src/cmd/migrate/ctl_migrate.c \
	src/cmd/migrate/ctl_mupdate.c \
	src/cmd/migrate/passwords.c src/cmd/migrate/passwords.h \
	src/cmd/migrate/summary.c src/cmd/migrate/summary.h
