# LMTP (RFC 2033), pure.

LIB_LMTP = src/lmtp/liblmtp.a
noinst_LIBRARIES += $(LIB_LMTP)
src_lmtp_liblmtp_a_SOURCES = \
	src/lmtp/client.c src/lmtp/client.h \
	src/lmtp/command.c src/lmtp/command.h \
	src/lmtp/data.c src/lmtp/data.h \
	src/lmtp/envelope.h \
	src/lmtp/bounce.c src/lmtp/bounce.h \
	src/lmtp/identity.c src/lmtp/identity.h \
	src/lmtp/session.c src/lmtp/session.h \
	src/lmtp/session_auth.c \
	src/lmtp/session_internal.h \
	src/lmtp/session_message.c \
	src/lmtp/session_recipient.c \
	src/lmtp/session_xclient.c
