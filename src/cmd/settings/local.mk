# The table of settings, and what a reload makes of it.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/settings/config_listen.c src/cmd/settings/config_listen.h \
	src/cmd/settings/config_reload.c src/cmd/settings/config_reload.h \
	src/cmd/settings/config_schema.c src/cmd/settings/config_schema.h \
	src/cmd/settings/config_text.c src/cmd/settings/config_text.h \
	src/cmd/settings/config_value.c src/cmd/settings/config_value.h
