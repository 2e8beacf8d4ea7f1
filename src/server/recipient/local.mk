# What a mail address means: a user, an alias or a shared folder.

src_server_libserver_a_SOURCES += \
	src/server/recipient/alias_expand.c \
	src/server/recipient/alias_expand.h \
	src/server/recipient/recipient.c src/server/recipient/recipient.h
