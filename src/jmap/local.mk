# The JMAP server without I/O.

LIB_JMAP = src/jmap/libjmap.a
noinst_LIBRARIES += $(LIB_JMAP)
src_jmap_libjmap_a_SOURCES = \
	src/jmap/account.c \
	src/jmap/api.c \
	src/jmap/blob.c \
	src/jmap/blob.h \
	src/jmap/events.c \
	src/jmap/identity.c \
	src/jmap/ids.c \
	src/jmap/ids.h \
	src/jmap/index.c \
	src/jmap/index.h \
	src/jmap/job.c \
	src/jmap/job.h \
	src/jmap/limits.h \
	src/jmap/links.c \
	src/jmap/links.h \
	src/jmap/mailbox.c \
	src/jmap/mailbox.h \
	src/jmap/mailbox_set.c \
	src/jmap/methods.h \
	src/jmap/outgoing.c \
	src/jmap/outgoing.h \
	src/jmap/personal.h \
	src/jmap/port.h \
	src/jmap/quota.c \
	src/jmap/request.c \
	src/jmap/request.h \
	src/jmap/route.c \
	src/jmap/route.h \
	src/jmap/session.c \
	src/jmap/steps.h \
	src/jmap/submission.c \
	src/jmap/submission.h \
	src/jmap/submission_set.c \
	src/jmap/thread.c \
	src/jmap/vacation.c \
	src/jmap/email/edit.c \
	src/jmap/email/edit.h \
	src/jmap/email/filter.c \
	src/jmap/email/filter.h \
	src/jmap/email/get.c \
	src/jmap/email/list.c \
	src/jmap/email/list.h \
	src/jmap/email/query.c \
	src/jmap/email/set.c \
	src/jmap/email/snippet.c \
	src/jmap/email/sort.c \
	src/jmap/email/sort.h \
	src/jmap/push/record.c \
	src/jmap/push/record.h \
	src/jmap/push/subscription.c \
	src/jmap/push/url.c \
	src/jmap/push/url.h \
	src/jmap/standard/changes.c \
	src/jmap/standard/changes.h \
	src/jmap/standard/filter.c \
	src/jmap/standard/get.c \
	src/jmap/standard/get.h \
	src/jmap/standard/patch.c \
	src/jmap/standard/query.c \
	src/jmap/standard/query.h \
	src/jmap/standard/set.c \
	src/jmap/standard/set.h
