# What a node offers to clients and administrators, and the daemon.

LIB_SERVER = src/server/libserver.a
noinst_LIBRARIES += $(LIB_SERVER)
src_server_libserver_a_SOURCES =
nodist_src_server_libserver_a_SOURCES =

# A recipe that turns the files of a web page into the arrays that $name.h
# declares.
embed_files = $(MKDIR_P) $(@D) && { \
	printf '\043include "%s.h"\n' "$(@D:src/%=%)/$$name"; \
	for file in $^; do \
		suffix=$$(echo "$$file" | sed 's/.*[.]//'); \
		echo "const unsigned char $${name}_file_$${suffix}[] = {"; \
		od -An -v -tu1 "$$file" | sed 's/[0-9][0-9]*/&,/g'; \
		echo '0 };'; \
	done; } >$@.new && mv $@.new $@

include $(srcdir)/src/server/outbound/local.mk
include $(srcdir)/src/server/conn/local.mk
include $(srcdir)/src/server/settings/local.mk
include $(srcdir)/src/server/query/local.mk
include $(srcdir)/src/server/quota/local.mk
include $(srcdir)/src/server/recipient/local.mk
include $(srcdir)/src/server/foreign/local.mk
include $(srcdir)/src/server/external/local.mk
include $(srcdir)/src/server/sso/local.mk
include $(srcdir)/src/server/login/local.mk
include $(srcdir)/src/server/search/local.mk
include $(srcdir)/src/server/mailbox/local.mk
include $(srcdir)/src/server/imap/local.mk
include $(srcdir)/src/server/sieve/local.mk
include $(srcdir)/src/server/events/local.mk
include $(srcdir)/src/server/lmtp/local.mk
include $(srcdir)/src/server/dav/local.mk
include $(srcdir)/src/server/conversation/local.mk
include $(srcdir)/src/server/pop3/local.mk
include $(srcdir)/src/server/managesieve/local.mk
include $(srcdir)/src/server/mta/local.mk
include $(srcdir)/src/server/mupdate/local.mk
include $(srcdir)/src/server/federation/local.mk
include $(srcdir)/src/server/migrate/local.mk
include $(srcdir)/src/server/migrate/compare/local.mk
include $(srcdir)/src/server/admin/local.mk
include $(srcdir)/src/server/backup/local.mk
include $(srcdir)/src/server/helpdesk/local.mk
include $(srcdir)/src/server/runtime/local.mk
include $(srcdir)/src/server/users/local.mk
include $(srcdir)/src/server/account/local.mk
include $(srcdir)/src/server/monitor/local.mk
include $(srcdir)/src/server/api/local.mk
include $(srcdir)/src/server/autoconfig/local.mk
include $(srcdir)/src/server/emails/local.mk
include $(srcdir)/src/server/jmap/local.mk
include $(srcdir)/src/server/daemon/local.mk
