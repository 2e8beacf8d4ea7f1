# Sieve at delivery, and the outgoing queue.

src_server_libserver_a_SOURCES += \
	src/server/mail/sieve/away.c \
	src/server/mail/sieve/away.h \
	src/server/mail/sieve/bounce.c \
	src/server/mail/sieve/bounce.h \
	src/server/mail/sieve/downgrade.c \
	src/server/mail/sieve/downgrade.h \
	src/server/mail/sieve/filing.c \
	src/server/mail/sieve/filing.h \
	src/server/mail/sieve/filing_plan.c \
	src/server/mail/sieve/filing_send.c \
	src/server/mail/sieve/authors.c src/server/mail/sieve/authors.h \
	src/server/mail/sieve/folders.c \
	src/server/mail/sieve/folders.h \
	src/server/mail/sieve/redirect_return.c \
	src/server/mail/sieve/redirect_return.h \
	src/server/mail/sieve/relay_send.c \
	src/server/mail/sieve/relay_send.h \
	src/server/mail/sieve/script_cache.c \
	src/server/mail/sieve/script_cache.h \
	src/server/mail/sieve/sender.c \
	src/server/mail/sieve/sender.h \
	src/server/mail/sieve/sieve_service.c \
	src/server/mail/sieve/sieve_service.h \
	src/server/mail/sieve/site.c \
	src/server/mail/sieve/site.h \
	src/server/mail/sieve/user_file.c \
	src/server/mail/sieve/user_file.h \
	src/server/mail/sieve/user_run.c \
	src/server/mail/sieve/user_run.h
