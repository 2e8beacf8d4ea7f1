# Replication of message bodies.

src_node_libnode_a_SOURCES += \
	src/node/bodies/arrivals.c src/node/bodies/arrivals.h \
	src/node/bodies/batch_request.c src/node/bodies/batch_request.h \
	src/node/bodies/batch_serve.c \
	src/node/bodies/batch_wire.c src/node/bodies/batch_wire.h \
	src/node/bodies/bulk_fetch.c src/node/bodies/bulk_fetch.h \
	src/node/bodies/cache_copy.c src/node/bodies/cache_copy.h \
	src/node/bodies/courier.c src/node/bodies/courier.h \
	src/node/bodies/courier_bring.c \
	src/node/bodies/courier_fetch.c \
	src/node/bodies/courier_give.c \
	src/node/bodies/courier_impl.h \
	src/node/bodies/courier_lend.c \
	src/node/bodies/courier_objects.h \
	src/node/bodies/courier_receive.c \
	src/node/bodies/courier_spread.c src/node/bodies/courier_spread.h \
	src/node/bodies/courier_targets.c \
	src/node/bodies/courier_wire.c src/node/bodies/courier_wire.h \
	src/node/bodies/offer.c src/node/bodies/offer.h \
	src/node/bodies/repair.c src/node/bodies/repair.h \
	src/node/bodies/scrub_order.c src/node/bodies/scrub_order.h \
	src/node/bodies/excerpts.c \
	src/node/bodies/excerpts.h \
	src/node/bodies/inspection.c \
	src/node/bodies/inspection.h \
	src/node/bodies/upload.c src/node/bodies/upload.h
