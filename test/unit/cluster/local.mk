check_PROGRAMS += test/unit/cluster/unit_cluster
test_unit_cluster_unit_cluster_SOURCES = \
	test/unit/cluster/dir.c test/unit/cluster/dir.h \
	test/unit/cluster/dir_model.c test/unit/cluster/dir_model.h \
	test/unit/cluster/directory/member_model.c \
	test/unit/cluster/directory/member_model.h \
	test/unit/cluster/directory/test_annotation.c \
	test/unit/cluster/directory/test_collection.c \
	test/unit/cluster/directory/test_directory.c \
	test/unit/cluster/directory/test_directory_model.c \
	test/unit/cluster/directory/test_directory_rename.c \
	test/unit/cluster/directory/test_directory_user.c \
	test/unit/cluster/directory/test_erasure.c \
	test/unit/cluster/directory/test_foreign.c \
	test/unit/cluster/directory/test_join.c \
	test/unit/cluster/directory/test_member.c \
	test/unit/cluster/directory/test_member_model.c \
	test/unit/cluster/directory/test_migration.c \
	test/unit/cluster/directory/test_names.c \
	test/unit/cluster/directory/test_namespace.c \
	test/unit/cluster/directory/test_backends.c \
	test/unit/cluster/directory/test_domain_rename.c \
	test/unit/cluster/directory/test_people.c \
	test/unit/cluster/directory/test_profile.c \
	test/unit/cluster/directory/test_sending.c \
	test/unit/cluster/directory/test_secrets.c \
	test/unit/cluster/directory/test_two_factor.c \
	test/unit/cluster/directory/test_scripts.c \
	test/unit/cluster/directory/test_quarantine.c \
	test/unit/cluster/directory/test_quota.c \
	test/unit/cluster/directory/test_receipt.c \
	test/unit/cluster/directory/test_rights.c \
	test/unit/cluster/directory/test_undo.c \
	test/unit/cluster/directory/test_xref.c \
	test/unit/cluster/directory/test_user_lookup.c \
	test/unit/cluster/group.c test/unit/cluster/group.h \
	test/unit/cluster/group_model.c test/unit/cluster/group_model.h \
	test/unit/cluster/machine.c test/unit/cluster/machine.h \
	test/unit/cluster/mailgroup/test_adopt.c \
	test/unit/cluster/mailgroup/test_deliver_window.c \
	test/unit/cluster/mailgroup/emails_rig.c \
	test/unit/cluster/mailgroup/emails_rig.h \
	test/unit/cluster/mailgroup/test_emails.c \
	test/unit/cluster/mailgroup/test_emails_model.c \
	test/unit/cluster/mailgroup/test_emails_thin.c \
	test/unit/cluster/mailgroup/test_erase_root.c \
	test/unit/cluster/mailgroup/test_filter.c \
	test/unit/cluster/mailgroup/test_hold.c \
	test/unit/cluster/mailgroup/test_kept.c \
	test/unit/cluster/mailgroup/test_mailgroup.c \
	test/unit/cluster/mailgroup/test_mailgroup_claim.c \
	test/unit/cluster/mailgroup/test_mailgroup_copy.c \
	test/unit/cluster/mailgroup/test_mailgroup_model.c \
	test/unit/cluster/mailgroup/test_mailgroup_moves.c \
	test/unit/cluster/mailgroup/test_mailgroup_mutants.c \
	test/unit/cluster/mailgroup/test_resource.c \
	test/unit/cluster/mailgroup/test_private_seen.c \
	test/unit/cluster/mailgroup/test_replace.c \
	test/unit/cluster/mailgroup/test_objects.c \
	test/unit/cluster/mailgroup/test_user_move.c \
	test/unit/cluster/move.c test/unit/cluster/move.h \
	test/unit/cluster/plan/plan_world.c \
	test/unit/cluster/plan/plan_world.h \
	test/unit/cluster/plan/test_balance.c \
	test/unit/cluster/plan/test_bootstrap.c \
	test/unit/cluster/plan/test_cluster_time.c \
	test/unit/cluster/plan/test_describe.c \
	test/unit/cluster/plan/test_links.c \
	test/unit/cluster/plan/test_overview.c \
	test/unit/cluster/plan/test_plan.c \
	test/unit/cluster/plan/test_plan_random.c \
	test/unit/cluster/plan/test_removal.c \
	test/unit/cluster/plan/test_report.c \
	test/unit/cluster/plan/test_sameness.c \
	test/unit/cluster/plan/test_welcome.c \
	test/unit/cluster/scratch.c test/unit/cluster/scratch.h \
	test/unit/cluster/test_bounds.c \
	test/unit/cluster/test_costs.c \
	test/unit/cluster/test_damage.c \
	test/unit/cluster/test_determinism.c \
	test/unit/cluster/test_limits.c \
	test/unit/cluster/test_recover.c
test_unit_cluster_unit_cluster_LDADD = \
	$(LIB_SUPPORT) $(CLUSTER_STACK) $(CRITERION_LIBS)
