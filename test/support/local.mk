# What tests of several folders share: a disk in memory that can lose power,
# a manual clock, seeded randomness, a task queue and time limits.

LIB_SUPPORT = test/support/libsupport.a
EXTRA_LIBRARIES = $(LIB_SUPPORT)
CLEANFILES += $(LIB_SUPPORT)
test_support_libsupport_a_SOURCES = \
	test/support/clock.c test/support/random.c test/support/task.c \
	test/support/drivers.h test/support/sort_give.h \
	test/support/sieve_job.h \
	test/support/patience.c test/support/patience.h \
	test/support/disk_sim.c test/support/disk_sim.h \
	test/support/disk_sim_data.c test/support/disk_sim_data.h \
	test/support/excerpts_here.h \
	test/support/disk_sim_names.c test/support/disk_sim_names.h

# The S3 client as a program, for scenarios.
S3_DRIVER = test/support/s3_driver
EXTRA_PROGRAMS += $(S3_DRIVER)
CLEANFILES += $(S3_DRIVER)
test_support_s3_driver_SOURCES = test/support/s3_driver.c
test_support_s3_driver_LDADD = $(IO_STACK)
