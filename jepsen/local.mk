# The fault tester (jepsen/README.md); needs go, root and --enable-faults.
#
#     make jepsen                  the runs that a merge must pass
#     make jepsen SEED=7 W=append,move N=power
#                                  short ones of these workloads and faults
#     make jepsen TIME=4h          all pairs of workloads and nemeses, as long as
#                                  that; recorded in docs/testing.md
#     make jepsen TIME=1h SEED=7 W=append,move N=power,partition NODES=5
#     make jepsen-sick             every fault of a sick node, a link, a copy or a
#                                  setting, and the checks of status; recorded
#                                  too. Takes N and SEED.
#     make jepsen-mutants          builds that are broken must be found out
#     make jepsen-self             the tester's own tests

EXTRA_DIST += jepsen/README.md jepsen/cmd jepsen/cyrus.py \
	jepsen/go.mod jepsen/go.sum jepsen/internal jepsen/mutants.txt jepsen/run

JEPSEN = $(abs_builddir)/jepsen-tester
CLEANFILES += jepsen-tester
NODES = 3
TIME =
W =
N =

.PHONY: jepsen jepsen-mutants jepsen-self jepsen-sick jepsen-tester
jepsen-tester:
	cd $(srcdir)/jepsen && go build -buildvcs=false -o $(JEPSEN) ./cmd/jepsen

jepsen-self:
	$(srcdir)/jepsen/run --self >&2

# Whatever is not said is the tester's to choose.
jepsen: jepsen-tester $(slow_programs)
	cd $(srcdir) && $(JEPSEN) $(if $(TIME),long -time $(TIME),short) \
		-build $(abs_builddir) -nodes $(NODES) $(if $(SEED),-seed $(SEED)) \
		$(if $(W),-w $(W)) $(if $(N),-n $(N))

jepsen-sick: jepsen-tester $(slow_programs)
	cd $(srcdir) && $(JEPSEN) sick -build $(abs_builddir) \
		-results docs/testing.md $(if $(SEED),-seed $(SEED)) $(if $(N),-n $(N))

jepsen-mutants: jepsen-tester $(slow_programs)
	cd $(srcdir) && $(JEPSEN) mutants -build $(abs_builddir) -nodes $(NODES)
