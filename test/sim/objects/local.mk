# The simulator's object store, and the feature that uses it.
test_sim_murdersim_SOURCES += \
	test/sim/objects/bucket.c test/sim/objects/bucket.h \
	test/sim/objects/census.c test/sim/objects/census.h \
	test/sim/objects/loss.c test/sim/objects/loss.h \
	test/sim/objects/objects.c test/sim/objects/objects.h \
	test/sim/objects/operator.c test/sim/objects/operator.h
