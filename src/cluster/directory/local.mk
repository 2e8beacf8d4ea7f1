# The state machine of the directory.

src_cluster_libcluster_a_SOURCES += \
	src/cluster/directory/acl_lookup.c src/cluster/directory/acl_lookup.h \
	src/cluster/directory/alias/alias_link.c \
	src/cluster/directory/alias/alias_link.h \
	src/cluster/directory/annotation/annotate.c \
	src/cluster/directory/annotation/shared_seen.c \
	src/cluster/directory/annotation/shared_seen.h \
	src/cluster/directory/annotation/annotation.h \
	src/cluster/directory/annotation/annotation_row.c \
	src/cluster/directory/annotation/annotation_row.h \
	src/cluster/directory/annotation/expire_approval.h \
	src/cluster/directory/backend_row.c \
	src/cluster/directory/backend_row.h \
	src/cluster/directory/backends.c src/cluster/directory/backends.h \
	src/cluster/directory/bounds/removal_progress.c \
	src/cluster/directory/bounds/removal_progress.h \
	src/cluster/directory/bounds/tree_bounds.c \
	src/cluster/directory/bounds/tree_bounds.h \
	src/cluster/directory/collection/calendar_link.h \
	src/cluster/directory/collection/collection.c \
	src/cluster/directory/collection/collection.h \
	src/cluster/directory/default_folders.c \
	src/cluster/directory/default_folders.h \
	src/cluster/directory/directory.h \
	src/cluster/directory/directory_apply.h \
	src/cluster/directory/directory_backend.c \
	src/cluster/directory/directory_codec.h \
	src/cluster/directory/directory_command.c \
	src/cluster/directory/directory_command.h \
	src/cluster/directory/directory_deleted.c \
	src/cluster/directory/directory_foreign.c \
	src/cluster/directory/directory_fsm.c \
	src/cluster/directory/directory_fsm.h \
	src/cluster/directory/directory_group.c \
	src/cluster/directory/directory_join.c \
	src/cluster/directory/directory_mailbox.c \
	src/cluster/directory/directory_member.c \
	src/cluster/directory/directory_migration.c \
	src/cluster/directory/directory_move.c \
	src/cluster/directory/directory_move.h \
	src/cluster/directory/directory_query.c \
	src/cluster/directory/directory_rename.c \
	src/cluster/directory/directory_result.h \
	src/cluster/directory/directory_roster.c \
	src/cluster/directory/directory_row.c \
	src/cluster/directory/directory_row.h \
	src/cluster/directory/directory_row_node.c \
	src/cluster/directory/directory_setting.c \
	src/cluster/directory/directory_switch.c \
	src/cluster/directory/directory_tree.c \
	src/cluster/directory/directory_user.c \
	src/cluster/directory/directory_user_rename.c \
	src/cluster/directory/renames/domain_overlap.c \
	src/cluster/directory/renames/domain_overlap.h \
	src/cluster/directory/renames/tree_renames.c \
	src/cluster/directory/renames/tree_renames.h \
	src/cluster/directory/directory_verify.c \
	src/cluster/directory/directory_verify.h \
	src/cluster/directory/directory_verify_node.c \
	src/cluster/directory/foreign_limits.c \
	src/cluster/directory/foreign_limits.h \
	src/cluster/directory/migration.h \
	src/cluster/directory/migration_row.c \
	src/cluster/directory/migration_row.h \
	src/cluster/directory/migration_verify.c \
	src/cluster/directory/name_rules.c src/cluster/directory/name_rules.h \
	src/cluster/directory/names.c src/cluster/directory/names.h \
	src/cluster/directory/names_verify.c \
	src/cluster/directory/names_verify.h \
	src/cluster/directory/namespace.c src/cluster/directory/namespace.h \
	src/cluster/directory/old_copy/old_copy.c \
	src/cluster/directory/old_copy/old_copy.h \
	src/cluster/directory/owned/owned_row.c \
	src/cluster/directory/owned/owned_row.h \
	src/cluster/directory/api_token/api_token.c \
	src/cluster/directory/api_token/api_token.h \
	src/cluster/directory/closed/closed_group.c \
	src/cluster/directory/closed/closed_group.h \
	src/cluster/directory/closed/vacant_group.c \
	src/cluster/directory/closed/vacant_group.h \
	src/cluster/directory/xref/xref.c \
	src/cluster/directory/xref/xref.h \
	src/cluster/directory/events/user_events.c \
	src/cluster/directory/events/user_events.h \
	src/cluster/directory/guest/guest.c \
	src/cluster/directory/guest/guest.h \
	src/cluster/directory/people.h \
	src/cluster/directory/people_command.c \
	src/cluster/directory/people_row.c src/cluster/directory/people_row.h \
	src/cluster/directory/quota.c \
	src/cluster/directory/quota.h \
	src/cluster/directory/quota_roots/quota_roots.c \
	src/cluster/directory/quota_roots/quota_roots.h \
	src/cluster/directory/receipt/receipt.c \
	src/cluster/directory/receipt/receipt.h \
	src/cluster/directory/rights.c src/cluster/directory/rights.h \
	src/cluster/directory/roles.c src/cluster/directory/roles.h \
	src/cluster/directory/roster.h \
	src/cluster/directory/owned/password_index.c \
	src/cluster/directory/owned/password_index.h \
	src/cluster/directory/owned/profile.c \
	src/cluster/directory/owned/profile.h \
	src/cluster/directory/owned/scripts.c \
	src/cluster/directory/owned/scripts.h \
	src/cluster/directory/spelling.c src/cluster/directory/spelling.h \
	src/cluster/directory/owned/uidls.c \
	src/cluster/directory/owned/uidls.h \
	src/cluster/directory/uidvalidity.c \
	src/cluster/directory/undo/accounts.c \
	src/cluster/directory/undo/lost_nodes.c \
	src/cluster/directory/undo/lost_nodes.h \
	src/cluster/directory/undo/losses.c \
	src/cluster/directory/undo/mailboxes.c \
	src/cluster/directory/undo/parked_rights.c \
	src/cluster/directory/undo/returning.c \
	src/cluster/directory/undo/rosters.c \
	src/cluster/directory/undo/undo.h \
	src/cluster/directory/undo/undo_apply.h \
	src/cluster/directory/undo/undo_row.c \
	src/cluster/directory/undo/undo_verify.c \
	src/cluster/directory/user_lookup.c \
	src/cluster/directory/user_lookup.h
