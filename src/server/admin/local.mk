# Admin calls and their socket; the commands are in a sub-folder by subject.

src_server_libserver_a_SOURCES += \
	src/server/admin/admin.c src/server/admin/admin.h \
	src/server/admin/admin_arg.h src/server/admin/api_field.h \
	src/server/admin/admin_audit.c src/server/admin/admin_audit.h \
	src/server/admin/admin_call.c src/server/admin/admin_call.h \
	src/server/admin/admin_command.h \
	src/server/admin/admin_commands.def \
	src/server/admin/table/backup.def src/server/admin/table/cluster.def \
	src/server/admin/table/dav.def src/server/admin/table/login.def \
	src/server/admin/table/mail.def src/server/admin/table/migration.def \
	src/server/admin/table/node.def src/server/admin/table/options.def \
	src/server/admin/table/recovery.def src/server/admin/table/rosters.def \
	src/server/admin/table/lock.def \
	src/server/admin/table/services.def src/server/admin/table/sieve.def \
	src/server/admin/table/subscriptions.def \
	src/server/admin/table/users.def \
	src/server/admin/admin_existing.c src/server/admin/admin_existing.h \
	src/server/admin/admin_input.c \
	src/server/admin/admin_list.c src/server/admin/admin_list.h \
	src/server/admin/admin_mail.c src/server/admin/admin_mail.h \
	src/server/admin/admin_order.c src/server/admin/admin_order.h \
	src/server/admin/admin_preview.c src/server/admin/admin_preview.h \
	src/server/admin/admin_wipe.c src/server/admin/admin_wipe.h \
	src/server/admin/admin_row.h \
	src/server/admin/admin_socket.c src/server/admin/admin_socket.h \
	src/server/admin/admin_tell.c src/server/admin/admin_tell.h \
	src/server/admin/group_probe.c src/server/admin/group_probe.h \
	src/server/admin/accounts/admin_account.c \
	src/server/admin/accounts/admin_app_password.c \
	src/server/admin/accounts/admin_bind.c \
	src/server/admin/accounts/admin_bind.h \
	src/server/admin/accounts/admin_hold.c \
	src/server/admin/accounts/admin_hold.h \
	src/server/admin/accounts/admin_password.c \
	src/server/admin/accounts/admin_password.h \
	src/server/admin/accounts/admin_profile.c \
	src/server/admin/accounts/admin_profile.h \
	src/server/admin/accounts/admin_wake.c \
	src/server/admin/accounts/admin_wake.h \
	src/server/admin/accounts/admin_two_factor.c \
	src/server/admin/accounts/admin_quota.c \
	src/server/admin/accounts/admin_quota.h \
	src/server/admin/accounts/admin_quota_roots.c \
	src/server/admin/accounts/admin_user.c \
	src/server/admin/accounts/admin_user_import.c \
	src/server/admin/accounts/admin_user_move.c \
	src/server/admin/accounts/admin_user_move.h \
	src/server/admin/accounts/admin_user_name.c \
	src/server/admin/accounts/admin_user_name.h \
	src/server/admin/accounts/user_rows.c \
	src/server/admin/accounts/user_rows.h \
	src/server/admin/backends/admin_backend.c \
	src/server/admin/backends/admin_backend_check.c \
	src/server/admin/backends/admin_cutover.c \
	src/server/admin/backends/admin_cutover.h \
	src/server/admin/backends/admin_pull.c \
	src/server/admin/backends/admin_routes.c \
	src/server/admin/backends/admin_way_back.c \
	src/server/admin/backends/admin_way_back.h \
	src/server/admin/copies/admin_outbound.c \
	src/server/admin/dav/admin_dav.c src/server/admin/dav/admin_dav.h \
	src/server/admin/dav/admin_dav_data.c \
	src/server/admin/dav/admin_dav_deleted.c \
	src/server/admin/dav/admin_dav_settings.c \
	src/server/admin/dav/admin_dav_sharing.c \
	src/server/admin/dav/admin_room.c \
	src/server/admin/dav/batch.h \
	src/server/admin/backup/restore_meeting.c \
	src/server/admin/dav/twins.c src/server/admin/dav/twins.h \
	src/server/admin/deleted/admin_deleted.c \
	src/server/admin/deleted/admin_query.c \
	src/server/admin/deleted/admin_query.h \
	src/server/admin/deleted/deleted_list.c \
	src/server/admin/deleted/deleted_choice.c \
	src/server/admin/deleted/deleted_job.h \
	src/server/admin/deleted/deleted_owner.c \
	src/server/admin/deleted/deleted_owner.h \
	src/server/admin/deleted/envelopes.c \
	src/server/admin/deleted/envelopes.h \
	src/server/admin/health/admin_clock.c \
	src/server/admin/health/admin_clock.h \
	src/server/admin/health/admin_cluster.c \
	src/server/admin/health/admin_status.c \
	src/server/admin/health/admin_troubles.c \
	src/server/admin/health/admin_troubles.h \
	src/server/admin/health/restores.c src/server/admin/health/restores.h \
	src/server/admin/health/verified.c src/server/admin/health/verified.h \
	src/server/admin/health/returned_nodes.c \
	src/server/admin/health/returned_nodes.h \
	src/server/admin/import/admin_import.c \
	src/server/admin/import/import_target.c \
	src/server/admin/import/import_target.h \
	src/server/admin/import/ingest.c \
	src/server/admin/import/ingest.h \
	src/server/admin/import/inventory.c \
	src/server/admin/import/inventory.h \
	src/server/admin/import/restore_mail.c \
	src/server/admin/mailboxes/admin_folder.c \
	src/server/admin/mailboxes/admin_folder.h \
	src/server/admin/mailboxes/admin_mailbox.c \
	src/server/admin/mailboxes/admin_metadata.c \
	src/server/admin/mailboxes/admin_shared_seen.c \
	src/server/admin/mailboxes/admin_subscribe.c \
	src/server/admin/members/admin_address.c \
	src/server/admin/members/admin_address.h \
	src/server/admin/members/admin_group.c \
	src/server/admin/members/admin_key.c \
	src/server/admin/members/admin_member.c \
	src/server/admin/members/admin_remove.c \
	src/server/admin/members/admin_roles.c \
	src/server/admin/members/admin_upgrade.c \
	src/server/admin/members/admin_may_stop.c \
	src/server/admin/members/admin_wait.c \
	src/server/admin/members/token_target.c \
	src/server/admin/members/token_target.h \
	src/server/admin/mupdate/admin_dump.c \
	src/server/admin/mupdate/admin_handover.c \
	src/server/admin/mupdate/admin_migrate.c \
	src/server/admin/mupdate/admin_migrate.h \
	src/server/admin/mupdate/admin_mupdate.c \
	src/server/admin/mupdate/admin_reconcile.c \
	src/server/admin/placement/admin_placement.c \
	src/server/admin/placement/admin_rebalance.c \
	src/server/admin/placement/placement_status.c \
	src/server/admin/placement/placement_status.h \
	src/server/admin/placement/rebalance_reply.c \
	src/server/admin/placement/rebalance_run.c \
	src/server/admin/placement/rebalancing.h \
	src/server/admin/repair/admin_bodies.c \
	src/server/admin/repair/admin_hunt.c \
	src/server/admin/repair/admin_hunt.h \
	src/server/admin/repair/admin_log.c \
	src/server/admin/repair/admin_loss.c \
	src/server/admin/repair/admin_loss.h \
	src/server/admin/repair/admin_recover.c \
	src/server/admin/repair/admin_repair.c \
	src/server/admin/repair/admin_scrub.c \
	src/server/admin/repair/admin_skip.c \
	src/server/admin/repair/admin_sweep.c \
	src/server/admin/repair/admin_verify.c \
	src/server/admin/services/admin_certificate.c \
	src/server/admin/services/admin_events.c \
	src/server/admin/services/admin_events.h \
	src/server/admin/services/admin_index.c \
	src/server/admin/services/admin_index.h \
	src/server/admin/services/admin_queue.c \
	src/server/admin/services/admin_queue.h
