# The disk that loses power, for programs under LD_PRELOAD (test/shim/shim.h).
#
# A shared object without libtool: a program, linked as what it is. It has none
# of the sanitizers: it stands behind theirs. Ubuntu's compiler fortifies by
# itself, which would declare, and call, what the shim defines.

EXTRA_DIST += test/shim/run test/shim/powercut.py test/shim/disk_model.py
SHIM = test/shim/faultshim.so
EXTRA_PROGRAMS += $(SHIM)
CLEANFILES += $(SHIM)
test_shim_faultshim_so_SOURCES = \
	test/shim/faultshim.c \
	test/shim/files.c \
	test/shim/names.c \
	test/shim/refuse.c \
	test/shim/rules.c \
	test/shim/shim.h \
	test/shim/undo.c
test_shim_faultshim_so_CPPFLAGS = -U_FORTIFY_SOURCE -D_GNU_SOURCE \
	-iquote $(top_srcdir)
test_shim_faultshim_so_CFLAGS = -std=gnu11 -pthread -fPIC $(WARN_CFLAGS)
test_shim_faultshim_so_LDFLAGS = -shared -pthread

# The slow disk and the wrong clock. Building $(SHIM) builds this one too.
EXTRA_DIST += test/shim/sick.py
EXTRA_PROGRAMS += test/shim/sickshim.so
CLEANFILES += test/shim/sickshim.so
EXTRA_test_shim_faultshim_so_DEPENDENCIES = test/shim/sickshim.so
test_shim_sickshim_so_SOURCES = test/shim/sickshim.c
test_shim_sickshim_so_CPPFLAGS = $(test_shim_faultshim_so_CPPFLAGS)
test_shim_sickshim_so_CFLAGS = $(test_shim_faultshim_so_CFLAGS)
test_shim_sickshim_so_LDFLAGS = $(test_shim_faultshim_so_LDFLAGS)
test_shim_sickshim_so_LDADD = -ldl

EXTRA_PROGRAMS += test/shim/confineshim.so
CLEANFILES += test/shim/confineshim.so
EXTRA_test_shim_faultshim_so_DEPENDENCIES += test/shim/confineshim.so
test_shim_confineshim_so_SOURCES = test/shim/confineshim.c
test_shim_confineshim_so_CPPFLAGS = $(test_shim_faultshim_so_CPPFLAGS)
test_shim_confineshim_so_CFLAGS = $(test_shim_faultshim_so_CFLAGS)
test_shim_confineshim_so_LDFLAGS = $(test_shim_faultshim_so_LDFLAGS)
