# The LMTP driver.

src_server_libserver_a_SOURCES += \
	src/server/protocols/lmtp/alias_retry.c \
	src/server/protocols/lmtp/alias_retry.h \
	src/server/protocols/lmtp/body_spool.c \
	src/server/protocols/lmtp/body_spool.h \
	src/server/protocols/lmtp/deliver_impl.h \
	src/server/protocols/lmtp/deliver_imip.c \
	src/server/protocols/lmtp/deliver_imip.h \
	src/server/protocols/lmtp/deliver_log.c \
	src/server/protocols/lmtp/deliver_log.h \
	src/server/protocols/lmtp/contacts.c \
	src/server/protocols/lmtp/contacts.h \
	src/server/protocols/lmtp/edited_body.c \
	src/server/protocols/lmtp/edited_body.h \
	src/server/protocols/lmtp/filter_log.c \
	src/server/protocols/lmtp/filter_log.h \
	src/server/protocols/lmtp/forward.c \
	src/server/protocols/lmtp/forward.h \
	src/server/protocols/lmtp/forward_impl.h \
	src/server/protocols/lmtp/forward_message.c \
	src/server/protocols/lmtp/forward_route.c \
	src/server/protocols/lmtp/forward_route.h \
	src/server/protocols/lmtp/forward_share.c \
	src/server/protocols/lmtp/forward_share.h \
	src/server/protocols/lmtp/lmtp_link.c \
	src/server/protocols/lmtp/lmtp_link.h \
	src/server/protocols/lmtp/lmtp_service.c \
	src/server/protocols/lmtp/lmtp_service.h \
	src/server/protocols/lmtp/op_deliver.c \
	src/server/protocols/lmtp/op_deliver.h \
	src/server/protocols/lmtp/probe.c src/server/protocols/lmtp/probe.h \
	src/server/protocols/lmtp/op_filter.c \
	src/server/protocols/lmtp/op_recipient.c
