# Moves old mail into a bucket, and looks after it there.

src_server_libserver_a_SOURCES += \
	src/server/objects/beacon.c src/server/objects/beacon.h \
	src/server/objects/body_recall.c src/server/objects/body_recall.h \
	src/server/objects/bucket_check.c src/server/objects/bucket_check.h \
	src/server/objects/bucket_probe.c \
	src/server/objects/bucket_watch.c src/server/objects/bucket_watch.h \
	src/server/objects/collector.c src/server/objects/collector.h \
	src/server/objects/download.c src/server/objects/download.h \
	src/server/objects/draft.c src/server/objects/draft.h \
	src/server/objects/due.c src/server/objects/due.h \
	src/server/objects/identity.c src/server/objects/identity.h \
	src/server/objects/inspection.c src/server/objects/inspection.h \
	src/server/objects/job.c src/server/objects/job.h \
	src/server/objects/listing_check.c src/server/objects/listing_check.h \
	src/server/objects/move_check.c src/server/objects/move_check.h \
	src/server/objects/mover.c src/server/objects/mover.h \
	src/server/objects/object_query.c src/server/objects/object_query.h \
	src/server/objects/packer.c src/server/objects/packer.h \
	src/server/objects/patrol.c src/server/objects/patrol.h \
	src/server/objects/placings.c src/server/objects/placings.h \
	src/server/objects/repacker.c src/server/objects/repacker.h \
	src/server/objects/round.c src/server/objects/round.h \
	src/server/objects/standing.c src/server/objects/standing.h \
	src/server/objects/upload.c src/server/objects/upload.h \
	src/server/objects/wiped.c \
	src/server/objects/wiped.h
