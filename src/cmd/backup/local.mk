# murderctl's part of backup, restore and export.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/backup/export.c src/cmd/backup/export.h \
	src/cmd/backup/export/held.c src/cmd/backup/export/held.h \
	src/cmd/backup/export/manifest.c src/cmd/backup/export/manifest.h \
	src/cmd/backup/export/omissions.c src/cmd/backup/export/omissions.h \
	src/cmd/backup/export/scripts.c src/cmd/backup/export/scripts.h \
	src/cmd/backup/export_dir.c src/cmd/backup/export_dir.h \
	src/cmd/backup/export_maildir.c \
	src/cmd/backup/export_mbox.c \
	src/cmd/backup/export_uidls.c \
	src/cmd/backup/findings.c src/cmd/backup/findings.h \
	src/cmd/backup/inspect.c \
	src/cmd/backup/lanes.c src/cmd/backup/lanes.h \
	src/cmd/backup/prune.c \
	src/cmd/backup/requests.c src/cmd/backup/requests.h \
	src/cmd/backup/back/back.c src/cmd/backup/back/back.h \
	src/cmd/backup/back/back_folders.c \
	src/cmd/backup/back/back_homes.c \
	src/cmd/backup/back/back_losses.c \
	src/cmd/backup/back/back_maildir.c \
	src/cmd/backup/back/back_switch.c \
	src/cmd/backup/restore/repair.c \
	src/cmd/backup/restore/restore.c src/cmd/backup/restore/restore.h \
	src/cmd/backup/restore/restore_account.c \
	src/cmd/backup/restore/restore_awaited.c \
	src/cmd/backup/restore/lost_objects.c \
	src/cmd/backup/restore/lost_objects.h \
	src/cmd/backup/restore/restore_bodies.c \
	src/cmd/backup/restore/restore_bodies.h \
	src/cmd/backup/restore/restore_choice.c \
	src/cmd/backup/restore/restore_choice.h \
	src/cmd/backup/restore/restore_erased.c \
	src/cmd/backup/restore/restore_held.c \
	src/cmd/backup/restore/restore_mailbox.c \
	src/cmd/backup/restore/restore_people.c \
	src/cmd/backup/restore/restore_renamed.c \
	src/cmd/backup/restore/restore_rosters.c \
	src/cmd/backup/restore/restore_site.c \
	src/cmd/backup/restore/restore_target.c \
	src/cmd/backup/restore/restore_twins.c \
	src/cmd/backup/restore/restore_unread.c \
	src/cmd/backup/take/take.c src/cmd/backup/take/take.h \
	src/cmd/backup/take/take_ahead.c src/cmd/backup/take/take_ahead.h \
	src/cmd/backup/take/take_command.c src/cmd/backup/take/take_pass.h \
	src/cmd/backup/take/take_cut.c src/cmd/backup/take/take_cut.h \
	src/cmd/backup/take/take_departures.c \
	src/cmd/backup/take/take_departures.h \
	src/cmd/backup/take/take_feed.c src/cmd/backup/take/take_feed.h \
	src/cmd/backup/take/take_listing.c src/cmd/backup/take/take_listing.h \
	src/cmd/backup/take/take_pages.c src/cmd/backup/take/take_pages.h \
	src/cmd/backup/take/take_recheck.c src/cmd/backup/take/take_recheck.h \
	src/cmd/backup/take/take_watches.c src/cmd/backup/take/take_watches.h \
	src/cmd/backup/take/take_mail.c
