# Admin commands on users, aliases, ACL groups and domains.

src_server_libserver_a_SOURCES += \
	src/server/admin/users/admin_domain.c \
	src/server/admin/users/admin_erase.c \
	src/server/admin/users/admin_explain.c \
	src/server/admin/users/admin_lock.c \
	src/server/admin/users/admin_roster.c \
	src/server/admin/users/admin_roster_list.c \
	src/server/admin/users/roster_member.c \
	src/server/admin/users/roster_member.h \
	src/server/admin/users/admin_sieve.c \
	src/server/admin/users/admin_uidls.c \
	src/server/admin/users/admin_user_rename.c \
	src/server/admin/users/admin_user_test.c \
	src/server/admin/users/admin_user_show.c \
	src/server/admin/users/admin_vacation.c \
	src/server/admin/users/user_leftovers.c \
	src/server/admin/users/user_leftovers.h \
	src/server/admin/users/user_report.c \
	src/server/admin/users/user_report.h
