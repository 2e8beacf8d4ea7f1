# Users in LDAP and PAM, and OAuth tokens.

src_server_libserver_a_SOURCES += \
	src/server/external/external.c src/server/external/external.h \
	src/server/external/external_job.c src/server/external/external_job.h \
	src/server/external/source.c src/server/external/source.h \
	src/server/external/recipient_cache.c \
	src/server/external/recipient_cache.h \
	src/server/external/record.c src/server/external/record.h \
	src/server/external/record_lookup.c \
	src/server/external/record_lookup.h \
	src/server/external/sql_client.h \
	src/server/external/sql_lookup.c \
	src/server/external/sql_mysql.c \
	src/server/external/sql_postgres.c \
	src/server/external/sql_sqlite.c \
	src/server/external/passwd_lookup.c \
	src/server/external/http_lookup.c \
	src/server/external/ldap_attempt.h \
	src/server/external/ldap_entry.c \
	src/server/external/ldap_groups.c \
	src/server/external/ldap_names.c \
	src/server/external/ldap_referral.c \
	src/server/external/ldap_search.c \
	src/server/external/ldap_lookup.c src/server/external/ldap_lookup.h \
	src/server/external/pam_lookup.c src/server/external/pam_lookup.h \
	src/server/external/token.c src/server/external/token.h
