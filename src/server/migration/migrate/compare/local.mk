# The comparison of what users see on the old server and here.

src_server_libserver_a_SOURCES += \
	src/server/migration/migrate/compare/comparison.c \
	src/server/migration/migrate/compare/comparison.h \
	src/server/migration/migrate/compare/comparison_acl.c \
	src/server/migration/migrate/compare/comparison_impl.h \
	src/server/migration/migrate/compare/comparison_users.c \
	src/server/migration/migrate/compare/comparison_view.c \
	src/server/migration/migrate/compare/courier_acl.c \
	src/server/migration/migrate/compare/courier_acl.h \
	src/server/migration/migrate/compare/differences.h \
	src/server/migration/migrate/compare/differences_account.c \
	src/server/migration/migrate/compare/differences_folders.c \
	src/server/migration/migrate/compare/differences_quota.c \
	src/server/migration/migrate/compare/differences_rights.c \
	src/server/migration/migrate/compare/dovecot_acl.c \
	src/server/migration/migrate/compare/dovecot_acl.h \
	src/server/migration/migrate/compare/message_query.c \
	src/server/migration/migrate/compare/message_query.h \
	src/server/migration/migrate/compare/old_view.c \
	src/server/migration/migrate/compare/old_view.h \
	src/server/migration/migrate/compare/old_view_denied.c \
	src/server/migration/migrate/compare/old_view_hidden.c \
	src/server/migration/migrate/compare/old_view_read.c \
	src/server/migration/migrate/compare/read_back.c \
	src/server/migration/migrate/compare/read_back.h \
	src/server/migration/migrate/compare/script_folders.c \
	src/server/migration/migrate/compare/script_folders.h \
	src/server/migration/migrate/compare/seen_query.c \
	src/server/migration/migrate/compare/seen_query.h \
	src/server/migration/migrate/compare/verifier.c \
	src/server/migration/migrate/compare/verifier.h \
	src/server/migration/migrate/compare/view_reader.c \
	src/server/migration/migrate/compare/view_reader.h
