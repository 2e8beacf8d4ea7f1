# Live migration from foreign backends: a pure core, pull*, and its driver.

src_server_libserver_a_SOURCES += $(migrate_core) \
	src/server/migration/migrate/extras.c \
	src/server/migration/migrate/extras.h \
	src/server/migration/migrate/late_fetch.c \
	src/server/migration/migrate/late_impl.h \
	src/server/migration/migrate/late_job.c \
	src/server/migration/migrate/late_job.h \
	src/server/migration/migrate/late_known.c \
	src/server/migration/migrate/late_mail.c \
	src/server/migration/migrate/late_mail.h \
	src/server/migration/migrate/late_target.c \
	src/server/migration/migrate/left_behind.c \
	src/server/migration/migrate/left_behind.h \
	src/server/migration/migrate/old_account.c \
	src/server/migration/migrate/old_account.h \
	src/server/migration/migrate/old_server.c \
	src/server/migration/migrate/old_server.h \
	src/server/migration/migrate/migration_dial.c \
	src/server/migration/migrate/migration_dial.h \
	src/server/migration/migrate/migrator.c \
	src/server/migration/migrate/migrator.h \
	src/server/migration/migrate/migrator_directory.c \
	src/server/migration/migrate/migrator_impl.h \
	src/server/migration/migrate/migrator_pass.c \
	src/server/migration/migrate/migrator_claim.c \
	src/server/migration/migrate/migrator_copy.c \
	src/server/migration/migrate/migrator_steps.c \
	src/server/migration/migrate/migrator_limits.c \
	src/server/migration/migrate/migrator_login.c \
	src/server/migration/migrate/migrator_old_copy.c \
	src/server/migration/migrate/migrator_report.c \
	src/server/migration/migrate/migrator_metadata.c \
	src/server/migration/migrate/migrator_store.c

migrate_core = \
	src/server/migration/migrate/compare/finding.c \
	src/server/migration/migrate/compare/finding.h \
	src/server/migration/migrate/message_list.c \
	src/server/migration/migrate/message_list.h \
	src/server/migration/migrate/pull.c \
	src/server/migration/migrate/pull.h \
	src/server/migration/migrate/pull_fetch.c \
	src/server/migration/migrate/pull_folder.c \
	src/server/migration/migrate/pull_impl.h \
	src/server/migration/migrate/pull_late.c \
	src/server/migration/migrate/pull_late.h \
	src/server/migration/migrate/pull_metadata.c \
	src/server/migration/migrate/pull_omit.c \
	src/server/migration/migrate/pull_report.c \
	src/server/migration/migrate/pull_sample.c \
	src/server/migration/migrate/pull_seen.c \
	src/server/migration/migrate/pull_survey.c \
	src/server/migration/migrate/pull_views.c \
	src/server/migration/migrate/source_acl.c \
	src/server/migration/migrate/source_acl.h \
	src/server/migration/migrate/source_names.c \
	src/server/migration/migrate/source_names.h
