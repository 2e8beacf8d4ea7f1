# A member of a cluster, without its clients.

LIB_NODE = src/node/libnode.a
noinst_LIBRARIES += $(LIB_NODE)
src_node_libnode_a_SOURCES =

include $(srcdir)/src/node/mesh/local.mk
include $(srcdir)/src/node/bodies/local.mk
include $(srcdir)/src/node/settings/local.mk
include $(srcdir)/src/node/core/local.mk
include $(srcdir)/src/node/flow/local.mk
include $(srcdir)/src/node/jobs/local.mk
include $(srcdir)/src/node/objects/local.mk
include $(srcdir)/src/node/control/local.mk
include $(srcdir)/src/node/clones/local.mk
