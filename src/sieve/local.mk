LIB_SIEVE = src/sieve/libsieve.a
noinst_LIBRARIES += $(LIB_SIEVE)
src_sieve_libsieve_a_SOURCES = src/sieve/sieve.h
