# Sieve at delivery, and the outgoing queue.

src_server_libserver_a_SOURCES += \
	src/server/sieve/away.c \
	src/server/sieve/away.h \
	src/server/sieve/bounce.c \
	src/server/sieve/bounce.h \
	src/server/sieve/downgrade.c \
	src/server/sieve/downgrade.h \
	src/server/sieve/filing.c \
	src/server/sieve/filing.h \
	src/server/sieve/filing_plan.c \
	src/server/sieve/filing_send.c \
	src/server/sieve/authors.c src/server/sieve/authors.h \
	src/server/sieve/folders.c \
	src/server/sieve/folders.h \
	src/server/sieve/redirect_return.c \
	src/server/sieve/redirect_return.h \
	src/server/sieve/relay_send.c \
	src/server/sieve/relay_send.h \
	src/server/sieve/script_cache.c \
	src/server/sieve/script_cache.h \
	src/server/sieve/sender.c \
	src/server/sieve/sender.h \
	src/server/sieve/sieve_service.c \
	src/server/sieve/sieve_service.h \
	src/server/sieve/site.c \
	src/server/sieve/site.h \
	src/server/sieve/user_file.c \
	src/server/sieve/user_file.h \
	src/server/sieve/user_run.c \
	src/server/sieve/user_run.h
