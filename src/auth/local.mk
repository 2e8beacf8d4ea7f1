# Who somebody is: SASL exchanges, stored keys, remembered passwords.

LIB_AUTH = src/auth/libauth.a
noinst_LIBRARIES += $(LIB_AUTH)
src_auth_libauth_a_SOURCES = \
	src/auth/app_password.c \
	src/auth/app_password.h \
	src/auth/bearer.c src/auth/bearer.h \
	src/auth/caller.c src/auth/caller.h \
	src/auth/client.c src/auth/client.h \
	src/auth/conversation.c src/auth/conversation.h \
	src/auth/exchange.c src/auth/exchange.h \
	src/auth/gssapi.h \
	src/auth/hash.c src/auth/hash.h \
	src/auth/hash_pbkdf2.c src/auth/hash_pbkdf2.h \
	src/auth/password_doubt.c src/auth/password_doubt.h \
	src/auth/keys.c src/auth/keys.h \
	src/auth/principal.c src/auth/principal.h \
	src/auth/remember.c src/auth/remember.h \
	src/auth/server.c src/auth/server.h \
	src/auth/throttle.c src/auth/throttle.h \
	src/auth/ticket.c src/auth/ticket.h \
	src/auth/totp.c src/auth/totp.h
