# Sends queued events: to HTTP endpoints, to rspamd, and as quota warnings.

src_server_libserver_a_SOURCES += \
	src/server/mail/events/event_job.c src/server/mail/events/event_job.h \
	src/server/mail/events/event_sender.c \
	src/server/mail/events/event_sender.h \
	src/server/mail/events/quota_warning.c \
	src/server/mail/events/rspamd.c \
	src/server/mail/events/webhook.c
