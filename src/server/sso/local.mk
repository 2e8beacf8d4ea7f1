# Single sign-on: an OAuth provider, and Kerberos.

src_server_libserver_a_SOURCES += \
	src/server/sso/kerberos.c src/server/sso/kerberos.h \
	src/server/sso/oauth.c src/server/sso/oauth.h \
	src/server/sso/oauth_check.c src/server/sso/oauth_check.h
