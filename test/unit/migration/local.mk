check_PROGRAMS += test/unit/migration/unit_migration
test_unit_migration_unit_migration_SOURCES = \
	test/unit/cluster/scratch.c test/unit/cluster/scratch.h \
	test/unit/migration/scripted.c test/unit/migration/scripted.h \
	test/unit/migration/site.c test/unit/migration/site.h \
	test/unit/migration/test_migrator.c \
	test/unit/migration/test_old_copy.c \
	test/unit/server/rig.c test/unit/server/rig.h
test_unit_migration_unit_migration_LDADD = \
	$(LIB_SUPPORT) $(SERVER_STACK) $(CRITERION_LIBS)
