# The MUPDATE driver.

src_server_libserver_a_SOURCES += \
	src/server/mupdate/moment.c src/server/mupdate/moment.h \
	src/server/mupdate/mupdate_client.c \
	src/server/mupdate/mupdate_client.h \
	src/server/mupdate/mupdate_gate.c src/server/mupdate/mupdate_gate.h \
	src/server/mupdate/mupdate_link.c src/server/mupdate/mupdate_link.h \
	src/server/mupdate/mupdate_op.h \
	src/server/mupdate/mupdate_service.c \
	src/server/mupdate/mupdate_service.h \
	src/server/mupdate/name_order.c src/server/mupdate/name_order.h \
	src/server/mupdate/op_mupdate_login.c \
	src/server/mupdate/op_mupdate_read.c \
	src/server/mupdate/op_mupdate_write.c
