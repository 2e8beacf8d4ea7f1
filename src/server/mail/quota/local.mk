# Counts the usage of domains, whose users are in many mail groups.

src_server_libserver_a_SOURCES += \
	src/server/mail/quota/domain_count.c \
	src/server/mail/quota/domain_count.h \
	src/server/mail/quota/domain_watch.c
