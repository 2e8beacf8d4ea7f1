# Proofs that take minutes or hours; ./check runs a sample of each.
#
#     make kill ROUNDS=20     kill -9 under load
#     make power ROUNDS=20    power cuts under load: all is lost, or torn
#     make moves ROUNDS=100   moves between groups, ended anywhere
#     make to-and-fro         a message 1,000 times between two INBOXes, under
#                             kill -9
#     make growing ROUNDS=20  all nodes of a cluster are changed, under load
#     make crash              every crash point, kill, failure of the disk
#     make guards             broken builds of these must be found out
#     make patched-mutants    so must the mutants that are patches; root
#     make large              a mailbox of 4 GiB; in a build for releases
#     make names              a million mailboxes out of Cyrus's list, in each of
#                             its forms; likewise
#     make migration          a Cyrus murder of 10,000 mailboxes gets three
#                             Murders as its master, and its own again; root
#     make distro             a fresh system of each, as a new user, and a
#                             cluster of all of them; root
#     make rules SEEDS=3000   random partitions of libraft, with our rules and
#                             without
#     make lives SEEDS=3000   random lives of whole replicas
#     make models             the large configurations of test/model
#
# Configure with --enable-faults for the first six. Each that succeeds replaces
# its row in docs/testing.md.

EXTRA_DIST += tools/record tools/unpack test/distro test/slow/guards.py \
	test/slow/large.py test/slow/mixed test/slow/names.py \
	test/slow/seeds.py

EXTRA_PROGRAMS += test/slow/seeds
test_slow_seeds_SOURCES = test/slow/seeds.c \
	test/unit/raft/replica_cluster.c test/unit/raft/replica_cluster.h \
	test/unit/raft/replica_cluster_impl.h \
	test/unit/raft/replica_cluster_life.c \
	test/unit/raft/replica_cluster_life.h \
	test/unit/raft/replica_cluster_op.c \
	test/unit/raft/rules_cluster.c test/unit/raft/rules_cluster.h \
	test/unit/raft/scratch.c test/unit/raft/scratch.h
test_slow_seeds_CPPFLAGS = $(AM_CPPFLAGS) -iquote $(top_srcdir)/test/unit/raft
test_slow_seeds_LDADD = $(LIB_SUPPORT) $(RAFT_STACK)

# bench/nodes runs it.
EXTRA_PROGRAMS += test/slow/log_node
test_slow_log_node_SOURCES = test/slow/log_node.c
test_slow_log_node_LDADD = $(SERVER_STACK)

# bench/history runs it.
EXTRA_PROGRAMS += test/slow/fill_history
test_slow_fill_history_SOURCES = test/slow/fill_history.c
test_slow_fill_history_LDADD = $(SERVER_STACK)

ROUNDS = 20
TRIPS = 1000
SEEDS = 3000
RESULTS = $(abs_top_srcdir)/docs/testing.md
SCENARIO = MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/scenario/run
slow_programs = murderd murderctl $(SHIM)

.PHONY: kill power moves to-and-fro growing crash guards patched-mutants \
	large names migration distro rules lives models
kill: $(slow_programs)
	$(SCENARIO) kill $(ROUNDS) --results $(RESULTS)
power: $(slow_programs)
	$(SCENARIO) power $(ROUNDS) --results $(RESULTS)
moves: $(slow_programs)
	$(SCENARIO) moves $(ROUNDS) --results $(RESULTS)
to-and-fro: $(slow_programs)
	$(SCENARIO) to_and_fro $(TRIPS) --results $(RESULTS)
growing: $(slow_programs)
	$(SCENARIO) growing --long $(ROUNDS) --results $(RESULTS)
crash: $(slow_programs)
	$(SCENARIO) crash --all --results $(RESULTS)
guards: $(slow_programs)
	MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/slow/guards.py \
		--results $(RESULTS)
patched-mutants:
	$(top_srcdir)/test/mutants/run
large: murderd murderctl
	MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/slow/large.py \
		--results $(RESULTS)
names: murderd murderctl
	MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/slow/names.py \
		--results $(RESULTS)
migration: murderd murderctl
	MURDER_BUILD=$(abs_builddir) python3 \
		$(top_srcdir)/test/interop/migration.py \
		10000 --results $(RESULTS)
distro: murderd murderctl
	MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/distro \
		--results $(RESULTS)
rules lives: test/slow/seeds murderd
	MURDER_BUILD=$(abs_builddir) $(top_srcdir)/test/slow/seeds.py \
		$@ 1 $(SEEDS) --results $(RESULTS)
models:
	$(top_srcdir)/test/model/run --deep --results $(RESULTS)
