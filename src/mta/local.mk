# Protocols in which an MTA asks about users, pure.

LIB_MTA = src/mta/libmta.a
noinst_LIBRARIES += $(LIB_MTA)
src_mta_libmta_a_SOURCES = \
	src/mta/dovecot_auth.c src/mta/dovecot_auth.h \
	src/mta/policy.c src/mta/policy.h \
	src/mta/session.c src/mta/session.h \
	src/mta/socketmap.c src/mta/socketmap.h
