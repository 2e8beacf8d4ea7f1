# The jobs and commands for old mail in a bucket.

src_server_libserver_a_SOURCES += \
	src/server/admin/objects/admin_flush.c \
	src/server/admin/objects/admin_inspect.c \
	src/server/admin/objects/admin_objects.c \
	src/server/admin/objects/admin_objects.h \
	src/server/admin/objects/admin_recall.c \
	src/server/admin/objects/beacon.c \
	src/server/admin/objects/beacon.h \
	src/server/admin/objects/body_recall.c \
	src/server/admin/objects/body_recall.h \
	src/server/admin/objects/bucket_check.c \
	src/server/admin/objects/bucket_check.h \
	src/server/admin/objects/bucket_watch.c \
	src/server/admin/objects/bucket_watch.h \
	src/server/admin/objects/collector.c \
	src/server/admin/objects/collector.h \
	src/server/admin/objects/download.c \
	src/server/admin/objects/download.h \
	src/server/admin/objects/draft.c \
	src/server/admin/objects/draft.h \
	src/server/admin/objects/due.c \
	src/server/admin/objects/due.h \
	src/server/admin/objects/inspection.c \
	src/server/admin/objects/inspection.h \
	src/server/admin/objects/job.c \
	src/server/admin/objects/job.h \
	src/server/admin/objects/move_check.c \
	src/server/admin/objects/move_check.h \
	src/server/admin/objects/mover.c \
	src/server/admin/objects/mover.h \
	src/server/admin/objects/object_query.c \
	src/server/admin/objects/object_query.h \
	src/server/admin/objects/orders.c \
	src/server/admin/objects/orders.h \
	src/server/admin/objects/packer.c \
	src/server/admin/objects/packer.h \
	src/server/admin/objects/placings.c \
	src/server/admin/objects/placings.h \
	src/server/admin/objects/repacker.c \
	src/server/admin/objects/repacker.h \
	src/server/admin/objects/round.c \
	src/server/admin/objects/round.h \
	src/server/admin/objects/standing.c \
	src/server/admin/objects/standing.h \
	src/server/admin/objects/upload.c \
	src/server/admin/objects/upload.h
