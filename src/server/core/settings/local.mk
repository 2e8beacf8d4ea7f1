# The table of settings, the values in force, and comparing them between nodes.

src_server_libserver_a_SOURCES += \
	src/server/core/settings/config_defaults.c \
	src/server/core/settings/config_defaults.h \
	src/server/core/settings/config_json.c \
	src/server/core/settings/config_json.h \
	src/server/core/settings/config_report.c \
	src/server/core/settings/config_report.h \
	src/server/core/settings/differences.c \
	src/server/core/settings/differences.h \
	src/server/core/settings/majority.c \
	src/server/core/settings/majority.h \
	src/server/core/settings/settings_report.c \
	src/server/core/settings/settings_report.h \
	src/server/core/settings/settings_watch.c \
	src/server/core/settings/settings_watch.h
