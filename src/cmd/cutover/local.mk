# murderctl cutover.

src_cmd_libcmd_a_SOURCES += \
	src/cmd/cutover/ctl_cutover.c \
	src/cmd/cutover/cutover.h \
	src/cmd/cutover/instructions.c \
	src/cmd/cutover/requests.c \
	src/cmd/cutover/smtp_probe.c src/cmd/cutover/smtp_probe.h \
	src/cmd/cutover/step_mail.c \
	src/cmd/cutover/step_move.c \
	src/cmd/cutover/step_old_server.c \
	src/cmd/cutover/user_list.c
