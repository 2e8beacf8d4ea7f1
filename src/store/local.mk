# LMDB environments with checkpoints, and bodies.

LIB_STORE = src/store/libstore.a
noinst_LIBRARIES += $(LIB_STORE)
src_store_libstore_a_SOURCES = \
	src/store/flag_file.c src/store/flag_file.h \
	src/store/reserve.c src/store/reserve.h \
	src/store/serial.c src/store/serial.h \
	src/store/spare_file.c src/store/spare_file.h \
	src/store/bodies/body.h \
	src/store/bodies/body_bulk.h \
	src/store/bodies/body_cache.c src/store/bodies/body_cache.h \
	src/store/bodies/body_codec.c src/store/bodies/body_codec.h \
	src/store/bodies/body_compact.c \
	src/store/bodies/body_damage.c src/store/bodies/body_damage.h \
	src/store/bodies/body_dictionary.c \
	src/store/bodies/body_fallback.h \
	src/store/bodies/body_files.c src/store/bodies/body_files.h \
	src/store/bodies/body_filter.c src/store/bodies/body_filter.h \
	src/store/bodies/body_impl.h \
	src/store/bodies/body_index.c src/store/bodies/body_index.h \
	src/store/bodies/body_indexer.c \
	src/store/bodies/body_packed.c src/store/bodies/body_packed.h \
	src/store/bodies/body_pending.c src/store/bodies/body_pending.h \
	src/store/bodies/body_put.c \
	src/store/bodies/body_reader.c \
	src/store/bodies/body_record.c src/store/bodies/body_record.h \
	src/store/bodies/body_scan.c \
	src/store/bodies/body_segment.c src/store/bodies/body_segment.h \
	src/store/bodies/body_space.c \
	src/store/bodies/body_store.c \
	src/store/bodies/body_stream.c src/store/bodies/body_stream.h \
	src/store/bodies/body_transit.c src/store/bodies/body_transit.h \
	src/store/bodies/body_survey.c \
	src/store/bodies/body_sweep.c \
	src/store/bodies/body_upload.c \
	src/store/bodies/body_verify.c \
	src/store/bodies/body_watch.c src/store/bodies/body_watch.h \
	src/store/bodies/body_wipe.c src/store/bodies/body_wipe.h \
	src/store/bodies/body_writer.c \
	src/store/bodies/cold/body_batch.c \
	src/store/bodies/cold/body_batch.h \
	src/store/bodies/cold/body_gather.c \
	src/store/bodies/cold/body_gather.h \
	src/store/bodies/cold/body_hints.c \
	src/store/bodies/cold/body_hints.h \
	src/store/bodies/cold/body_list.c \
	src/store/bodies/cold/body_list.h \
	src/store/bodies/cold/body_runs.c \
	src/store/bodies/cold/body_runs.h \
	src/store/bodies/cold/body_streak.c \
	src/store/bodies/cold/body_streak.h \
	src/store/bodies/fan_out.c src/store/bodies/fan_out.h \
	src/store/bodies/index_rebuild.c src/store/bodies/index_rebuild.h \
	src/store/bodies/segment_tree.c src/store/bodies/segment_tree.h \
	src/store/bodies/sorter.c src/store/bodies/sorter.h \
	src/store/objects/object_cache.c src/store/objects/object_cache.h \
	src/store/objects/object_head.c src/store/objects/object_head.h \
	src/store/objects/object_record.c src/store/objects/object_record.h \
	src/store/tables/buffer.c src/store/tables/buffer.h \
	src/store/tables/check.c src/store/tables/check.h \
	src/store/tables/checkpoint.c src/store/tables/checkpoint.h \
	src/store/tables/checkpoint_file.c src/store/tables/checkpoint_file.h \
	src/store/tables/compaction.c src/store/tables/compaction.h \
	src/store/tables/compaction_impl.h \
	src/store/tables/compaction_rows.c \
	src/store/tables/compaction_swap.c \
	src/store/tables/copy.c src/store/tables/copy.h \
	src/store/tables/deaths.c src/store/tables/deaths.h \
	src/store/tables/env.c src/store/tables/env.h \
	src/store/tables/env_files.c src/store/tables/env_files.h \
	src/store/tables/env_impl.h \
	src/store/tables/flush.c src/store/tables/flush.h \
	src/store/tables/guard.c src/store/tables/guard.h \
	src/store/tables/journal.c src/store/tables/journal.h \
	src/store/tables/journal_impl.h \
	src/store/tables/key.c \
	src/store/tables/layout.c src/store/tables/layout.h \
	src/store/tables/map_cursor.c src/store/tables/map_cursor.h \
	src/store/tables/map_scan.h \
	src/store/tables/merge.c src/store/tables/merge.h \
	src/store/tables/read_ahead.c src/store/tables/read_ahead.h \
	src/store/tables/txn.c
