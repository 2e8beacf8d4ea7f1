# murderctl's part of backup, restore and export.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/backup/archive.c \
	src/cmd/backup/archive.h \
	src/cmd/backup/blobs.c \
	src/cmd/backup/blobs.h \
	src/cmd/backup/blobs_write.c \
	src/cmd/backup/check.c \
	src/cmd/backup/check.h \
	src/cmd/backup/dates.c \
	src/cmd/backup/dates.h \
	src/cmd/backup/export.c \
	src/cmd/backup/export.h \
	src/cmd/backup/export_maildir.c \
	src/cmd/backup/export_mbox.c \
	src/cmd/backup/files.c \
	src/cmd/backup/files.h \
	src/cmd/backup/inspect.c \
	src/cmd/backup/moment.c \
	src/cmd/backup/moment.h \
	src/cmd/backup/pack_index.c \
	src/cmd/backup/pack_index.h \
	src/cmd/backup/pages.c \
	src/cmd/backup/pages.h \
	src/cmd/backup/prune.c \
	src/cmd/backup/requests.c \
	src/cmd/backup/requests.h \
	src/cmd/backup/restore.c \
	src/cmd/backup/restore.h \
	src/cmd/backup/heal.c \
	src/cmd/backup/heal.h \
	src/cmd/backup/repair.c \
	src/cmd/backup/restore_bodies.c \
	src/cmd/backup/restore_bodies.h \
	src/cmd/backup/restore_account.c \
	src/cmd/backup/restore_mailbox.c \
	src/cmd/backup/restore_people.c \
	src/cmd/backup/restore_renamed.c \
	src/cmd/backup/restore_rosters.c \
	src/cmd/backup/stored.c \
	src/cmd/backup/stored.h \
	src/cmd/backup/take.c \
	src/cmd/backup/take.h \
	src/cmd/backup/take_mail.c \
	src/cmd/backup/tell.c \
	src/cmd/backup/tell.h
