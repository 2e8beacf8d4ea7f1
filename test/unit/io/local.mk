check_PROGRAMS += test/unit/io/unit_io
test_unit_io_unit_io_SOURCES = \
	test/unit/io/peer.c test/unit/io/peer.h \
	test/unit/io/tls_talk.c test/unit/io/tls_talk.h \
	test/unit/io/test_addr.c \
	test/unit/io/test_crew.c \
	test/unit/io/test_disk.c \
	test/unit/io/test_http_client.c \
	test/unit/io/test_input.c \
	test/unit/io/test_listener.c \
	test/unit/io/test_jail.c \
	test/unit/io/test_log_backlog.c \
	test/unit/io/test_lookup.c \
	test/unit/io/test_loop.c \
	test/unit/io/test_network.c \
	test/unit/io/test_web_push.c \
	test/unit/io/test_outq.c \
	test/unit/io/test_process.c \
	test/unit/io/test_text_file.c \
	test/unit/io/test_usage.c \
	test/unit/io/test_proxy_header.c \
	test/unit/io/test_s3.c \
	test/unit/io/test_spin.c \
	test/unit/io/test_stream.c \
	test/unit/io/test_stream_tls.c \
	test/unit/io/test_stream_tls_raw.c \
	test/unit/io/test_stream_zip.c \
	test/unit/io/test_thread.c \
	test/unit/io/test_tickets.c \
	test/unit/io/test_tls_seal.c \
	test/unit/io/test_tls.c
test_unit_io_unit_io_LDADD = $(LIB_SUPPORT) $(IO_STACK) $(CRITERION_LIBS)
