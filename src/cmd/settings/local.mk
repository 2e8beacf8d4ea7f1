# Reading the values of murderd.conf, and what a reload makes of them.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/settings/config_form.c src/cmd/settings/config_form.h \
	src/cmd/settings/config_listen.c src/cmd/settings/config_listen.h \
	src/cmd/settings/config_mta.c src/cmd/settings/config_mta.h \
	src/cmd/settings/config_reload.c src/cmd/settings/config_reload.h \
	src/cmd/settings/config_retired.c src/cmd/settings/config_retired.h \
	src/cmd/settings/config_text.c src/cmd/settings/config_text.h \
	src/cmd/settings/config_value.c src/cmd/settings/config_value.h \
	src/cmd/settings/confinement.c src/cmd/settings/confinement.h
