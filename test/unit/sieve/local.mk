check_PROGRAMS += test/unit/sieve/unit_sieve
test_unit_sieve_unit_sieve_SOURCES = \
	test/unit/sieve/test_actions.c \
	test/unit/sieve/test_compile.c \
	test/unit/sieve/test_extensions.c \
	test/unit/sieve/test_job.c \
	test/unit/sieve/test_limits.c \
	test/unit/sieve/test_replies.c \
	test/unit/sieve/test_tests.c \
	test/unit/sieve/trial.c test/unit/sieve/trial.h
test_unit_sieve_unit_sieve_LDADD = $(SIEVE_STACK) $(CRITERION_LIBS)
