# Mailboxes for every protocol.

src_server_libserver_a_SOURCES += \
	src/server/mailbox/administration.c \
	src/server/mailbox/administration.h \
	src/server/mailbox/cold_reads.c src/server/mailbox/cold_reads.h \
	src/server/mailbox/feeds.c src/server/mailbox/feeds.h \
	src/server/mailbox/foreign_names.c src/server/mailbox/foreign_names.h \
	src/server/mailbox/foreign_shares.c \
	src/server/mailbox/foreign_shares.h \
	src/server/mailbox/imap_copy.c src/server/mailbox/imap_copy.h \
	src/server/mailbox/imap_lookup.c src/server/mailbox/imap_lookup.h \
	src/server/mailbox/imap_op.c src/server/mailbox/imap_op.h \
	src/server/mailbox/imap_reroute.c src/server/mailbox/imap_reroute.h \
	src/server/mailbox/index_reuse.c src/server/mailbox/index_reuse.h \
	src/server/mailbox/list_scope.c src/server/mailbox/list_scope.h \
	src/server/mailbox/mail_access.c src/server/mailbox/mail_access.h \
	src/server/mailbox/mail_find.c src/server/mailbox/mail_find.h \
	src/server/mailbox/mail_log.c src/server/mailbox/mail_log.h \
	src/server/mailbox/mail_rights.c src/server/mailbox/mail_rights.h \
	src/server/mailbox/mail_save.c src/server/mailbox/mail_save.h \
	src/server/mailbox/mail_service.c src/server/mailbox/mail_service.h \
	src/server/mailbox/mailbox_view.c src/server/mailbox/mailbox_view.h \
	src/server/mailbox/open_name.c src/server/mailbox/open_name.h \
	src/server/mailbox/sort_cache.c src/server/mailbox/sort_cache.h \
	src/server/mailbox/sort_file.c src/server/mailbox/sort_file.h \
	src/server/mailbox/channel/channel_near.c \
	src/server/mailbox/channel/channel_near.h \
	src/server/mailbox/channel/channel_rows.c \
	src/server/mailbox/channel/channel_rows.h \
	src/server/mailbox/channel/channel_seat.c \
	src/server/mailbox/channel/channel_seat.h \
	src/server/mailbox/channel/channel_wire.c \
	src/server/mailbox/channel/channel_wire.h \
	src/server/mailbox/ops/op_acl.c \
	src/server/mailbox/ops/op_append.c src/server/mailbox/ops/op_append.h \
	src/server/mailbox/ops/op_copy.c src/server/mailbox/ops/op_copy.h \
	src/server/mailbox/ops/op_copy_across.c \
	src/server/mailbox/ops/op_list.c src/server/mailbox/ops/op_list.h \
	src/server/mailbox/ops/op_locate.c src/server/mailbox/ops/op_locate.h \
	src/server/mailbox/ops/op_metadata.c \
	src/server/mailbox/ops/op_move.c \
	src/server/mailbox/ops/op_names.c \
	src/server/mailbox/ops/op_open.c \
	src/server/mailbox/ops/op_quota.c \
	src/server/mailbox/ops/op_read.c src/server/mailbox/ops/op_read.h \
	src/server/mailbox/ops/op_rows.c \
	src/server/mailbox/ops/op_search.c \
	src/server/mailbox/ops/op_sort.c \
	src/server/mailbox/ops/op_status.c src/server/mailbox/ops/op_status.h \
	src/server/mailbox/ops/op_statuses.c \
	src/server/mailbox/ops/op_store.c \
	src/server/mailbox/ops/op_sync.c
