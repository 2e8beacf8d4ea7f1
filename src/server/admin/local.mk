# The commands of the admin socket.

src_server_libserver_a_SOURCES += \
	src/server/admin/health/admin_clock.c \
	src/server/admin/health/admin_clock.h \
	src/server/admin/deleted/deleted_owner.c \
	src/server/admin/deleted/deleted_owner.h \
	src/server/admin/health/outside.c \
	src/server/admin/health/outside.h \
	src/server/admin/health/outside_probe.h \
	src/server/admin/health/probe_backends.c \
	src/server/admin/health/probe_logins.c \
	src/server/admin/health/probe_master.c \
	src/server/admin/health/probe_relay.c \
	src/server/admin/health/restores.c \
	src/server/admin/health/restores.h \
	src/server/admin/health/stalls.c \
	src/server/admin/health/stalls.h \
	src/server/admin/index/admin_index.c \
	src/server/admin/index/admin_index.h \
	src/server/admin/repair/admin_repair.c \
	src/server/admin/repair/admin_verify.c \
	src/server/admin/repair/message_name.c \
	src/server/admin/repair/message_name.h \
	src/server/admin/queue/admin_queue.c \
	src/server/admin/queue/admin_queue.h \
	src/server/admin/upgrade/admin_upgrade.c \
	src/server/admin/upgrade/old_daemon.h \
	src/server/admin/metadata/admin_metadata.c \
	src/server/admin/metadata/admin_shared_seen.c \
	src/server/admin/admin.c src/server/admin/admin.h \
	src/server/admin/admin_account.c \
	src/server/admin/admin_address.c src/server/admin/admin_address.h \
	src/server/admin/admin_audit.c src/server/admin/admin_audit.h \
	src/server/admin/admin_backend.c \
	src/server/admin/admin_backend_check.c \
	src/server/admin/admin_bodies.c \
	src/server/admin/admin_call.h \
	src/server/admin/admin_cluster.c \
	src/server/admin/admin_command.h src/server/admin/admin_commands.def \
	src/server/admin/admin_deleted.c \
	src/server/admin/admin_dump.c \
	src/server/admin/admin_folder.c src/server/admin/admin_folder.h \
	src/server/admin/admin_group.c \
	src/server/admin/admin_handover.c \
	src/server/admin/admin_hunt.c src/server/admin/admin_hunt.h \
	src/server/admin/admin_import.c \
	src/server/admin/admin_key.c \
	src/server/admin/admin_log.c \
	src/server/admin/admin_loss.c src/server/admin/admin_loss.h \
	src/server/admin/admin_mailbox.c \
	src/server/admin/admin_member.c \
	src/server/admin/admin_migrate.c src/server/admin/admin_migrate.h \
	src/server/admin/admin_mupdate.c \
	src/server/admin/admin_pull.c \
	src/server/admin/admin_quota.c \
	src/server/admin/admin_quota.h \
	src/server/admin/admin_reconcile.c \
	src/server/admin/admin_recover.c \
	src/server/admin/admin_remove.c \
	src/server/admin/admin_roles.c \
	src/server/admin/admin_routes.c \
	src/server/admin/admin_scrub.c \
	src/server/admin/admin_status.c \
	src/server/admin/admin_sweep.c \
	src/server/admin/admin_tell.c src/server/admin/admin_tell.h \
	src/server/admin/admin_troubles.c src/server/admin/admin_troubles.h \
	src/server/admin/admin_unexpunge.c \
	src/server/admin/admin_user.c \
	src/server/admin/admin_user_import.c \
	src/server/admin/admin_password.c src/server/admin/admin_password.h \
	src/server/admin/admin_user_move.c \
	src/server/admin/admin_user_move.h \
	src/server/admin/admin_user_name.c src/server/admin/admin_user_name.h \
	src/server/admin/admin_wait.c \
	src/server/admin/import_target.c src/server/admin/import_target.h \
	src/server/admin/import_uids.c src/server/admin/import_uids.h \
	src/server/admin/dav/admin_dav.c src/server/admin/dav/admin_dav.h \
	src/server/admin/dav/admin_dav_data.c src/server/admin/dav/batch.h \
	src/server/admin/inventory.c src/server/admin/inventory.h \
	src/server/admin/maildir_name.c src/server/admin/maildir_name.h \
	src/server/admin/token_target.c src/server/admin/token_target.h \
	src/server/admin/trouble_checks.c src/server/admin/trouble_checks.h \
	src/server/admin/troubles.c src/server/admin/troubles.h
