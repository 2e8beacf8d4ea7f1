# Admin commands on users, aliases, ACL groups and domains.

src_server_libserver_a_SOURCES += \
	src/server/users/admin_explain.c \
	src/server/users/admin_roster.c \
	src/server/users/admin_sieve.c \
	src/server/users/admin_uidls.c \
	src/server/users/admin_user_rename.c \
	src/server/users/admin_user_test.c \
	src/server/users/admin_user_show.c \
	src/server/users/admin_vacation.c \
	src/server/users/binder.c \
	src/server/users/binder.h \
	src/server/users/user_report.c src/server/users/user_report.h
