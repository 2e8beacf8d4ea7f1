# Converters of what earlier releases have stored.
#
# The parts belong to different layers (src/LAYERS), so this folder has no
# library. Each part is added to the library of the layer that calls it.

# Bodies, indexes and MIME structures.

# Defaults of settings.

# Roles of nodes.
