check_PROGRAMS += test/unit/auth/unit_auth
test_unit_auth_unit_auth_SOURCES = \
	test/unit/auth/scram_client.c test/unit/auth/scram_client.h \
	test/unit/auth/test_client.c \
	test/unit/auth/test_exchange.c \
	test/unit/auth/test_keys.c \
	test/unit/auth/test_remember.c \
	test/unit/auth/test_throttle.c \
	test/unit/auth/test_totp.c \
	test/unit/auth/test_server.c
test_unit_auth_unit_auth_LDADD = $(LIB_SUPPORT) $(AUTH_STACK) $(CRITERION_LIBS)
