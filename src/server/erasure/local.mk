# Erasing a user.

src_server_libserver_a_SOURCES += \
	src/server/erasure/erasure_forget.c \
	src/server/erasure/erasure_report.c \
	src/server/erasure/erasure_report.h \
	src/server/erasure/erasures.c \
	src/server/erasure/erasures.h \
	src/server/erasure/shared_bodies.c \
	src/server/erasure/shared_bodies.h
