# Converters of what earlier releases have stored.
#
# The parts belong to different layers (src/LAYERS), so this folder has no
# library. Each part is added to the library of the layer that calls it.

# Bodies and MIME structures.
src_store_libstore_a_SOURCES += \
	src/upgrade/bodies/body_convert.c src/upgrade/bodies/body_convert.h
src_server_libserver_a_SOURCES += \
	src/upgrade/structures/reparse.c

# Defaults of settings.
src_node_libnode_a_SOURCES += \
	src/upgrade/defaults/created.c src/upgrade/defaults/created.h \
	src/upgrade/defaults/former.c src/upgrade/defaults/former.h

# Roles of nodes.
src_server_libserver_a_SOURCES += \
	src/upgrade/roles/roles_upgrade.c \
	src/upgrade/roles/roles_upgrade.h

# Secrets in clear.
src_server_libserver_a_SOURCES += \
	src/upgrade/secrets/seal_clear.c src/upgrade/secrets/seal_clear.h

# What `murderd --check` says of them.
src_cmd_libcmd_a_SOURCES += \
	src/upgrade/check/changes.c src/upgrade/check/changes.h \
	src/upgrade/check/check.c src/upgrade/check/check.h \
	src/upgrade/check/harm.c src/upgrade/check/harm.h
