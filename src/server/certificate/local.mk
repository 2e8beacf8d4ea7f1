# One certificate for all nodes (docs/design/certificate.md).

src_server_libserver_a_SOURCES += \
	src/server/certificate/acme.c src/server/certificate/acme.h \
	src/server/certificate/advice.c src/server/certificate/advice.h \
	src/server/certificate/challenge.c src/server/certificate/challenge.h \
	src/server/certificate/exchange.c \
	src/server/certificate/files.c src/server/certificate/files.h \
	src/server/certificate/holder.c src/server/certificate/holder.h \
	src/server/certificate/holder_impl.h \
	src/server/certificate/orderer.c src/server/certificate/orderer.h \
	src/server/certificate/record.c src/server/certificate/record.h \
	src/server/certificate/secrets/census.c \
	src/server/certificate/secrets/census.h \
	src/server/certificate/secrets/key_holder.c \
	src/server/certificate/secrets/key_holder.h \
	src/server/certificate/transfer.h \
	src/server/certificate/served.c src/server/certificate/served.h \
	src/server/certificate/schedule.c src/server/certificate/schedule.h
