# Sends queued events: to HTTP endpoints, to rspamd, and as quota warnings.

src_server_libserver_a_SOURCES += \
	src/server/events/event_job.c src/server/events/event_job.h \
	src/server/events/event_sender.c src/server/events/event_sender.h \
	src/server/events/quota_warning.c \
	src/server/events/rspamd.c \
	src/server/events/webhook.c
