# The simulator's clients of DAV and JMAP, and what others share with them.

test_sim_murdersim_SOURCES += \
	test/sim/web/calendar.c test/sim/web/calendar.h \
	test/sim/web/dav.c \
	test/sim/web/history.c test/sim/web/history.h \
	test/sim/web/http.c test/sim/web/http.h \
	test/sim/web/invitations.c \
	test/sim/web/jmap.c \
	test/sim/web/jmap_cache.c test/sim/web/jmap_cache.h \
	test/sim/web/jmap_call.c test/sim/web/jmap_call.h \
	test/sim/web/team.c test/sim/web/team.h \
	test/sim/web/web.h
