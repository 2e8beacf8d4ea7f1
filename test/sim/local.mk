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
	test/sim/hunts/M32.script \
	test/sim/hunts/M45.script \
	test/sim/hunts/M48.script \
	test/sim/hunts/apply_unmarked.script \
	test/sim/hunts/M57.script \
	test/sim/hunts/chunks_of_one.script \
	test/sim/hunts/idle_stays_deaf.script \
	test/sim/hunts/dav_reads_stale.script \
	test/sim/hunts/duties_abandoned.script \
	test/sim/hunts/invitation_overtakes.script \
	test/sim/hunts/token_of_group.script \
	test/sim/hunts/witness_forgets.script \
	test/sim/regress/a_failed_start_ends.script \
	test/sim/regress/a_frontend_is_cut_off.script \
	test/sim/regress/alone_after_a_move.script \
	test/sim/regress/claim_of_the_future.script \
	test/sim/regress/constant_sweeps.script \
	test/sim/regress/create_is_cancelled.script \
	test/sim/regress/create_on_a_full_disk.script \
	test/sim/regress/drained.script \
	test/sim/regress/founder_leaves.script \
	test/sim/regress/idle_at_a_retired_replica.script \
	test/sim/regress/idle_without_a_replica.script \
	test/sim/regress/last_voter_loses_the_demotion.script \
	test/sim/regress/left_in_a_move.script \
	test/sim/regress/lost_after_a_join.script \
	test/sim/regress/missed_for_nothing.script \
	test/sim/regress/new_key.script \
	test/sim/regress/old_mail_during_user_moves.script \
	test/sim/regress/replica_leaves_a_move.script \
	test/sim/regress/second_runner_from_afar.script \
	test/sim/regress/stops_without_a_majority.script \
	test/sim/regress/swept_during_a_user_move.script \
	test/sim/regress/the_last_frontend.script \
	test/sim/regress/unsynced_certificate.script \
	test/sim/regress/usage_at_a_sick_leader.script \
	test/sim/regress/witness_gives_up_a_thaw.script \
	test/sim/regress/witness_has_the_only_copy.script
EXTRA_PROGRAMS += test/sim/murdersim
CLEANFILES += test/sim/murdersim
test_sim_murdersim_SOURCES = \
	test/sim/clients/client.c test/sim/clients/client.h \
	test/sim/clients/client_excess.c \
	test/sim/clients/client_imap.c \
	test/sim/clients/client_impl.h \
	test/sim/clients/client_lmtp.c \
	test/sim/clients/client_names.c \
	test/sim/clients/clerks.c test/sim/clients/clerks.h \
	test/sim/clients/chat.c test/sim/clients/chat.h \
	test/sim/clients/feature_copy.c \
	test/sim/clients/feature_idle.c \
	test/sim/clients/feature_quota.c \
	test/sim/clients/feature_served.c \
	test/sim/clients/feature_sieve.c \
	test/sim/clients/feature_stale.c \
	test/sim/clients/feature_upgrade.c \
	test/sim/clients/feature_wipe.c \
	test/sim/clients/listing.c test/sim/clients/listing.h \
	test/sim/clients/mail_features.h \
	test/sim/machine/disk.c test/sim/machine/disk.h \
	test/sim/machine/disk_data.c \
	test/sim/machine/disk_names.c \
	test/sim/fail.c test/sim/fail.h \
	test/sim/feature.c test/sim/feature.h \
	test/sim/clients/folder.c test/sim/clients/folder.h \
	test/sim/forming.c test/sim/forming.h \
	test/sim/found.c \
	test/sim/machine/io_crew.c \
	test/sim/machine/io_listener.c \
	test/sim/machine/io_loop.c test/sim/machine/io_loop.h \
	test/sim/machine/io_process.c \
	test/sim/machine/io_read_guard.c \
	test/sim/machine/io_stream.c test/sim/machine/io_stream.h \
	test/sim/machine/io_thread.c \
	test/sim/machine/io_tls.c test/sim/machine/io_tls.h \
	test/sim/judges/judge.c test/sim/judges/judge.h \
	test/sim/judges/judge_bodies.c \
	test/sim/judges/judge_impl.h \
	test/sim/judges/judge_level.c \
	test/sim/judges/judge_log.c \
	test/sim/judges/judge_member.c \
	test/sim/judges/judge_quiet.c \
	test/sim/judges/judge_reads.c \
	test/sim/judges/ledger.c test/sim/judges/ledger.h \
	test/sim/judges/filings.c test/sim/judges/filings.h \
	test/sim/judges/stock.c test/sim/judges/stock.h \
	test/sim/links.c test/sim/links.h \
	test/sim/main.c \
	test/sim/mover.c test/sim/mover.h \
	test/sim/nemesis.c test/sim/nemesis.h \
	test/sim/machine/net.c test/sim/machine/net.h \
	test/sim/odd.c test/sim/odd.h \
	test/sim/clients/posts.c test/sim/clients/posts.h \
	test/sim/probes.c test/sim/probes.h \
	test/sim/rot.c test/sim/rot.h \
	test/sim/run.c test/sim/run.h \
	test/sim/shrink.c test/sim/shrink.h \
	test/sim/sim.c test/sim/sim.h \
	test/sim/steward.c test/sim/steward.h \
	test/sim/clients/talk.c test/sim/clients/talk.h \
	test/sim/clients/visitor.c \
	test/sim/world.c test/sim/world.h
# Nodes of different releases in one process, and a judge of each command.
test_sim_murdersim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=own_feature_level \
	-Wl,--wrap=slots_apply
test_sim_murdersim_LDADD = $(LIB_SUPPORT) $(SERVER_STACK)

include $(srcdir)/test/sim/mupdate/local.mk
include $(srcdir)/test/sim/objects/local.mk
include $(srcdir)/test/sim/web/local.mk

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
