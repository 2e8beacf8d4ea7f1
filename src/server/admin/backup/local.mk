# The daemon's part of backup, restore and export.

src_server_libserver_a_SOURCES += \
	src/server/admin/backup/admin_backup.c \
	src/server/admin/backup/catalog.c \
	src/server/admin/backup/cut.c \
	src/server/admin/backup/cut.h \
	src/server/admin/backup/fields.c \
	src/server/admin/backup/fields.h \
	src/server/admin/backup/for_dovecot.c \
	src/server/admin/backup/for_dovecot.h \
	src/server/admin/backup/mail_query.c \
	src/server/admin/backup/mail_query.h \
	src/server/admin/backup/mail_read.c \
	src/server/admin/backup/mail_read.h \
	src/server/admin/backup/records.c \
	src/server/admin/backup/records.h \
	src/server/admin/backup/records_annotation.c \
	src/server/admin/backup/records_api_token.c \
	src/server/admin/backup/records_dkim.c \
	src/server/admin/backup/records_erasure.c \
	src/server/admin/backup/records_hold.c \
	src/server/admin/backup/records_mailbox.c \
	src/server/admin/backup/records_old_copy.c \
	src/server/admin/backup/records_profile.c \
	src/server/admin/backup/records_rights.c \
	src/server/admin/backup/records_roster.c \
	src/server/admin/backup/records_scripts.c \
	src/server/admin/backup/records_secrets.c \
	src/server/admin/backup/records_user.c \
	src/server/admin/backup/absent.c \
	src/server/admin/backup/absent.h \
	src/server/admin/backup/admin_backup.h \
	src/server/admin/backup/restore_body.c \
	src/server/admin/backup/restore_person.c \
	src/server/admin/backup/restore_records.c \
	src/server/admin/backup/sharee.c \
	src/server/admin/backup/sharee.h \
	src/server/admin/backup/vacation.c \
	src/server/admin/backup/vacation.h
