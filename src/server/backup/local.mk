# The daemon's part of backup, restore and export.

src_server_libserver_a_SOURCES += \
	src/server/backup/admin_backup.c \
	src/server/backup/catalog.c \
	src/server/backup/cut.c \
	src/server/backup/cut.h \
	src/server/backup/fields.c \
	src/server/backup/fields.h \
	src/server/backup/mail_query.c \
	src/server/backup/mail_query.h \
	src/server/backup/mail_read.c \
	src/server/backup/mail_read.h \
	src/server/backup/records.c \
	src/server/backup/records.h \
	src/server/backup/records_annotation.c \
	src/server/backup/records_api_token.c \
	src/server/backup/records_mailbox.c \
	src/server/backup/records_old_copy.c \
	src/server/backup/records_profile.c \
	src/server/backup/records_rights.c \
	src/server/backup/records_roster.c \
	src/server/backup/records_scripts.c \
	src/server/backup/records_user.c \
	src/server/backup/absent.c \
	src/server/backup/absent.h \
	src/server/backup/admin_backup.h \
	src/server/backup/restore_body.c \
	src/server/backup/restore_mail.c \
	src/server/backup/restore_person.c \
	src/server/backup/restore_records.c \
	src/server/backup/sharee.c \
	src/server/backup/sharee.h \
	src/server/backup/vacation.c \
	src/server/backup/vacation.h
