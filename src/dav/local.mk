# The CalDAV and CardDAV server without I/O.

LIB_DAV = src/dav/libdav.a
noinst_LIBRARIES += $(LIB_DAV)
src_dav_libdav_a_SOURCES = \
	src/dav/acl.c \
	src/dav/download.c \
	src/dav/delegation.c \
	src/dav/filter.c src/dav/filter.h \
	src/dav/listing.c \
	src/dav/live.c \
	src/dav/multistatus.c src/dav/multistatus.h \
	src/dav/negotiate.c src/dav/negotiate.h \
	src/dav/port.h \
	src/dav/properties.c src/dav/properties.h \
	src/dav/propfind.c \
	src/dav/proppatch.c \
	src/dav/published.c \
	src/dav/reply.c \
	src/dav/report.c \
	src/dav/report_principals.c \
	src/dav/request.c src/dav/request.h \
	src/dav/resource.c \
	src/dav/scheduling.c src/dav/scheduling.h \
	src/dav/session.c src/dav/session.h \
	src/dav/sharing.c src/dav/sharing.h \
	src/dav/url.c src/dav/url.h \
	src/dav/xml.h \
	src/dav/xml_write.c src/dav/xml_write.h
