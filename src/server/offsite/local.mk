# Keeps the off-site copy up to date.

src_server_libserver_a_SOURCES += \
	src/server/offsite/changes.c src/server/offsite/changes.h \
	src/server/offsite/child.c src/server/offsite/child.h \
	src/server/offsite/offsite.c src/server/offsite/offsite.h \
	src/server/offsite/offsite_impl.h \
	src/server/offsite/reports.c
