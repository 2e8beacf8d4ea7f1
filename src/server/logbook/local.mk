# The history of a node, for `murderctl log search`.

src_server_libserver_a_SOURCES += \
	src/server/logbook/erase.c \
	src/server/logbook/eraser.c src/server/logbook/eraser.h \
	src/server/logbook/events.def \
	src/server/logbook/files.c src/server/logbook/files.h \
	src/server/logbook/line.c src/server/logbook/line.h \
	src/server/logbook/logbook.c src/server/logbook/logbook.h \
	src/server/logbook/logbook_impl.h \
	src/server/logbook/record.c src/server/logbook/record.h \
	src/server/logbook/repeats.c src/server/logbook/repeats.h \
	src/server/logbook/search.c src/server/logbook/search.h \
	src/server/logbook/segment.c src/server/logbook/segment.h
