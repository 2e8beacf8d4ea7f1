# The driver of CalDAV and CardDAV.

src_server_libserver_a_SOURCES += \
	src/server/dav/dav_op.h
