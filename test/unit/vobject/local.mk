check_PROGRAMS += test/unit/vobject/unit_vobject
test_unit_vobject_unit_vobject_SOURCES = \
	test/unit/vobject/meetings.c \
	test/unit/vobject/meetings.h \
	test/unit/vobject/samples.c \
	test/unit/vobject/samples.h \
	test/unit/vobject/test_clients.c \
	test/unit/vobject/test_check.c \
	test/unit/vobject/test_file.c \
	test/unit/vobject/test_itip.c \
	test/unit/vobject/test_itip_clients.c \
	test/unit/vobject/test_itip_order.c \
	test/unit/vobject/test_query.c \
	test/unit/vobject/test_recurrence.c
test_unit_vobject_unit_vobject_LDADD = $(VOBJECT_STACK) $(CRITERION_LIBS)
