# The programs. What they share is a library, so that tests can link it.

LIB_CMD = src/cmd/libcmd.a
noinst_LIBRARIES += $(LIB_CMD)
src_cmd_libcmd_a_SOURCES = \
	src/cmd/admin_client.c src/cmd/admin_client.h \
	src/cmd/config.c src/cmd/config.h \
	src/cmd/config_env.c src/cmd/config_env.h \
	src/cmd/config_probe.c src/cmd/config_probe.h \
	src/cmd/upgrade_check.c src/cmd/upgrade_check.h \
	src/cmd/ctl.h \
	src/cmd/ctl_call.c \
	src/cmd/ctl_command.c src/cmd/ctl_command.h \
	src/cmd/ctl_complete.c \
	src/cmd/upgrade_check.c src/cmd/upgrade_check.h \
	src/cmd/ctl_help.c src/cmd/ctl_help.h \
	src/cmd/ctl_listing.c src/cmd/ctl_listing.h \
	src/cmd/ctl_print.c \
	src/cmd/ctl_printable.c src/cmd/ctl_printable.h \
	src/cmd/ctl_run.c \
	src/cmd/ctl_show.c src/cmd/ctl_show.h \
	src/cmd/ctl_suggest.c src/cmd/ctl_suggest.h \
	src/cmd/ctl_time.c src/cmd/ctl_time.h \
	src/cmd/ctl_unexpunge.c \
	src/cmd/ctl_visit.c \
	src/cmd/edit_distance.c src/cmd/edit_distance.h \
	src/cmd/privileges.c src/cmd/privileges.h \
	src/cmd/accounts/ctl_password.c \
	src/cmd/accounts/ctl_sessions.c \
	src/cmd/accounts/ctl_user_import.c \
	src/cmd/accounts/ctl_user_move.c \
	src/cmd/accounts/ctl_users.c \
	src/cmd/cluster/ctl_check.c src/cmd/cluster/ctl_check.h \
	src/cmd/cluster/ctl_events.c \
	src/cmd/cluster/ctl_log.c \
	src/cmd/cluster/ctl_nodes.c \
	src/cmd/cluster/ctl_recover.c \
	src/cmd/cluster/ctl_remove.c \
	src/cmd/cluster/ctl_status.c \
	src/cmd/confirm/ctl_confirm.c src/cmd/confirm/ctl_confirm.h \
	src/cmd/confirm/replay.c src/cmd/confirm/replay.h \
	src/cmd/helpdesk/ctl_fetch.c \
	src/cmd/helpdesk/ctl_helpdesk.c src/cmd/helpdesk/ctl_helpdesk.h \
	src/cmd/import/ctl_import.c \
	src/cmd/import/import_cyrus.c \
	src/cmd/import/import_inflate.c src/cmd/import/import_inflate.h \
	src/cmd/import/import_layout.c src/cmd/import/import_layout.h \
	src/cmd/import/import_maildir.c \
	src/cmd/import/import_mh.c \
	src/cmd/import/import_plan.c src/cmd/import/import_plan.h \
	src/cmd/import/import_read.c \
	src/cmd/import/import_report.c \
	src/cmd/import/import_send.c \
	src/cmd/import/import_sender.h \
	src/cmd/import/import_source.c src/cmd/import/import_source.h \
	src/cmd/import/import_uidls.c src/cmd/import/import_uidls.h \
	src/cmd/import/import_unpack.c src/cmd/import/import_unpack.h \
	src/cmd/import/import_walk.c \
	src/cmd/import/links.c \
	src/cmd/scripts/ctl_sieve.c src/cmd/scripts/ctl_sieve.h \
	src/cmd/scripts/script_files.c src/cmd/scripts/script_files.h \
	src/cmd/scripts/sieve_import.c \
	src/cmd/services/ctl_certificate.c \
	src/cmd/setup/ctl_import_config.c src/cmd/setup/ctl_import_config.h \
	src/cmd/setup/ctl_setup.c src/cmd/setup/ctl_setup.h \
	src/cmd/setup/ctl_setup_ask.c

include $(srcdir)/src/cmd/backup/local.mk
include $(srcdir)/src/cmd/cutover/local.mk
include $(srcdir)/src/cmd/dav/local.mk
include $(srcdir)/src/cmd/migrate/local.mk
include $(srcdir)/src/cmd/salvage/local.mk
include $(srcdir)/src/cmd/settings/local.mk

sbin_PROGRAMS += murderd murderctl
murderd_SOURCES = src/cmd/murderd.c
murderd_LDADD = $(MURDER_LIBS)
murderctl_SOURCES = src/cmd/murderctl.c
murderctl_LDADD = $(MURDER_LIBS)

bashcompletiondir = $(datadir)/bash-completion/completions
dist_bashcompletion_DATA = etc/bash-completion/murderctl

# For scripts that run Cyrus's `ctl_mboxlist -m`.
install-exec-hook:
	$(MKDIR_P) $(DESTDIR)$(pkglibexecdir)
	rm -f $(DESTDIR)$(pkglibexecdir)/ctl_mboxlist
	ln -s $(sbindir)/murderctl $(DESTDIR)$(pkglibexecdir)/ctl_mboxlist

uninstall-hook:
	rm -f $(DESTDIR)$(pkglibexecdir)/ctl_mboxlist
