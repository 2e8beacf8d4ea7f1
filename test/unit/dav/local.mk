check_PROGRAMS += test/unit/dav/unit_dav
test_unit_dav_unit_dav_SOURCES = test/unit/dav/fake_port.c \
	test/unit/dav/fake_port.h test/unit/dav/test_session.c \
	test/unit/dav/test_xml.c
test_unit_dav_unit_dav_LDADD = $(LIB_SUPPORT) $(DAV_STACK) $(CRITERION_LIBS)
