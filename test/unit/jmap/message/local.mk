check_PROGRAMS += test/unit/jmap/message/unit_jmap_message
test_unit_jmap_message_unit_jmap_message_SOURCES = \
	test/unit/jmap/message/convert.c test/unit/jmap/message/convert.h \
	test/unit/jmap/message/expect.h \
	test/unit/jmap/message/test_dates.c \
	test/unit/jmap/message/test_draft.c \
	test/unit/jmap/message/test_reading.c \
	test/unit/jmap/message/test_snippet.c
test_unit_jmap_message_unit_jmap_message_LDADD = $(JMAP_MESSAGE_STACK) \
	$(CRITERION_LIBS)
