# The driver of CalDAV and CardDAV.

src_server_libserver_a_SOURCES += \
	src/server/dav/dav_link.c \
	src/server/dav/dav_link.h \
	src/server/dav/dav_login.c \
	src/server/dav/dav_login.h \
	src/server/dav/dav_principals.c \
	src/server/dav/dav_principals.h \
	src/server/dav/dav_op.h \
	src/server/dav/dav_site.h \
	src/server/dav/op.c \
	src/server/dav/op.h \
	src/server/dav/op_collection.c \
	src/server/dav/op_find.c \
	src/server/dav/op_home.c \
	src/server/dav/op_read.c \
	src/server/dav/op_shared.c \
	src/server/dav/op_tags.c \
	src/server/dav/op_tags.h \
	src/server/dav/op_view.c \
	src/server/dav/op_view.h \
	src/server/dav/op_write.c \
	src/server/dav/schedule/schedule.c \
	src/server/dav/schedule/schedule.h \
	src/server/dav/schedule_address.c \
	src/server/dav/schedule_address.h \
	src/server/dav/store_query.c \
	src/server/dav/store_query.h
