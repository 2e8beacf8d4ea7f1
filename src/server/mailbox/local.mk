# Mailboxes for every protocol.

src_server_libserver_a_SOURCES += \
	src/server/mailbox/mail_save.c \
	src/server/mailbox/mail_save.h
