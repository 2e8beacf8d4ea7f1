# The settings of a node, their checks, and what they mean for names.

src_node_libnode_a_SOURCES += \
	src/node/settings/acme_settings.c src/node/settings/acme_settings.h \
	src/node/settings/autoconfig_settings.c \
	src/node/settings/autoconfig_settings.h \
	src/node/settings/backup_marks.h \
	src/node/settings/backup_settings.c \
	src/node/settings/backup_settings.h \
	src/node/settings/bootstrap_settings.c \
	src/node/settings/bootstrap_settings.h \
	src/node/settings/bucket_settings.c \
	src/node/settings/bucket_settings.h \
	src/node/settings/config_differs.c \
	src/node/settings/config_schema.c src/node/settings/config_schema.h \
	src/node/settings/event_settings.c src/node/settings/event_settings.h \
	src/node/settings/expire_settings.c \
	src/node/settings/expire_settings.h \
	src/node/settings/inheritance.c src/node/settings/inheritance.h \
	src/node/settings/jmap_settings.c src/node/settings/jmap_settings.h \
	src/node/settings/ldap_preset.c src/node/settings/ldap_preset.h \
	src/node/settings/login_settings.c src/node/settings/login_settings.h \
	src/node/settings/new_folders.c src/node/settings/new_folders.h \
	src/node/settings/restore_settings.c \
	src/node/settings/restore_settings.h \
	src/node/settings/settings.c src/node/settings/settings.h \
	src/node/settings/settings.def \
	src/node/settings/sieve_settings.c src/node/settings/sieve_settings.h \
	src/node/settings/source_settings.c \
	src/node/settings/source_settings.h \
	src/node/settings/special_use.c src/node/settings/special_use.h \
	src/node/settings/sso_settings.c src/node/settings/sso_settings.h \
	src/node/settings/user_names.c src/node/settings/user_names.h \
	src/node/settings/user_path.c src/node/settings/user_path.h
