# The log: libraft's core over our own WAL.

LIB_RAFT = src/raft/libraft_murder.a
noinst_LIBRARIES += $(LIB_RAFT)
src_raft_libraft_murder_a_SOURCES =

include $(srcdir)/src/raft/wal/local.mk
include $(srcdir)/src/raft/apply/local.mk
include $(srcdir)/src/raft/net/local.mk
include $(srcdir)/src/raft/replica/local.mk
