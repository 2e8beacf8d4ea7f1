check_PROGRAMS += test/unit/jmap/push/unit_jmap_push
test_unit_jmap_push_unit_jmap_push_SOURCES = test/unit/jmap/push/test_url.c
test_unit_jmap_push_unit_jmap_push_LDADD = $(JMAP_STACK) $(CRITERION_LIBS)
