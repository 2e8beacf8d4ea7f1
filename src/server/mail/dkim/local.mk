# The DKIM keys of the hosted domains.

src_server_libserver_a_SOURCES += \
	src/server/mail/dkim/dkim_job.c \
	src/server/mail/dkim/dkim_update.c \
	src/server/mail/dkim/dkim_update.h
