check_PROGRAMS += test/unit/mta/unit_mta
test_unit_mta_unit_mta_SOURCES = \
	test/unit/mta/test_dovecot_auth.c \
	test/unit/mta/test_socketmap.c
test_unit_mta_unit_mta_LDADD = $(MTA_STACK) $(CRITERION_LIBS)
