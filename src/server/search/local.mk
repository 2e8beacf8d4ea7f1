# The optional full-text index.

src_server_libserver_a_SOURCES += \
	src/server/search/index_build.c \
	src/server/search/index_impl.h \
	src/server/search/index_job.c \
	src/server/search/index_mailbox.c \
	src/server/search/narrowing.c \
	src/server/search/narrowing.h \
	src/server/search/search_index.c \
	src/server/search/search_index.h \
	src/server/search/segment.c \
	src/server/search/segment.h \
	src/server/search/trigram_table.c \
	src/server/search/trigram_table.h
