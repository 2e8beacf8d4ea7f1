# Connections to other servers.

src_server_libserver_a_SOURCES += \
	src/server/core/outbound/authzid_check.c \
	src/server/core/outbound/authzid_check.h \
	src/server/core/outbound/backend_stream.c \
	src/server/core/outbound/backend_stream.h \
	src/server/core/outbound/cutoff.c src/server/core/outbound/cutoff.h \
	src/server/core/outbound/caller_link.c \
	src/server/core/outbound/caller_link.h \
	src/server/core/outbound/imap_dial.c \
	src/server/core/outbound/imap_dial.h \
	src/server/core/outbound/lmtp_dial.c \
	src/server/core/outbound/lmtp_dial.h \
	src/server/core/outbound/master_place.c \
	src/server/core/outbound/master_place.h
