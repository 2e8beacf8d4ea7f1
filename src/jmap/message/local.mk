# MIME messages to and from JMAP's Email objects. No I/O, no clock.

LIB_JMAP_MESSAGE = src/jmap/message/libmessage.a
noinst_LIBRARIES += $(LIB_JMAP_MESSAGE)
src_jmap_message_libmessage_a_SOURCES = \
	src/jmap/message/dates.h \
	src/jmap/message/draft.h \
	src/jmap/message/parts.h \
	src/jmap/message/reading.h \
	src/jmap/message/snippet.h
