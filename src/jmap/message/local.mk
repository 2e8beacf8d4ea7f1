# MIME messages to and from JMAP's Email objects. No I/O, no clock.

LIB_JMAP_MESSAGE = src/jmap/message/libmessage.a
noinst_LIBRARIES += $(LIB_JMAP_MESSAGE)
src_jmap_message_libmessage_a_SOURCES = \
	src/jmap/message/compose.c src/jmap/message/compose.h \
	src/jmap/message/dates.c src/jmap/message/dates.h \
	src/jmap/message/draft.c src/jmap/message/draft.h \
	src/jmap/message/draft_parts.h \
	src/jmap/message/draft_write.c \
	src/jmap/message/forms.c src/jmap/message/forms.h \
	src/jmap/message/output.c src/jmap/message/output.h \
	src/jmap/message/parts.c src/jmap/message/parts.h \
	src/jmap/message/reading.c src/jmap/message/reading.h \
	src/jmap/message/snippet.c src/jmap/message/snippet.h \
	src/jmap/message/value.c src/jmap/message/value.h \
	src/jmap/message/wants.c src/jmap/message/wants.h
