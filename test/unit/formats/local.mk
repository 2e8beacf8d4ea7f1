check_PROGRAMS += test/unit/formats/unit_formats
test_unit_formats_unit_formats_SOURCES = \
	test/unit/formats/test_cyrus.c \
	test/unit/formats/test_maildir.c \
	test/unit/formats/test_mbox.c \
	test/unit/formats/test_sniff.c
test_unit_formats_unit_formats_LDADD = $(FORMATS_STACK) $(CRITERION_LIBS)
