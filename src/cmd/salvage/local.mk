# Work on the files of a stopped node: salvage, and detaching a copy.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/salvage/accounts.c \
	src/cmd/salvage/bucket.c src/cmd/salvage/bucket.h \
	src/cmd/salvage/ctl_copy.c \
	src/cmd/salvage/folders.c \
	src/cmd/salvage/import_salvaged.c \
	src/cmd/salvage/lost_bodies.c \
	src/cmd/salvage/merge.c src/cmd/salvage/merge.h \
	src/cmd/salvage/salvage.c src/cmd/salvage/salvage.h \
	src/cmd/salvage/segments.c src/cmd/salvage/segments.h
