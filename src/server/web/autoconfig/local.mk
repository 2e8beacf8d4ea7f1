# What mail clients need to configure themselves.

src_server_libserver_a_SOURCES += \
	src/server/web/autoconfig/admin_dns.c \
	src/server/web/autoconfig/autoconfig.c \
	src/server/web/autoconfig/autoconfig.h \
	src/server/web/autoconfig/discover_job.c \
	src/server/web/autoconfig/discover_job.h \
	src/server/web/autoconfig/dns_judge.c \
	src/server/web/autoconfig/dns_judge.h \
	src/server/web/autoconfig/documents.c \
	src/server/web/autoconfig/documents.h \
	src/server/web/autoconfig/zone.c \
	src/server/web/autoconfig/zone.h
