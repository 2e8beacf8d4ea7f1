# Keeps email indexes up to date.

src_server_libserver_a_SOURCES += \
	src/server/mail/emails/folders.c \
	src/server/mail/emails/folders.h \
	src/server/mail/emails/plan_query.c \
	src/server/mail/emails/plan_query.h \
	src/server/mail/emails/upkeep.c \
	src/server/mail/emails/sync.c \
	src/server/mail/emails/sync.h
