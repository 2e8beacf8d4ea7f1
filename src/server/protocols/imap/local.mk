# The IMAP driver.

src_server_libserver_a_SOURCES += \
	src/server/protocols/imap/foreign_capabilities.c \
	src/server/protocols/imap/foreign_capabilities.h \
	src/server/protocols/imap/foreign_pass.c \
	src/server/protocols/imap/foreign_pass.h \
	src/server/protocols/imap/foreign_socket.c \
	src/server/protocols/imap/foreign_socket.h \
	src/server/protocols/imap/imap_cancel.c \
	src/server/protocols/imap/imap_cancel.h \
	src/server/protocols/imap/imap_id.c \
	src/server/protocols/imap/imap_id.h \
	src/server/protocols/imap/imap_link.c \
	src/server/protocols/imap/imap_link.h \
	src/server/protocols/imap/imap_relay.c \
	src/server/protocols/imap/imap_relay.h \
	src/server/protocols/imap/imap_service.c \
	src/server/protocols/imap/imap_service.h \
	src/server/protocols/imap/op_login.c \
	src/server/protocols/imap/op_excerpts.c \
	src/server/protocols/imap/op_excerpts.h \
	src/server/protocols/imap/op_thread_ids.c \
	src/server/protocols/imap/op_thread_ids.h

# NOTIFY
src_server_libserver_a_SOURCES += \
	src/server/protocols/imap/notify/counts.c \
	src/server/protocols/imap/notify/counts.h \
	src/server/protocols/imap/notify/hub.c \
	src/server/protocols/imap/notify/hub.h \
	src/server/protocols/imap/notify/watch.c \
	src/server/protocols/imap/notify/watch.h \
	src/server/protocols/imap/notify/watch_impl.h
