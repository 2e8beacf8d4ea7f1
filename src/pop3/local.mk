# POP3 (RFC 1939), and the UIDLs of other servers. Pure.

LIB_POP3 = src/pop3/libpop3.a
noinst_LIBRARIES += $(LIB_POP3)
src_pop3_libpop3_a_SOURCES = \
	src/pop3/listing.c src/pop3/listing.h \
	src/pop3/maildrop.c src/pop3/maildrop.h \
	src/pop3/session.c src/pop3/session.h \
	src/pop3/twins.c src/pop3/twins.h \
	src/pop3/uidl.c src/pop3/uidl.h \
	src/pop3/uidl_format.c src/pop3/uidl_format.h \
	src/pop3/wire.c src/pop3/wire.h
