LIB_MANAGESIEVE = src/managesieve/libmanagesieve.a
noinst_LIBRARIES += $(LIB_MANAGESIEVE)
src_managesieve_libmanagesieve_a_SOURCES =
