# The simulator: a whole cluster in one process, on virtual time.
#
# It is murderd with another io/: what is here stands in for those of libio's
# objects that have loops, threads, sockets, TLS and clocks; the linker takes
# the rest (addresses, files, output queues) from the library.

EXTRA_DIST += test/sim/run test/sim/mutants test/sim/unhit test/sim/never \
	test/sim/record \
	test/sim/hunts/M02.script \
	test/sim/hunts/M09.script \
	test/sim/hunts/M10.script \
	test/sim/hunts/M45.script \
	test/sim/hunts/M48.script \
	test/sim/hunts/apply_unmarked.script \
	test/sim/hunts/M57.script \
	test/sim/hunts/witness_forgets.script \
	test/sim/regress/claim_of_the_future.script \
	test/sim/regress/constant_sweeps.script \
	test/sim/regress/drained.script \
	test/sim/regress/founder_leaves.script \
	test/sim/regress/last_voter_loses_the_demotion.script \
	test/sim/regress/left_in_a_move.script \
	test/sim/regress/lost_after_a_join.script \
	test/sim/regress/missed_for_nothing.script \
	test/sim/regress/new_key.script \
	test/sim/regress/replica_leaves_a_move.script \
	test/sim/regress/stops_without_a_majority.script \
	test/sim/regress/swept_during_a_user_move.script \
	test/sim/regress/witness_has_the_only_copy.script
EXTRA_PROGRAMS += test/sim/murdersim
CLEANFILES += test/sim/murdersim
test_sim_murdersim_SOURCES = \
	test/sim/client.c test/sim/client.h \
	test/sim/client_excess.c \
	test/sim/client_imap.c \
	test/sim/client_impl.h \
	test/sim/client_lmtp.c \
	test/sim/client_names.c \
	test/sim/disk.c test/sim/disk.h \
	test/sim/disk_data.c \
	test/sim/disk_names.c \
	test/sim/fail.c test/sim/fail.h \
	test/sim/folder.c test/sim/folder.h \
	test/sim/found.c \
	test/sim/io_crew.c \
	test/sim/io_listener.c \
	test/sim/io_loop.c test/sim/io_loop.h \
	test/sim/io_process.c \
	test/sim/io_read_guard.c \
	test/sim/io_stream.c test/sim/io_stream.h \
	test/sim/io_thread.c \
	test/sim/io_tls.c test/sim/io_tls.h \
	test/sim/judge.c test/sim/judge.h \
	test/sim/judge_bodies.c \
	test/sim/judge_impl.h \
	test/sim/judge_log.c \
	test/sim/judge_member.c \
	test/sim/judge_reads.c \
	test/sim/ledger.c test/sim/ledger.h \
	test/sim/links.c test/sim/links.h \
	test/sim/main.c \
	test/sim/mover.c test/sim/mover.h \
	test/sim/nemesis.c test/sim/nemesis.h \
	test/sim/net.c test/sim/net.h \
	test/sim/odd.c test/sim/odd.h \
	test/sim/posts.c test/sim/posts.h \
	test/sim/probes.c test/sim/probes.h \
	test/sim/rot.c test/sim/rot.h \
	test/sim/run.c test/sim/run.h \
	test/sim/shrink.c test/sim/shrink.h \
	test/sim/sim.c test/sim/sim.h \
	test/sim/steward.c test/sim/steward.h \
	test/sim/talk.c test/sim/talk.h \
	test/sim/visitor.c \
	test/sim/world.c test/sim/world.h
test_sim_murdersim_LDADD = $(LIB_SUPPORT) $(SERVER_STACK)

# make sim SEED=7       one seed, with the log of all nodes
# make sim SEEDS=1-1000 many, on JOBS processes; recorded in docs/testing.md
#
# make sim-night HOURS=8  new seeds all night; fails also if they leave out a probe
# make sim-shrink SEED=7  its faults, without those that do not matter: a script
#                         for test/sim/regress
# make sim-mutants        each broken build, until a seed finds it out
#
# Configure with --enable-faults.

SIM = test/sim/murdersim --jobs $(if $(JOBS),$(JOBS),$$(nproc))
SIM_RECORD = $(top_srcdir)/test/sim/record

# Other targets have defaults for these two.
sim_seed = $(if $(filter command,$(origin SEED)),$(SEED))
sim_seeds = $(if $(filter command,$(origin SEEDS)),$(SEEDS),1-100)

.PHONY: sim
sim: test/sim/murdersim
	@$(if $(sim_seed),$(SIM) --log $(sim_seed), \
		$(if $(filter command,$(origin SEEDS)), \
		$(SIM_RECORD) "make sim SEEDS=$(SEEDS)") $(SIM) $(sim_seeds))

.PHONY: sim-night sim-shrink sim-mutants
sim-night: test/sim/murdersim
	@$(SIM_RECORD) "make sim-night$(if $(HOURS), HOURS=$(HOURS))" \
		$(SIM) --probes \
		--seconds $$(($(if $(HOURS),$(HOURS),8) * 3600)) \
		$$(date +%s)000000-$$(date +%s)999999 | \
		$(top_srcdir)/test/sim/unhit
sim-shrink: test/sim/murdersim
	@$(SIM) --shrink $(sim_seed)
sim-mutants: test/sim/murdersim
	@MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/sim/mutants

# A script. Without this rule make compiles it from run.c, if that is newer.
test/sim/run: ;
