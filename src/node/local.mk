# A member of a cluster, without its clients.

include $(srcdir)/src/node/mesh/local.mk
include $(srcdir)/src/node/bodies/local.mk
include $(srcdir)/src/node/core/local.mk
include $(srcdir)/src/node/jobs/local.mk
include $(srcdir)/src/node/control/local.mk
