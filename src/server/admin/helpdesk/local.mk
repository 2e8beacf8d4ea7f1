# Searching, moving and expiring users' mail.

src_server_libserver_a_SOURCES += \
	src/server/admin/helpdesk/admin_helpdesk.c \
	src/server/admin/helpdesk/admin_unexpunge.c \
	src/server/admin/helpdesk/items.c \
	src/server/admin/helpdesk/items.h \
	src/server/admin/helpdesk/kept_boxes.c \
	src/server/admin/helpdesk/kept_boxes.h \
	src/server/admin/helpdesk/kept_search.c \
	src/server/admin/helpdesk/kept_search.h \
	src/server/admin/helpdesk/lane.c \
	src/server/admin/helpdesk/lane.h \
	src/server/admin/helpdesk/selection.c \
	src/server/admin/helpdesk/selection.h \
	src/server/admin/helpdesk/unexpunge.h \
	src/server/admin/helpdesk/unexpunge_answer.c
