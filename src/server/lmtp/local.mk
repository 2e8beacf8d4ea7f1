# The LMTP driver.

src_server_libserver_a_SOURCES += \
	src/server/lmtp/alias_retry.c \
	src/server/lmtp/alias_retry.h \
	src/server/lmtp/body_spool.c \
	src/server/lmtp/body_spool.h \
	src/server/lmtp/deliver_impl.h \
	src/server/lmtp/deliver_imip.c src/server/lmtp/deliver_imip.h \
	src/server/lmtp/deliver_log.c src/server/lmtp/deliver_log.h \
	src/server/lmtp/contacts.c src/server/lmtp/contacts.h \
	src/server/lmtp/edited_body.c \
	src/server/lmtp/edited_body.h \
	src/server/lmtp/filter_log.c src/server/lmtp/filter_log.h \
	src/server/lmtp/forward.c src/server/lmtp/forward.h \
	src/server/lmtp/forward_impl.h src/server/lmtp/forward_message.c \
	src/server/lmtp/forward_route.c src/server/lmtp/forward_route.h \
	src/server/lmtp/forward_share.c src/server/lmtp/forward_share.h \
	src/server/lmtp/lmtp_link.c src/server/lmtp/lmtp_link.h \
	src/server/lmtp/lmtp_service.c src/server/lmtp/lmtp_service.h \
	src/server/lmtp/op_deliver.c src/server/lmtp/op_deliver.h \
	src/server/lmtp/op_filter.c \
	src/server/lmtp/op_recipient.c
