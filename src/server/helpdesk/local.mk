# Searching, moving and expiring users' mail.

src_server_libserver_a_SOURCES += \
	src/server/helpdesk/admin_helpdesk.c \
	src/server/helpdesk/admin_unexpunge.c \
	src/server/helpdesk/expire_rules.c \
	src/server/helpdesk/expire_rules.h \
	src/server/helpdesk/expirer.c \
	src/server/helpdesk/expirer.h \
	src/server/helpdesk/items.c \
	src/server/helpdesk/items.h \
	src/server/helpdesk/kept_boxes.c \
	src/server/helpdesk/kept_boxes.h \
	src/server/helpdesk/kept_search.c \
	src/server/helpdesk/kept_search.h \
	src/server/helpdesk/lane.c \
	src/server/helpdesk/lane.h \
	src/server/helpdesk/selection.c \
	src/server/helpdesk/selection.h
