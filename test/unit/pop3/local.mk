check_PROGRAMS += test/unit/pop3/unit_pop3
test_unit_pop3_unit_pop3_SOURCES = \
	test/unit/pop3/test_session.c \
	test/unit/pop3/test_uidl.c
test_unit_pop3_unit_pop3_LDADD = $(POP3_STACK) $(CRITERION_LIBS)
