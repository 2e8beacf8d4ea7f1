# The optional full-text index.

src_server_libserver_a_SOURCES += \
	src/server/mail/search/document_text.c \
	src/server/mail/search/document_text.h \
	src/server/mail/search/index_build.c \
	src/server/mail/search/index_impl.h \
	src/server/mail/search/index_job.c \
	src/server/mail/search/index_mailbox.c \
	src/server/mail/search/narrowing.c \
	src/server/mail/search/narrowing.h \
	src/server/mail/search/search_index.c \
	src/server/mail/search/search_index.h \
	src/server/mail/search/segment.c \
	src/server/mail/search/segment.h \
	src/server/mail/search/trigram_table.c \
	src/server/mail/search/trigram_table.h
