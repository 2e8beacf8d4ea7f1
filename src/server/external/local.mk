# Users in LDAP and PAM, and OAuth tokens.

src_server_libserver_a_SOURCES += \
	src/server/external/external.c src/server/external/external.h \
	src/server/external/external_job.c src/server/external/external_job.h \
	src/server/external/ldap_attempt.h \
	src/server/external/ldap_entry.c \
	src/server/external/ldap_groups.c \
	src/server/external/ldap_names.c \
	src/server/external/ldap_referral.c \
	src/server/external/ldap_search.c \
	src/server/external/ldap_lookup.c src/server/external/ldap_lookup.h \
	src/server/external/pam_lookup.c src/server/external/pam_lookup.h \
	src/server/external/token.c src/server/external/token.h
