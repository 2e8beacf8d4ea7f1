# Writes configuration files: from answers, and from those of other servers.

LIB_SETUP = src/setup/libsetup.a
noinst_LIBRARIES += $(LIB_SETUP)
src_setup_libsetup_a_SOURCES = \
	src/setup/answers.c src/setup/answers.h \
	src/setup/conf.c src/setup/conf.h \
	src/setup/conf_normalize.c \
	src/setup/convert.c src/setup/convert.h src/setup/convert_impl.h \
	src/setup/convert_cyrus.c \
	src/setup/convert_dovecot.c \
	src/setup/convert_expiry.c \
	src/setup/convert_folders.c \
	src/setup/convert_logins.c \
	src/setup/convert_mail_flow.c \
	src/setup/convert_reasons.c \
	src/setup/convert_sql.c \
	src/setup/convert_sasl.c \
	src/setup/convert_sieve.c \
	src/setup/convert_sso.c \
	src/setup/draft.c src/setup/draft.h
