# What mail clients need to configure themselves.

src_server_libserver_a_SOURCES += \
	src/server/autoconfig/admin_dns.c \
	src/server/autoconfig/autoconfig.c \
	src/server/autoconfig/autoconfig.h \
	src/server/autoconfig/documents.c \
	src/server/autoconfig/documents.h
