# ManageSieve (RFC 5804). Pure.

LIB_MANAGESIEVE = src/managesieve/libmanagesieve.a
noinst_LIBRARIES += $(LIB_MANAGESIEVE)
src_managesieve_libmanagesieve_a_SOURCES = \
	src/managesieve/download.c src/managesieve/download.h \
	src/managesieve/session.c src/managesieve/session.h \
	src/managesieve/wire.c src/managesieve/wire.h
