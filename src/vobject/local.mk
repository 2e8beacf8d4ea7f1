LIB_VOBJECT = src/vobject/libvobject.a
noinst_LIBRARIES += $(LIB_VOBJECT)
src_vobject_libvobject_a_SOURCES = \
	src/vobject/query.h \
	src/vobject/vobject.h
