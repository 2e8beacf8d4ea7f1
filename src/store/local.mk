# LMDB environments with checkpoints, and bodies.

LIB_STORE = src/store/libstore.a
noinst_LIBRARIES += $(LIB_STORE)
src_store_libstore_a_SOURCES = \
	src/store/body.h src/store/body_impl.h \
	src/store/body_cache.c src/store/body_cache.h \
	src/store/body_codec.c src/store/body_codec.h \
	src/store/body_compact.c \
	src/store/body_convert.c \
	src/store/body_dictionary.c \
	src/store/body_space.c \
	src/store/body_files.c src/store/body_files.h \
	src/store/body_filter.c src/store/body_filter.h \
	src/store/body_index.c src/store/body_index.h \
	src/store/body_indexer.c \
	src/store/body_pending.c src/store/body_pending.h \
	src/store/body_packed.c src/store/body_packed.h \
	src/store/body_put.c \
	src/store/body_reader.c \
	src/store/body_record.c src/store/body_record.h \
	src/store/body_scan.c \
	src/store/body_segment.c src/store/body_segment.h \
	src/store/body_store.c \
	src/store/body_stream.c src/store/body_stream.h \
	src/store/body_damage.c src/store/body_damage.h \
	src/store/body_survey.c \
	src/store/body_sweep.c \
	src/store/body_upload.c \
	src/store/body_verify.c \
	src/store/body_writer.c \
	src/store/body_watch.c src/store/body_watch.h \
	src/store/buffer.c src/store/buffer.h \
	src/store/checkpoint.c src/store/checkpoint.h \
	src/store/checkpoint_file.c src/store/checkpoint_file.h \
	src/store/compaction.c src/store/compaction.h \
	src/store/compaction_impl.h \
	src/store/compaction_rows.c \
	src/store/compaction_swap.c \
	src/store/copy.c src/store/copy.h \
	src/store/deaths.c src/store/deaths.h \
	src/store/env.c src/store/env.h src/store/env_impl.h \
	src/store/flush.c src/store/flush.h \
	src/store/key.c \
	src/store/merge.c src/store/merge.h \
	src/store/pages/body_bulk.h \
	src/store/pages/check.c src/store/pages/check.h \
	src/store/pages/env_files.c src/store/pages/env_files.h \
	src/store/pages/flag_file.c \
	src/store/pages/flag_file.h \
	src/store/pages/guard.c src/store/pages/guard.h \
	src/store/pages/index_rebuild.c src/store/pages/index_rebuild.h \
	src/store/pages/layout.c src/store/pages/layout.h \
	src/store/pages/map_cursor.c src/store/pages/map_cursor.h \
	src/store/pages/sorter.c src/store/pages/sorter.h \
	src/store/reserve.c src/store/reserve.h \
	src/store/segments/fan_out.c src/store/segments/fan_out.h \
	src/store/segments/segment_tree.c src/store/segments/segment_tree.h \
	src/store/spare_file.c src/store/spare_file.h \
	src/store/serial.c src/store/serial.h \
	src/store/txn.c
