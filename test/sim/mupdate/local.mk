# The simulator's clients of MUPDATE.

test_sim_murdersim_SOURCES += \
	test/sim/mupdate/backend.c test/sim/mupdate/backend.h \
	test/sim/mupdate/mupdate.c test/sim/mupdate/mupdate.h
