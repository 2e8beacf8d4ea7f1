# Automatic expiry of old mail.

src_server_libserver_a_SOURCES += \
	src/server/mail/expiry/expire_rules.c \
	src/server/mail/expiry/expire_rules.h \
	src/server/mail/expiry/expirer.c
