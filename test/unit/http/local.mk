check_PROGRAMS += test/unit/http/unit_http
test_unit_http_unit_http_SOURCES = test/unit/http/test_host.c \
	test/unit/http/test_range.c \
	test/unit/http/test_sender.c \
	test/unit/http/test_session.c
test_unit_http_unit_http_LDADD = $(LIB_SUPPORT) $(HTTP_STACK) $(CRITERION_LIBS)
