check_PROGRAMS += test/unit/jmap/unit_jmap
test_unit_jmap_unit_jmap_SOURCES = \
	test/unit/jmap/fake_port.c test/unit/jmap/fake_port.h \
	test/unit/jmap/test_job.c \
	test/unit/jmap/test_parts.c
test_unit_jmap_unit_jmap_CPPFLAGS = $(AM_CPPFLAGS) \
	-DJMAP_SEEDS='"$(abs_srcdir)/test/fuzz/corpus/jmap_job"'
test_unit_jmap_unit_jmap_LDADD = $(JMAP_STACK) $(CRITERION_LIBS)
