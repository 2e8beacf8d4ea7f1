# Mail as other programs keep it in files, pure.

LIB_FORMATS = src/formats/libformats.a
noinst_LIBRARIES += $(LIB_FORMATS)
src_formats_libformats_a_SOURCES = \
	src/formats/cyrus.c src/formats/cyrus.h \
	src/formats/emlx.c src/formats/emlx.h \
	src/formats/home_list.c src/formats/home_list.h \
	src/formats/uidlist_extent.c src/formats/uidlist_extent.h \
	src/formats/flags.c src/formats/flags.h \
	src/formats/folder.c src/formats/folder.h \
	src/formats/maildir.c src/formats/maildir.h \
	src/formats/mbox.c src/formats/mbox.h \
	src/formats/mbox_date.c src/formats/mbox_date.h \
	src/formats/mbox_status.c src/formats/mbox_status.h \
	src/formats/mh.c src/formats/mh.h \
	src/formats/sniff.c src/formats/sniff.h \
	src/formats/user_cell.c \
	src/formats/user_columns.c \
	src/formats/user_fields.c src/formats/user_fields.h \
	src/formats/user_file.c src/formats/user_file.h
