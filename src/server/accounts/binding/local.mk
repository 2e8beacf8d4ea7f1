# Binds accounts to their entries in the account sources.

src_server_libserver_a_SOURCES += \
	src/server/accounts/binding/binder.c \
	src/server/accounts/binding/second_opinion.c \
	src/server/accounts/binding/second_opinion.h
