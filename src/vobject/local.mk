LIB_VOBJECT = src/vobject/libvobject.a
noinst_LIBRARIES += $(LIB_VOBJECT)
src_vobject_libvobject_a_SOURCES = \
	src/vobject/accept.c \
	src/vobject/accept.h \
	src/vobject/booking.c \
	src/vobject/booking.h \
	src/vobject/availability.c \
	src/vobject/availability.h \
	src/vobject/calendar.c \
	src/vobject/calendar.h \
	src/vobject/card_version.c \
	src/vobject/card_version.h \
	src/vobject/check.c \
	src/vobject/check.h \
	src/vobject/content.c \
	src/vobject/content.h \
	src/vobject/file.h \
	src/vobject/file_header.c \
	src/vobject/fix.c \
	src/vobject/fix.h \
	src/vobject/freebusy.c \
	src/vobject/imip.c \
	src/vobject/imip.h \
	src/vobject/instances.c \
	src/vobject/itip/itip.c \
	src/vobject/itip.h \
	src/vobject/itip/itip_apply.c \
	src/vobject/itip/itip_attendee.c \
	src/vobject/itip/itip_edit.c \
	src/vobject/itip/itip_message.c \
	src/vobject/itip/itip_object.c \
	src/vobject/itip/itip_object.h \
	src/vobject/itip/itip_order.c \
	src/vobject/itip/itip_organizer.c \
	src/vobject/itip/itip_record.c \
	src/vobject/itip/itip_record.h \
	src/vobject/itip/itip_roll.c \
	src/vobject/itip/itip_series.c \
	src/vobject/itip/itip_upload.c \
	src/vobject/join.c \
	src/vobject/lenient.c \
	src/vobject/lenient.h \
	src/vobject/keys.c src/vobject/keys.h \
	src/vobject/match.c \
	src/vobject/personal.c \
	src/vobject/personal.h \
	src/vobject/query.c \
	src/vobject/query.h \
	src/vobject/query_state.h \
	src/vobject/render.c \
	src/vobject/repair.c \
	src/vobject/repair.h \
	src/vobject/rule.c \
	src/vobject/rule.h \
	src/vobject/rule_parse.c \
	src/vobject/split.c \
	src/vobject/vcalendar.c \
	src/vobject/vcalendar.h \
	src/vobject/vobject.h \
	src/vobject/user_card.c src/vobject/user_card.h \
	src/vobject/vtime.c \
	src/vobject/vtime.h \
	src/vobject/zone.c \
	src/vobject/zone.h \
	src/vobject/zone_system.c \
	src/vobject/zone_windows.c
