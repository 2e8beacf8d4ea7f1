# Mail as octets: parts, envelopes, charsets, search. Pure: no I/O, no clock.

LIB_MAIL = src/mail/libmail.a
noinst_LIBRARIES += $(LIB_MAIL)
src_mail_libmail_a_SOURCES = \
	src/mail/address.c src/mail/address.h \
	src/mail/addresses/job.c src/mail/addresses/job.h \
	src/mail/addresses/plain.c src/mail/addresses/plain.h \
	src/mail/documents/documents.c src/mail/documents/documents.h \
	src/mail/documents/office.c \
	src/mail/charset.c src/mail/charset.h \
	src/mail/charset_labels.c src/mail/charset_labels.h \
	src/mail/content.c src/mail/content.h \
	src/mail/date.c src/mail/date.h \
	src/mail/decode.c src/mail/decode.h \
	src/mail/entities.c src/mail/entities.h \
	src/mail/envelope.c src/mail/envelope.h \
	src/mail/excerpt.c \
	src/mail/excerpt.h \
	src/mail/field_codec.c src/mail/field_codec.h \
	src/mail/fold.c src/mail/fold.h \
	src/mail/fuzzy.c src/mail/fuzzy.h \
	src/mail/header.c src/mail/header.h \
	src/mail/html.c src/mail/html.h \
	src/mail/html_text.c src/mail/html_text.h \
	src/mail/inspect.c \
	src/mail/inspect.h \
	src/mail/jis.c src/mail/jis.h \
	src/mail/lex.c src/mail/lex.h \
	src/mail/listed_fields.c src/mail/listed_fields.h \
	src/mail/match.c src/mail/match.h \
	src/mail/mime.c src/mail/mime.h \
	src/mail/param.c src/mail/param.h \
	src/mail/preview.c src/mail/preview.h \
	src/mail/section.c \
	src/mail/strip.c src/mail/strip.h \
	src/mail/structure.c src/mail/structure.h \
	src/mail/text.c src/mail/text.h \
	src/mail/visible.c src/mail/visible.h \
	src/mail/word.c src/mail/word.h
