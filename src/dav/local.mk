# The CalDAV and CardDAV server without I/O.

LIB_DAV = src/dav/libdav.a
noinst_LIBRARIES += $(LIB_DAV)
src_dav_libdav_a_SOURCES = \
	src/dav/port.h
