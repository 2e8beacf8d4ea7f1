# The IMAP driver.

src_server_libserver_a_SOURCES += \
	src/server/imap/foreign_capabilities.c \
	src/server/imap/foreign_capabilities.h \
	src/server/imap/foreign_pass.c src/server/imap/foreign_pass.h \
	src/server/imap/foreign_socket.c src/server/imap/foreign_socket.h \
	src/server/imap/imap_cancel.c src/server/imap/imap_cancel.h \
	src/server/imap/imap_id.c src/server/imap/imap_id.h \
	src/server/imap/imap_link.c src/server/imap/imap_link.h \
	src/server/imap/imap_relay.c src/server/imap/imap_relay.h \
	src/server/imap/imap_service.c src/server/imap/imap_service.h \
	src/server/imap/op_login.c \
	src/server/imap/op_excerpts.c \
	src/server/imap/op_excerpts.h \
	src/server/imap/op_thread_ids.c src/server/imap/op_thread_ids.h \
	src/server/imap/reparse.c \
	src/server/imap/reparse.h

# NOTIFY
src_server_libserver_a_SOURCES += \
	src/server/imap/notify/counts.c \
	src/server/imap/notify/counts.h \
	src/server/imap/notify/hub.c \
	src/server/imap/notify/hub.h \
	src/server/imap/notify/watch.c \
	src/server/imap/notify/watch.h \
	src/server/imap/notify/watch_impl.h
