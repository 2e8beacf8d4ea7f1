# Admin commands that act on the running daemons: reload, sessions, jobs.

src_server_libserver_a_SOURCES += \
	src/server/admin/runtime/admin_config.c \
	src/server/admin/runtime/admin_jobs.c \
	src/server/admin/runtime/admin_log_search.c \
	src/server/admin/runtime/admin_reload.c \
	src/server/admin/runtime/admin_sessions.c \
	src/server/admin/runtime/admin_sessions.h \
	src/server/admin/runtime/admin_trace.c \
	src/server/admin/runtime/event_rows.c \
	src/server/admin/runtime/event_rows.h \
	src/server/admin/runtime/log_conditions.c \
	src/server/admin/runtime/log_conditions.h \
	src/server/admin/runtime/named_files.c \
	src/server/admin/runtime/named_files.h \
	src/server/admin/runtime/reloader.c \
	src/server/admin/runtime/reloader.h \
	src/server/admin/runtime/sessions.c src/server/admin/runtime/sessions.h \
	src/server/admin/runtime/survey.c src/server/admin/runtime/survey.h
