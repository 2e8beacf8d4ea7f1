# IMAP: syntax (commands in, replies out) and sessions.

LIB_IMAP = src/imap/libimap.a
noinst_LIBRARIES += $(LIB_IMAP)
src_imap_libimap_a_SOURCES = \
	src/imap/binary_index.c src/imap/binary_index.h \
	src/imap/caller.c src/imap/caller.h \
	src/imap/command.c src/imap/command.h src/imap/command_named.c \
	src/imap/envelope_writer.c src/imap/envelope_writer.h \
	src/imap/fetch_items.c src/imap/fetch_items.h \
	src/imap/grammar.c src/imap/grammar.h \
	src/imap/grammar_append.c \
	src/imap/grammar_fetch.c \
	src/imap/grammar_mailbox.c \
	src/imap/grammar_search.c \
	src/imap/list_match.c src/imap/list_match.h \
	src/imap/object_id.c src/imap/object_id.h \
	src/imap/parser.c src/imap/parser.h \
	src/imap/response.c src/imap/response.h \
	src/imap/response_data.c \
	src/imap/scan.c src/imap/scan.h \
	src/imap/trace/reply_mask.c src/imap/trace/reply_mask.h \
	src/imap/trace/shown.c src/imap/trace/shown.h \
	src/imap/search.c src/imap/search.h \
	src/imap/search_codec.c src/imap/search_codec.h \
	src/imap/search_match.c \
	src/imap/search_program.h \
	src/imap/search_sets.c \
	src/imap/search_sets.h \
	src/imap/seqset.c src/imap/seqset.h \
	src/imap/utf7.c src/imap/utf7.h \
	src/imap/words.c src/imap/words.h \
	src/imap/writer.c src/imap/writer.h \
	src/imap/writer_data.c \
	src/imap/append/session_append.h \
	src/imap/append/session_catenate.c \
	src/imap/append/session_replace.c \
	src/imap/append/url.c src/imap/append/url.h \
	src/imap/batch/batch.c src/imap/batch/batch.h \
	src/imap/batch/batch_append.c \
	src/imap/batch/batch_copy.c \
	src/imap/batch/batch_read.c \
	src/imap/batch/batch_store.c \
	src/imap/index/expression.c src/imap/index/expression.h \
	src/imap/index/trigrams.c src/imap/index/trigrams.h \
	src/imap/jobs/index_job.c src/imap/jobs/index_job.h \
	src/imap/jobs/preview_job.c src/imap/jobs/preview_job.h \
	src/imap/jobs/search_job.c src/imap/jobs/search_job.h \
	src/imap/metadata/grammar_metadata.c \
	src/imap/metadata/metadata.h \
	src/imap/metadata/session_metadata.c \
	src/imap/notify/notify_port.h \
	src/imap/notify/report.c \
	src/imap/notify/request.c src/imap/notify/request.h \
	src/imap/notify/session_notify.c src/imap/notify/session_notify.h \
	src/imap/notify/tracker.c src/imap/notify/tracker.h \
	src/imap/request/row_keywords.c \
	src/imap/request/ask.h \
	src/imap/request/excerpts.h \
	src/imap/request/port.c \
	src/imap/request/thread_ids.h \
	src/imap/session/list_walk.c \
	src/imap/session/loop_id.h \
	src/imap/session/pass.h \
	src/imap/session/port.h \
	src/imap/session/session.c src/imap/session/session.h \
	src/imap/session/session_append.c \
	src/imap/session/session_auth.c \
	src/imap/session/session_commands.c \
	src/imap/session/session_fetch.c src/imap/session/session_fetch.h \
	src/imap/session/session_fetch_binary.c \
	src/imap/session/session_fetch_body.c \
	src/imap/session/session_fetch_read.c \
	src/imap/session/session_fetch_seen.c \
	src/imap/session/session_internal.h \
	src/imap/session/session_layers.c \
	src/imap/session/session_list.c \
	src/imap/session/session_names.c \
	src/imap/session/session_pass.c \
	src/imap/session/session_quota.c \
	src/imap/session/session_resume.c \
	src/imap/session/session_search.c \
	src/imap/session/session_recent.c \
	src/imap/session/session_select.c \
	src/imap/session/session_store.c \
	src/imap/session/session_sync.c \
	src/imap/session/view.c src/imap/session/view.h \
	src/imap/sort/extract.c src/imap/sort/extract.h \
	src/imap/sort/fields.c src/imap/sort/fields.h \
	src/imap/sort/forest.c src/imap/sort/forest.h \
	src/imap/sort/grammar_sort.c \
	src/imap/sort/job.c src/imap/sort/job.h \
	src/imap/sort/keys.c src/imap/sort/keys.h \
	src/imap/sort/mailbox_filter.c src/imap/sort/mailbox_filter.h \
	src/imap/sort/merge.c src/imap/sort/merge.h \
	src/imap/sort/numbering.c src/imap/sort/numbering.h \
	src/imap/sort/order.c src/imap/sort/order.h \
	src/imap/sort/partial.c src/imap/sort/partial.h \
	src/imap/sort/result_writer.c src/imap/sort/result_writer.h \
	src/imap/sort/search_limits.h \
	src/imap/sort/session_context.c \
	src/imap/sort/session_fetch_preview.c \
	src/imap/sort/session_multisearch.c \
	src/imap/sort/session_thread_ids.c \
	src/imap/sort/threads.c src/imap/sort/threads.h
