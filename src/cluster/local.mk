# The two replicated state machines: the directory and the mail groups.

LIB_CLUSTER = src/cluster/libcluster.a
noinst_LIBRARIES += $(LIB_CLUSTER)
src_cluster_libcluster_a_SOURCES =

include $(srcdir)/src/cluster/events/local.mk
include $(srcdir)/src/cluster/mailgroup/local.mk
include $(srcdir)/src/cluster/directory/local.mk
include $(srcdir)/src/cluster/access/local.mk
include $(srcdir)/src/cluster/plan/local.mk
