# Keeps the off-site copy up to date.

src_server_libserver_a_SOURCES += \
	src/server/offsite/job.c src/server/offsite/job.h \
	src/server/offsite/offsite.c src/server/offsite/offsite.h \
	src/server/offsite/offsite_impl.h \
	src/server/offsite/reports.c
