check_PROGRAMS += test/unit/managesieve/unit_managesieve
test_unit_managesieve_unit_managesieve_SOURCES = \
	test/unit/managesieve/test_wire.c
test_unit_managesieve_unit_managesieve_LDADD = \
	$(MANAGESIEVE_STACK) $(CRITERION_LIBS)
