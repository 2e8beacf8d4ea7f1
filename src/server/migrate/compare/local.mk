# The comparison of what users see on the old server and here.

src_server_libserver_a_SOURCES += \
	src/server/migrate/compare/comparison.c \
	src/server/migrate/compare/comparison.h \
	src/server/migrate/compare/comparison_acl.c \
	src/server/migrate/compare/comparison_impl.h \
	src/server/migrate/compare/comparison_users.c \
	src/server/migrate/compare/comparison_view.c \
	src/server/migrate/compare/courier_acl.c \
	src/server/migrate/compare/courier_acl.h \
	src/server/migrate/compare/differences.h \
	src/server/migrate/compare/differences_account.c \
	src/server/migrate/compare/differences_folders.c \
	src/server/migrate/compare/differences_quota.c \
	src/server/migrate/compare/differences_rights.c \
	src/server/migrate/compare/dovecot_acl.c \
	src/server/migrate/compare/dovecot_acl.h \
	src/server/migrate/compare/message_query.c \
	src/server/migrate/compare/message_query.h \
	src/server/migrate/compare/old_view.c \
	src/server/migrate/compare/old_view.h \
	src/server/migrate/compare/old_view_denied.c \
	src/server/migrate/compare/old_view_hidden.c \
	src/server/migrate/compare/old_view_read.c \
	src/server/migrate/compare/read_back.c \
	src/server/migrate/compare/read_back.h \
	src/server/migrate/compare/script_folders.c \
	src/server/migrate/compare/script_folders.h \
	src/server/migrate/compare/seen_query.c \
	src/server/migrate/compare/seen_query.h \
	src/server/migrate/compare/verifier.c \
	src/server/migrate/compare/verifier.h \
	src/server/migrate/compare/view_link.c \
	src/server/migrate/compare/view_link.h
