# The repository of backups, in a directory or a bucket.

src_cmd_libcmd_a_SOURCES += \
	src/backup/archive.c src/backup/archive.h \
	src/backup/archive_bucket.c \
	src/backup/archive_directory.c \
	src/backup/archive_private.h \
	src/backup/archive_writer.c \
	src/backup/blobs.c src/backup/blobs.h \
	src/backup/blobs_write.c \
	src/backup/check.c src/backup/check.h \
	src/backup/dates.c src/backup/dates.h \
	src/backup/files.c src/backup/files.h \
	src/backup/heal.c src/backup/heal.h \
	src/backup/json_split.c src/backup/json_split.h \
	src/backup/lookup.c src/backup/lookup.h \
	src/backup/moment.c src/backup/moment.h \
	src/backup/owner.c src/backup/owner.h \
	src/backup/pack_index.c src/backup/pack_index.h \
	src/backup/pages.c src/backup/pages.h \
	src/backup/sites.c src/backup/sites.h \
	src/backup/spill.c src/backup/spill.h \
	src/backup/stored.c src/backup/stored.h \
	src/backup/tell.c src/backup/tell.h \
	src/backup/thin.c src/backup/thin.h \
	src/backup/tree_layers.c src/backup/tree_layers.h \
	src/backup/tree_list.c src/backup/tree_list.h \
	src/backup/bucket/census.c src/backup/bucket/census.h \
	src/backup/bucket/ledger.c src/backup/bucket/ledger.h \
	src/backup/bucket/ledger_files.c src/backup/bucket/ledger_files.h \
	src/backup/bucket/read_back.c src/backup/bucket/read_back.h \
	src/backup/bucket/remote.c src/backup/bucket/remote.h \
	src/backup/bucket/rescue.c src/backup/bucket/rescue.h \
	src/backup/bucket/sweep.c src/backup/bucket/sweep.h \
	src/backup/storage/spares.c src/backup/storage/spares.h \
	src/backup/storage/storage.c src/backup/storage/storage.h \
	src/backup/storage/storage_bucket.c \
	src/backup/storage/storage_directory.c
