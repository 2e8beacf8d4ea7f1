# Single sign-on: an OAuth provider, and Kerberos.

src_server_libserver_a_SOURCES += \
	src/server/accounts/sso/kerberos.c src/server/accounts/sso/kerberos.h \
	src/server/accounts/sso/keytab.c src/server/accounts/sso/keytab.h \
	src/server/accounts/sso/oauth.c src/server/accounts/sso/oauth.h \
	src/server/accounts/sso/oauth_check.c \
	src/server/accounts/sso/oauth_check.h
