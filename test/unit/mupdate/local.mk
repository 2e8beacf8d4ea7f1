check_PROGRAMS += test/unit/mupdate/unit_mupdate
test_unit_mupdate_unit_mupdate_SOURCES = \
	test/unit/auth/scram_client.c test/unit/auth/scram_client.h \
	test/unit/mupdate/fake_master.c test/unit/mupdate/fake_master.h \
	test/unit/mupdate/scene.c test/unit/mupdate/scene.h \
	test/unit/mupdate/test_caller.c \
	test/unit/mupdate/test_caller_session.c \
	test/unit/mupdate/test_command.c \
	test/unit/mupdate/test_dump.c \
	test/unit/mupdate/test_order.c \
	test/unit/mupdate/test_reconcile.c \
	test/unit/mupdate/test_reconcile_murder.c \
	test/unit/mupdate/test_session_auth.c \
	test/unit/mupdate/test_session_commands.c \
	test/unit/mupdate/test_session_life.c \
	test/unit/mupdate/test_session_slave.c \
	test/unit/mupdate/test_session_stream.c \
	test/unit/mupdate/test_url.c
test_unit_mupdate_unit_mupdate_LDADD = \
	$(LIB_SUPPORT) $(MUPDATE_STACK) $(CRITERION_LIBS)
