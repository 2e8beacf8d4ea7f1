# Users in LDAP and PAM, and OAuth tokens.

src_server_libserver_a_SOURCES += \
	src/server/accounts/external/external.c \
	src/server/accounts/external/external.h \
	src/server/accounts/external/external_job.c \
	src/server/accounts/external/external_job.h \
	src/server/accounts/external/source.c \
	src/server/accounts/external/source.h \
	src/server/accounts/external/source_servers.c \
	src/server/accounts/external/source_servers.h \
	src/server/accounts/external/source_state.c \
	src/server/accounts/external/source_state.h \
	src/server/accounts/external/found_accounts.c \
	src/server/accounts/external/found_accounts.h \
	src/server/accounts/external/known_users.c \
	src/server/accounts/external/known_users.h \
	src/server/accounts/external/accepted.c \
	src/server/accounts/external/accepted.h \
	src/server/accounts/external/account_id.c \
	src/server/accounts/external/account_id.h \
	src/server/accounts/external/recipient_cache.c \
	src/server/accounts/external/recipient_cache.h \
	src/server/accounts/external/record.c \
	src/server/accounts/external/record.h \
	src/server/accounts/external/record_lookup.c \
	src/server/accounts/external/record_lookup.h \
	src/server/accounts/external/sql_client.h \
	src/server/accounts/external/sql_lookup.c \
	src/server/accounts/external/sql_mysql.c \
	src/server/accounts/external/sql_postgres.c \
	src/server/accounts/external/sql_sqlite.c \
	src/server/accounts/external/passwd_lookup.c \
	src/server/accounts/external/http_lookup.c \
	src/server/accounts/external/ldap_attempt.h \
	src/server/accounts/external/ldap_entry.c \
	src/server/accounts/external/ldap_groups.c \
	src/server/accounts/external/ldap_list.c \
	src/server/accounts/external/ldap_names.c \
	src/server/accounts/external/ldap_referral.c \
	src/server/accounts/external/ldap_search.c \
	src/server/accounts/external/ldap_lookup.c \
	src/server/accounts/external/ldap_lookup.h \
	src/server/accounts/external/pam_lookup.c \
	src/server/accounts/external/pam_lookup.h \
	src/server/accounts/external/token.c \
	src/server/accounts/external/token.h
