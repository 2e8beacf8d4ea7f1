# The state machine of a mail group.

src_cluster_libcluster_a_SOURCES += \
	src/cluster/mailgroup/mailgroup.h \
	src/cluster/mailgroup/mailgroup_adopt.c \
	src/cluster/mailgroup/mailgroup_adopt.h \
	src/cluster/mailgroup/mailgroup_append.c \
	src/cluster/mailgroup/mailgroup_apply.h \
	src/cluster/mailgroup/mailgroup_backup.c \
	src/cluster/mailgroup/mailgroup_backup.h \
	src/cluster/mailgroup/mailgroup_bits.c \
	src/cluster/mailgroup/mailgroup_bits.h \
	src/cluster/mailgroup/mailgroup_box.c \
	src/cluster/mailgroup/mailgroup_claim.c \
	src/cluster/mailgroup/mailgroup_claim.h \
	src/cluster/mailgroup/mailgroup_claim_query.c \
	src/cluster/mailgroup/mailgroup_codec.h \
	src/cluster/mailgroup/mailgroup_command.c \
	src/cluster/mailgroup/mailgroup_command.h \
	src/cluster/mailgroup/mailgroup_copy.c \
	src/cluster/mailgroup/mailgroup_end.c \
	src/cluster/mailgroup/mailgroup_export.c \
	src/cluster/mailgroup/mailgroup_export.h \
	src/cluster/mailgroup/mailgroup_fsm.c \
	src/cluster/mailgroup/mailgroup_fsm.h \
	src/cluster/mailgroup/mailgroup_kept.c \
	src/cluster/mailgroup/mailgroup_kept.h \
	src/cluster/mailgroup/mailgroup_keyword.c \
	src/cluster/mailgroup/mailgroup_move.h \
	src/cluster/mailgroup/mailgroup_move_command.c \
	src/cluster/mailgroup/mailgroup_move_row.c \
	src/cluster/mailgroup/mailgroup_move_row.h \
	src/cluster/mailgroup/mailgroup_move_rows.c \
	src/cluster/mailgroup/mailgroup_move_step.c \
	src/cluster/mailgroup/mailgroup_query.c \
	src/cluster/mailgroup/mailgroup_recover.c \
	src/cluster/mailgroup/mailgroup_result.c \
	src/cluster/mailgroup/mailgroup_result.h \
	src/cluster/mailgroup/mailgroup_row.c \
	src/cluster/mailgroup/mailgroup_row.h \
	src/cluster/mailgroup/mailgroup_store.c \
	src/cluster/mailgroup/mailgroup_usage.c \
	src/cluster/mailgroup/mailgroup_usage.h \
	src/cluster/mailgroup/mailgroup_verify.c
