LIB_POP3 = src/pop3/libpop3.a
noinst_LIBRARIES += $(LIB_POP3)
src_pop3_libpop3_a_SOURCES =
