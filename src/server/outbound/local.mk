# Connections to other servers.

src_server_libserver_a_SOURCES += \
	src/server/outbound/authzid_check.c \
	src/server/outbound/authzid_check.h \
	src/server/outbound/backend_link.c src/server/outbound/backend_link.h \
	src/server/outbound/backend_stream.c \
	src/server/outbound/backend_stream.h \
	src/server/outbound/cutoff.c src/server/outbound/cutoff.h \
	src/server/outbound/caller_link.c src/server/outbound/caller_link.h \
	src/server/outbound/imap_dial.c src/server/outbound/imap_dial.h \
	src/server/outbound/lmtp_dial.c src/server/outbound/lmtp_dial.h \
	src/server/outbound/master_link.c src/server/outbound/master_link.h
