check_PROGRAMS += test/unit/server/unit_server
test_unit_server_unit_server_SOURCES = \
	test/unit/cluster/dir.c test/unit/cluster/dir.h \
	test/unit/cluster/group.c test/unit/cluster/group.h \
	test/unit/cluster/machine.c test/unit/cluster/machine.h \
	test/unit/cluster/scratch.c test/unit/cluster/scratch.h \
	test/unit/server/admin/test_changes.c \
	test/unit/server/certificate/test_acme.c \
	test/unit/server/certificate/test_schedule.c \
	test/unit/server/conn/test_admission.c \
	test/unit/server/conn/test_loop.c \
	test/unit/server/conn/test_memory_shares.c \
	test/unit/server/conn/test_meters.c \
	test/unit/server/conn/test_pacer.c \
	test/unit/server/conn/test_shared_reads.c \
	test/unit/server/conn/test_upload_shares.c \
	test/unit/server/daemon/test_starting.c \
	test/unit/server/daemon/test_stopping.c \
	test/unit/server/federation/backend.c \
	test/unit/server/federation/backend.h \
	test/unit/server/federation/test_heard.c \
	test/unit/server/federation/test_quarantine.c \
	test/unit/server/federation/test_reconcile.c \
	test/unit/server/imap/test_channels.c \
	test/unit/server/imap/test_gone.c \
	test/unit/server/imap/test_leaving.c \
	test/unit/server/imap/test_list_scope.c \
	test/unit/server/imap/test_many.c \
	test/unit/server/imap/test_move.c \
	test/unit/server/imap/test_open.c \
	test/unit/server/imap/test_store.c \
	test/unit/server/logbook/test_files.c \
	test/unit/server/login/test_login.c \
	test/unit/server/login/test_pam_child.c \
	test/unit/server/login/test_sources.c \
	test/unit/server/mailbox/test_access.c \
	test/unit/server/mailbox/test_sort_cache.c \
	test/unit/server/master.c test/unit/server/master.h \
	test/unit/server/mupdate/test_mupdate.c \
	test/unit/server/search/test_segment.c \
	test/unit/server/rig.c test/unit/server/rig.h
test_unit_server_unit_server_LDADD = \
	$(LIB_SUPPORT) $(SERVER_STACK) $(CRITERION_LIBS)
