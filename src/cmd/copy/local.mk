# murderctl copy: a new identity for a copied data directory.

src_cmd_libcmd_a_SOURCES += src/cmd/copy/ctl_copy.c
