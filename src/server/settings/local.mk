# The table of settings, and the values that are in force.

src_server_libserver_a_SOURCES += \
	src/server/settings/config_defaults.c \
	src/server/settings/config_defaults.h \
	src/server/settings/config_differs.c \
	src/server/settings/config_json.c src/server/settings/config_json.h \
	src/server/settings/config_schema.c \
	src/server/settings/config_schema.h \
	src/server/settings/settings_watch.c \
	src/server/settings/settings_watch.h
