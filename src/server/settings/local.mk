# The table of settings, the values in force, and comparing them between nodes.

src_server_libserver_a_SOURCES += \
	src/server/settings/config_defaults.c \
	src/server/settings/config_defaults.h \
	src/server/settings/config_differs.c \
	src/server/settings/config_json.c src/server/settings/config_json.h \
	src/server/settings/config_report.c \
	src/server/settings/config_report.h \
	src/server/settings/config_schema.c \
	src/server/settings/config_schema.h \
	src/server/settings/differences.c src/server/settings/differences.h \
	src/server/settings/majority.c src/server/settings/majority.h \
	src/server/settings/settings_report.c \
	src/server/settings/settings_report.h \
	src/server/settings/settings_watch.c \
	src/server/settings/settings_watch.h
