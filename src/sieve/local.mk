# The Sieve compiler and interpreter. Pure: no I/O, no clock.

LIB_SIEVE = src/sieve/libsieve.a
noinst_LIBRARIES += $(LIB_SIEVE)
src_sieve_libsieve_a_SOURCES = \
	src/sieve/actions.c \
	src/sieve/body.c \
	src/sieve/check.c \
	src/sieve/compare.c src/sieve/compare.h \
	src/sieve/compiler.h \
	src/sieve/compose.c \
	src/sieve/date.c src/sieve/date.h \
	src/sieve/describe.c \
	src/sieve/duplicate.c \
	src/sieve/editheader.c \
	src/sieve/environment.c \
	src/sieve/fields.c \
	src/sieve/flags.c \
	src/sieve/forecast.c \
	src/sieve/html.c src/sieve/html.h \
	src/sieve/job/codec.c \
	src/sieve/job/codec.h \
	src/sieve/job/host.c \
	src/sieve/job/job.h \
	src/sieve/job/vet.c \
	src/sieve/job/worker.c \
	src/sieve/lexer.c \
	src/sieve/mailto.c src/sieve/mailto.h \
	src/sieve/matcher.c \
	src/sieve/mime_fields.c \
	src/sieve/notify.c \
	src/sieve/outline.c src/sieve/outline.h \
	src/sieve/parser.c \
	src/sieve/parts.c src/sieve/parts.h \
	src/sieve/plain_message.h \
	src/sieve/powers.c \
	src/sieve/recover.c \
	src/sieve/regex.c src/sieve/regex.h \
	src/sieve/run.c src/sieve/run.h \
	src/sieve/salvage.c src/sieve/salvage.h \
	src/sieve/scanner.c \
	src/sieve/script.c src/sieve/script.h \
	src/sieve/sieve.h \
	src/sieve/syntax.c src/sieve/syntax.h \
	src/sieve/template.c \
	src/sieve/tests.c \
	src/sieve/text.c src/sieve/text.h \
	src/sieve/vacation.c \
	src/sieve/variables.c
