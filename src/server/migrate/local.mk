# Live migration from foreign backends: a pure core, pull*, and its driver.

src_server_libserver_a_SOURCES += $(migrate_core) \
	src/server/migrate/extras.c src/server/migrate/extras.h \
	src/server/migrate/late_mail.c src/server/migrate/late_mail.h \
	src/server/migrate/left_behind.c src/server/migrate/left_behind.h \
	src/server/migrate/old_account.c src/server/migrate/old_account.h \
	src/server/migrate/migrator.c src/server/migrate/migrator.h \
	src/server/migrate/migrator_directory.c \
	src/server/migrate/migrator_impl.h \
	src/server/migrate/migrator_link.c \
	src/server/migrate/migrator_claim.c \
	src/server/migrate/migrator_copy.c \
	src/server/migrate/migrator_switch.c \
	src/server/migrate/migrator_login.c \
	src/server/migrate/migrator_old_copy.c \
	src/server/migrate/migrator_report.c \
	src/server/migrate/migrator_metadata.c \
	src/server/migrate/migrator_store.c

migrate_core = \
	src/server/migrate/compare/finding.c \
	src/server/migrate/compare/finding.h \
	src/server/migrate/message_list.c src/server/migrate/message_list.h \
	src/server/migrate/pull.c src/server/migrate/pull.h \
	src/server/migrate/pull_fetch.c \
	src/server/migrate/pull_folder.c \
	src/server/migrate/pull_impl.h \
	src/server/migrate/pull_late.c \
	src/server/migrate/pull_metadata.c \
	src/server/migrate/pull_omit.c \
	src/server/migrate/pull_report.c \
	src/server/migrate/pull_sample.c \
	src/server/migrate/pull_seen.c \
	src/server/migrate/pull_survey.c \
	src/server/migrate/pull_views.c \
	src/server/migrate/source_acl.c src/server/migrate/source_acl.h \
	src/server/migrate/source_names.c src/server/migrate/source_names.h
