# Who a client is, for every protocol.

src_server_libserver_a_SOURCES += \
	src/server/login/client_login.c src/server/login/client_login.h \
	src/server/login/source_watch.c src/server/login/source_watch.h \
	src/server/login/group_watch.c src/server/login/group_watch.h \
	src/server/login/last_logins.c src/server/login/last_logins.h \
	src/server/login/login.h \
	src/server/login/login_bind.c \
	src/server/login/login_bind.h \
	src/server/login/login_kept.c \
	src/server/login/login_kept.h \
	src/server/login/login_lanes.c \
	src/server/login/login_lanes.h \
	src/server/login/login_name.c src/server/login/login_name.h \
	src/server/login/login_owner.c src/server/login/login_owner.h \
	src/server/login/ldap_addresses.c src/server/login/ldap_addresses.h \
	src/server/login/login_account.c src/server/login/login_account.h \
	src/server/login/login_external.c src/server/login/login_external.h \
	src/server/login/login_groups.c src/server/login/login_groups.h \
	src/server/login/login_address.c src/server/login/login_address.h \
	src/server/login/login_explain.c src/server/login/login_explain.h \
	src/server/login/login_hash.c src/server/login/login_hash.h \
	src/server/login/login_identity.c src/server/login/login_identity.h \
	src/server/login/login_profile.c \
	src/server/login/login_profile.h \
	src/server/login/login_recipient.c src/server/login/login_recipient.h \
	src/server/login/login_actor.c src/server/login/login_actor.h \
	src/server/login/login_backend.c src/server/login/login_backend.h \
	src/server/login/login_check.c src/server/login/login_check_impl.h \
	src/server/login/login_check_backend.c \
	src/server/login/login_check_load.c \
	src/server/login/login_foreign.c src/server/login/login_foreign.h \
	src/server/login/login_route.c src/server/login/login_route.h \
	src/server/login/login_guard.c src/server/login/login_guard.h \
	src/server/login/login_keys.c \
	src/server/login/login_request.c src/server/login/login_request.h
