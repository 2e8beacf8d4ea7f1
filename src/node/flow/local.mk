# Requests and background jobs as tables of steps.

src_node_libnode_a_SOURCES += \
	src/node/flow/command_batch.c src/node/flow/command_batch.h \
	src/node/flow/flow.c src/node/flow/flow.h \
	src/node/flow/flow_directory.h \
	src/node/flow/flow_fault.c src/node/flow/flow_fault.h \
	src/node/flow/folder_move_wait.c \
	src/node/flow/folder_move_wait.h \
	src/node/flow/job.c src/node/flow/job.h \
	src/node/flow/sealing.c src/node/flow/sealing.h \
	src/node/flow/user_removal.c \
	src/node/flow/user_removal.h \
	src/node/flow/flow_groups.c
