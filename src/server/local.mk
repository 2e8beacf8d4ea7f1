# What a node offers to clients and administrators, and the daemon.

LIB_SERVER = src/server/libserver.a
noinst_LIBRARIES += $(LIB_SERVER)
src_server_libserver_a_SOURCES =
nodist_src_server_libserver_a_SOURCES =

# A recipe that turns the files of a web page into the arrays that $name.h
# declares. They are named by their suffix, and those in modules/ by their stem.
embed_files = $(MKDIR_P) $(@D) && { \
	printf '\043include "%s.h"\n' "$(@D:src/%=%)/$$name"; \
	for file in $^; do \
		suffix=$$(echo "$$file" | sed 's,.*/modules/\(.*\)[.]js,\1,; s/.*[.]//'); \
		echo "const unsigned char $${name}_file_$${suffix}[] = {"; \
		od -An -v -tu1 "$$file" | sed 's/[0-9][0-9]*/&,/g'; \
		echo '0 };'; \
	done; } >$@.new && mv $@.new $@

include $(srcdir)/src/server/core/json/local.mk
include $(srcdir)/src/server/core/outbound/local.mk
include $(srcdir)/src/server/core/conn/local.mk
include $(srcdir)/src/server/core/settings/local.mk
include $(srcdir)/src/server/logbook/local.mk
include $(srcdir)/src/server/mail/query/local.mk
include $(srcdir)/src/server/mail/quota/local.mk
include $(srcdir)/src/server/accounts/recipient/local.mk
include $(srcdir)/src/server/accounts/foreign/local.mk
include $(srcdir)/src/server/accounts/external/local.mk
include $(srcdir)/src/server/accounts/sso/local.mk
include $(srcdir)/src/server/accounts/login/local.mk
include $(srcdir)/src/server/mail/search/local.mk
include $(srcdir)/src/server/mail/mailbox/local.mk
include $(srcdir)/src/server/protocols/imap/local.mk
include $(srcdir)/src/server/mail/sieve/local.mk
include $(srcdir)/src/server/mail/events/local.mk
include $(srcdir)/src/server/protocols/lmtp/local.mk
include $(srcdir)/src/server/protocols/http/local.mk
include $(srcdir)/src/server/protocols/dav/local.mk
include $(srcdir)/src/server/protocols/conversation/local.mk
include $(srcdir)/src/server/protocols/pop3/local.mk
include $(srcdir)/src/server/protocols/managesieve/local.mk
include $(srcdir)/src/server/protocols/mta/local.mk
include $(srcdir)/src/server/protocols/mupdate/local.mk
include $(srcdir)/src/server/migration/federation/local.mk
include $(srcdir)/src/server/migration/migrate/local.mk
include $(srcdir)/src/server/migration/migrate/compare/local.mk
include $(srcdir)/src/server/certificate/local.mk
include $(srcdir)/src/server/accounts/binding/local.mk
include $(srcdir)/src/server/health/local.mk
include $(srcdir)/src/server/copies/local.mk
include $(srcdir)/src/server/mail/expiry/local.mk
include $(srcdir)/src/server/sources/local.mk
include $(srcdir)/src/server/objects/local.mk
include $(srcdir)/src/server/offsite/local.mk
include $(srcdir)/src/server/erasure/local.mk
include $(srcdir)/src/server/placement/local.mk
include $(srcdir)/src/server/wipe/local.mk
include $(srcdir)/src/server/admin/local.mk
include $(srcdir)/src/server/admin/backup/local.mk
include $(srcdir)/src/server/admin/domains/local.mk
include $(srcdir)/src/server/admin/helpdesk/local.mk
include $(srcdir)/src/server/admin/runtime/local.mk
include $(srcdir)/src/server/admin/users/local.mk
include $(srcdir)/src/server/admin/objects/local.mk
include $(srcdir)/src/server/admin/sources/local.mk
include $(srcdir)/src/server/web/account/local.mk
include $(srcdir)/src/server/web/monitor/local.mk
include $(srcdir)/src/server/web/factor/local.mk
include $(srcdir)/src/server/web/page/local.mk
include $(srcdir)/src/server/web/admin/local.mk
include $(srcdir)/src/server/web/api/local.mk
include $(srcdir)/src/server/web/autoconfig/local.mk
include $(srcdir)/src/server/mail/dkim/local.mk
include $(srcdir)/src/server/mail/emails/local.mk
include $(srcdir)/src/server/protocols/jmap/local.mk
include $(srcdir)/src/server/daemon/local.mk
