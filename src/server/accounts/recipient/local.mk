# What a mail address means: a user, an alias or a shared folder.

src_server_libserver_a_SOURCES += \
	src/server/accounts/recipient/alias_expand.c \
	src/server/accounts/recipient/alias_expand.h \
	src/server/accounts/recipient/doubt.c \
	src/server/accounts/recipient/doubt.h \
	src/server/accounts/recipient/recipient.c \
	src/server/accounts/recipient/recipient.h \
	src/server/accounts/recipient/senders.c \
	src/server/accounts/recipient/senders.h \
	src/server/accounts/recipient/restore_guard.c \
	src/server/accounts/recipient/restore_guard.h \
	src/server/accounts/recipient/sending_limit.c \
	src/server/accounts/recipient/sending_limit.h
