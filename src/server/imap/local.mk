# The IMAP driver.

src_server_libserver_a_SOURCES += \
	src/server/imap/administration.c src/server/imap/administration.h \
	src/server/imap/append/op_locate.c \
	src/server/imap/append/op_locate.h \
	src/server/imap/metadata/op_metadata.c \
	src/server/imap/channel_near.c src/server/imap/channel_near.h \
	src/server/imap/channel_seat.c src/server/imap/channel_seat.h \
	src/server/imap/channel_wire.c src/server/imap/channel_wire.h \
	src/server/imap/foreign_capabilities.c \
	src/server/imap/foreign_capabilities.h \
	src/server/imap/foreign_names.c src/server/imap/foreign_names.h \
	src/server/imap/foreign_pass.c src/server/imap/foreign_pass.h \
	src/server/imap/foreign_shares.c src/server/imap/foreign_shares.h \
	src/server/imap/foreign_socket.c src/server/imap/foreign_socket.h \
	src/server/imap/imap_cancel.c src/server/imap/imap_cancel.h \
	src/server/imap/imap_copy.c src/server/imap/imap_copy.h \
	src/server/imap/imap_id.c src/server/imap/imap_id.h \
	src/server/imap/imap_link.c src/server/imap/imap_link.h \
	src/server/imap/imap_lookup.c src/server/imap/imap_lookup.h \
	src/server/imap/imap_op.c src/server/imap/imap_op.h \
	src/server/imap/imap_relay.c src/server/imap/imap_relay.h \
	src/server/imap/imap_reroute.c \
	src/server/imap/imap_reroute.h \
	src/server/imap/imap_service.c src/server/imap/imap_service.h \
	src/server/imap/list_scope.c src/server/imap/list_scope.h \
	src/server/imap/mailbox_view.c src/server/imap/mailbox_view.h \
	src/server/imap/op_acl.c \
	src/server/imap/op_append.c src/server/imap/op_append.h \
	src/server/imap/op_copy.c src/server/imap/op_copy.h \
	src/server/imap/op_copy_across.c \
	src/server/imap/op_list.c src/server/imap/op_list.h \
	src/server/imap/op_login.c \
	src/server/imap/op_move.c \
	src/server/imap/op_names.c \
	src/server/imap/op_open.c \
	src/server/imap/op_quota.c \
	src/server/imap/op_read.c src/server/imap/op_read.h \
	src/server/imap/op_rows.c \
	src/server/imap/op_search.c \
	src/server/imap/op_sort.c \
	src/server/imap/reparse.c \
	src/server/imap/reparse.h \
	src/server/imap/sort_cache.c src/server/imap/sort_cache.h \
	src/server/imap/sort_file.c src/server/imap/sort_file.h \
	src/server/imap/op_status.c src/server/imap/op_status.h \
	src/server/imap/op_statuses.c \
	src/server/imap/op_store.c \
	src/server/imap/op_sync.c

# NOTIFY
src_server_libserver_a_SOURCES += \
	src/server/imap/notify/counts.c \
	src/server/imap/notify/counts.h \
	src/server/imap/notify/feeds.c \
	src/server/imap/notify/feeds.h \
	src/server/imap/notify/hub.c \
	src/server/imap/notify/hub.h \
	src/server/imap/notify/watch.c \
	src/server/imap/notify/watch.h \
	src/server/imap/notify/watch_impl.h
