# The MUPDATE driver.

src_server_libserver_a_SOURCES += \
	src/server/protocols/mupdate/moment.c \
	src/server/protocols/mupdate/moment.h \
	src/server/protocols/mupdate/mupdate_client.c \
	src/server/protocols/mupdate/mupdate_client.h \
	src/server/protocols/mupdate/mupdate_gate.c \
	src/server/protocols/mupdate/mupdate_gate.h \
	src/server/protocols/mupdate/mupdate_link.c \
	src/server/protocols/mupdate/mupdate_link.h \
	src/server/protocols/mupdate/mupdate_op.h \
	src/server/protocols/mupdate/mupdate_service.c \
	src/server/protocols/mupdate/mupdate_service.h \
	src/server/protocols/mupdate/name_order.c \
	src/server/protocols/mupdate/name_order.h \
	src/server/protocols/mupdate/op_mupdate_login.c \
	src/server/protocols/mupdate/op_mupdate_read.c \
	src/server/protocols/mupdate/op_mupdate_write.c
