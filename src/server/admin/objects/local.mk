# The commands for old mail in a bucket.

src_server_libserver_a_SOURCES += \
	src/server/admin/objects/admin_flush.c \
	src/server/admin/objects/admin_inspect.c \
	src/server/admin/objects/admin_objects.c \
	src/server/admin/objects/admin_objects.h \
	src/server/admin/objects/admin_recall.c \
	src/server/admin/objects/admin_reclaim.c \
	src/server/admin/objects/orders.c \
	src/server/admin/objects/orders.h
