# Keeps email indexes up to date.

src_server_libserver_a_SOURCES += \
	src/server/emails/folders.c \
	src/server/emails/folders.h \
	src/server/emails/plan_query.c \
	src/server/emails/plan_query.h \
	src/server/emails/upkeep.c \
	src/server/emails/upkeep.h \
	src/server/emails/sync.c \
	src/server/emails/sync.h
