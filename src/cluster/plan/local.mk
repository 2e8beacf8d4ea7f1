# Placement of replicas, and the status of a cluster.

src_cluster_libcluster_a_SOURCES += \
	src/cluster/plan/cluster_time.c src/cluster/plan/cluster_time.h \
	src/cluster/plan/needs.c src/cluster/plan/needs.h \
	src/cluster/plan/order.c src/cluster/plan/order.h \
	src/cluster/plan/overview.c src/cluster/plan/overview.h \
	src/cluster/plan/overview_advice.c \
	src/cluster/plan/overview_states.c \
	src/cluster/plan/plan.c src/cluster/plan/plan.h \
	src/cluster/plan/plan_grow.c \
	src/cluster/plan/plan_load.c \
	src/cluster/plan/plan_move.c src/cluster/plan/plan_move.h \
	src/cluster/plan/plan_place.c \
	src/cluster/plan/plan_readers.c src/cluster/plan/plan_readers.h \
	src/cluster/plan/plan_roles.c \
	src/cluster/plan/plan_rules.c src/cluster/plan/plan_rules.h \
	src/cluster/plan/plan_spread.c \
	src/cluster/plan/plan_voters.c \
	src/cluster/plan/progress_watch.c src/cluster/plan/progress_watch.h \
	src/cluster/plan/removal.c src/cluster/plan/removal.h \
	src/cluster/plan/report.c src/cluster/plan/report.h \
	src/cluster/plan/sameness.c src/cluster/plan/sameness.h \
	src/cluster/plan/check_list.c src/cluster/plan/check_list.h \
	src/cluster/plan/trouble.c src/cluster/plan/trouble.h \
	src/cluster/plan/troubles.def \
	src/cluster/plan/upgrade.c src/cluster/plan/upgrade.h \
	src/cluster/plan/welcome.c src/cluster/plan/welcome.h \
	src/cluster/plan/wiring.c src/cluster/plan/wiring.h \
	src/cluster/plan/node_safety.c src/cluster/plan/node_safety.h \
	src/cluster/plan/zone_safety.c src/cluster/plan/zone_safety.h \
	src/cluster/plan/balance/balance.c src/cluster/plan/balance/balance.h \
	src/cluster/plan/balance/layout.c src/cluster/plan/balance/layout.h \
	src/cluster/plan/balance/placement_report.c \
	src/cluster/plan/balance/placement_report.h \
	src/cluster/plan/balance/placement_settings.c \
	src/cluster/plan/balance/placement_settings.h \
	src/cluster/plan/balance/rebalance.c \
	src/cluster/plan/balance/rebalance.h \
	src/cluster/plan/bootstrap/decide.c \
	src/cluster/plan/bootstrap/decide.h \
	src/cluster/plan/bootstrap/wire.c \
	src/cluster/plan/bootstrap/wire.h \
	src/cluster/plan/describe.c \
	src/cluster/plan/describe.h \
	src/cluster/plan/links/link_judge.c \
	src/cluster/plan/links/link_judge.h \
	src/cluster/plan/links/link_report.c \
	src/cluster/plan/links/link_report.h \
	src/cluster/plan/links/link_safety.c \
	src/cluster/plan/links/link_safety.h
