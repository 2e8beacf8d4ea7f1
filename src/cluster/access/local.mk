# Who may do what: ACL groups, domains and administrators. It reads the
# directory, and depends on a node's settings, so apply must not use it.

src_cluster_libcluster_a_SOURCES += \
	src/cluster/access/access.c src/cluster/access/access.h \
	src/cluster/access/actions.def \
	src/cluster/access/actor.c src/cluster/access/actor.h \
	src/cluster/access/collections.c src/cluster/access/collections.h \
	src/cluster/access/domain_bounds.c \
	src/cluster/access/domain_bounds.h \
	src/cluster/access/domain_roots.c \
	src/cluster/access/domain_roots.h \
	src/cluster/access/domain_inboxes.c \
	src/cluster/access/domain_inboxes.h \
	src/cluster/access/domain_users.c \
	src/cluster/access/domain_users.h \
	src/cluster/access/domains.c src/cluster/access/domains.h \
	src/cluster/access/group_sync.c src/cluster/access/group_sync.h \
	src/cluster/access/kept_address.c \
	src/cluster/access/kept_address.h \
	src/cluster/access/permit.c src/cluster/access/permit.h \
	src/cluster/access/permit_detail.c \
	src/cluster/access/roster_name.c src/cluster/access/roster_name.h \
	src/cluster/access/user_rename.c src/cluster/access/user_rename.h
