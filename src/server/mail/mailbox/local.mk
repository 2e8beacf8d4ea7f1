# Mailboxes for every protocol.

src_server_libserver_a_SOURCES += \
	src/server/mail/mailbox/administration.c \
	src/server/mail/mailbox/administration.h \
	src/server/mail/mailbox/cold_reads.c \
	src/server/mail/mailbox/cold_reads.h \
	src/server/mail/mailbox/feeds.c src/server/mail/mailbox/feeds.h \
	src/server/mail/mailbox/flag_sets.c \
	src/server/mail/mailbox/flag_sets.h \
	src/server/mail/mailbox/foreign_names.c \
	src/server/mail/mailbox/foreign_names.h \
	src/server/mail/mailbox/foreign_shares.c \
	src/server/mail/mailbox/foreign_shares.h \
	src/server/mail/mailbox/imap_copy.c \
	src/server/mail/mailbox/imap_copy.h \
	src/server/mail/mailbox/imap_lookup.c \
	src/server/mail/mailbox/imap_lookup.h \
	src/server/mail/mailbox/imap_op.c src/server/mail/mailbox/imap_op.h \
	src/server/mail/mailbox/imap_reroute.c \
	src/server/mail/mailbox/imap_reroute.h \
	src/server/mail/mailbox/index_reuse.c \
	src/server/mail/mailbox/index_reuse.h \
	src/server/mail/mailbox/list_scope.c \
	src/server/mail/mailbox/list_scope.h \
	src/server/mail/mailbox/mail_access.c \
	src/server/mail/mailbox/mail_access.h \
	src/server/mail/mailbox/mail_find.c \
	src/server/mail/mailbox/mail_find.h \
	src/server/mail/mailbox/memo.c src/server/mail/mailbox/memo.h \
	src/server/mail/mailbox/mail_log.c src/server/mail/mailbox/mail_log.h \
	src/server/mail/mailbox/mail_rights.c \
	src/server/mail/mailbox/mail_rights.h \
	src/server/mail/mailbox/mail_save.c \
	src/server/mail/mailbox/mail_save.h \
	src/server/mail/mailbox/recent_marks.c \
	src/server/mail/mailbox/recent_marks.h \
	src/server/mail/mailbox/mail_service.c \
	src/server/mail/mailbox/mail_service.h \
	src/server/mail/mailbox/mailbox_view.c \
	src/server/mail/mailbox/mailbox_view.h \
	src/server/mail/mailbox/open_name.c \
	src/server/mail/mailbox/open_name.h \
	src/server/mail/mailbox/sort_cache.c \
	src/server/mail/mailbox/sort_cache.h \
	src/server/mail/mailbox/sort_file.c \
	src/server/mail/mailbox/sort_file.h \
	src/server/mail/mailbox/channel/channel_near.c \
	src/server/mail/mailbox/channel/channel_near.h \
	src/server/mail/mailbox/channel/channel_seat.c \
	src/server/mail/mailbox/channel/channel_seat.h \
	src/server/mail/mailbox/channel/channel_wire.c \
	src/server/mail/mailbox/channel/channel_wire.h \
	src/server/mail/mailbox/ops/op_acl.c \
	src/server/mail/mailbox/ops/op_append.c \
	src/server/mail/mailbox/ops/op_append.h \
	src/server/mail/mailbox/ops/op_copy.c \
	src/server/mail/mailbox/ops/op_copy.h \
	src/server/mail/mailbox/ops/op_copy_across.c \
	src/server/mail/mailbox/ops/op_list.c \
	src/server/mail/mailbox/ops/op_list.h \
	src/server/mail/mailbox/ops/op_locate.c \
	src/server/mail/mailbox/ops/op_locate.h \
	src/server/mail/mailbox/ops/op_metadata.c \
	src/server/mail/mailbox/ops/op_move.c \
	src/server/mail/mailbox/ops/rename_trees.c \
	src/server/mail/mailbox/ops/rename_trees.h \
	src/server/mail/mailbox/ops/op_names.c \
	src/server/mail/mailbox/ops/op_open.c \
	src/server/mail/mailbox/ops/op_quota.c \
	src/server/mail/mailbox/ops/op_read.c \
	src/server/mail/mailbox/ops/op_read.h \
	src/server/mail/mailbox/ops/op_rows.c \
	src/server/mail/mailbox/ops/op_search.c \
	src/server/mail/mailbox/ops/op_sort.c \
	src/server/mail/mailbox/ops/op_status.c \
	src/server/mail/mailbox/ops/op_status.h \
	src/server/mail/mailbox/ops/op_statuses.c \
	src/server/mail/mailbox/ops/op_store.c \
	src/server/mail/mailbox/ops/op_sync.c
