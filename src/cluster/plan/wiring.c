/*
 * Links by role, and the wire format of a list of links (wiring.h).
 */
#include "cluster/plan/wiring.h"

#include "base/panic.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/plan_rules.h"
#include "raft/apply/codec.h"

#define LINKS_VERSION 1

static uint8_t roles_performed(const struct plan_cluster *cluster,
			       const struct plan_member *member)
{
	uint8_t roles = member->roles;

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];
		const struct plan_replica *replica =
			plan_recorded_at(group, member->node);

		if (replica && group->group != 0)
			roles |= DIRECTORY_ROLE_BACKEND;
		else if (replica && plan_is_recorded_voter(replica))
			roles |= DIRECTORY_ROLE_MASTER;
	}
	return roles;
}

static bool share_group(const struct plan_cluster *cluster, uint32_t a,
			uint32_t b)
{
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (group->group != 0 && plan_recorded_at(group, a) &&
		    plan_recorded_at(group, b))
			return true;
	}
	return false;
}

unsigned wiring_of(const struct plan_cluster *cluster, uint32_t self,
		   struct wiring_peer *peers_r)
{
	const struct plan_member *own = plan_member_find(cluster, self);
	bool all = !own || !cluster->roles_enforced;
	uint8_t own_roles = own ? roles_performed(cluster, own) : 0;
	unsigned count = 0;

	for (unsigned i = 0;
	     i < cluster->member_count && count < WIRING_LINKS_MAX; i++) {
		const struct plan_member *member = &cluster->members[i];
		uint8_t roles;
		bool share;

		if (member == own || member->state == DIRECTORY_MEMBER_REMOVED)
			continue;
		roles = roles_performed(cluster, member);
		share = share_group(cluster, self, member->node);
		peers_r[count++] = (struct wiring_peer){
			.node = member->node,
			.roles = roles,
			.outbound =
				all || roles_connect(own_roles, roles, share),
			.inbound =
				all || roles_connect(roles, own_roles, share),
		};
	}
	return count;
}

/* ---- lists of links ---- */

bool wiring_links_has(const struct wiring_links *links, uint32_t node)
{
	for (size_t i = 0; i < links->count; i++)
		if (links->nodes[i] == node)
			return true;
	return false;
}

static void links_codec(struct codec *codec, struct wiring_links *links)
{
	codec_version(codec, LINKS_VERSION);
	codec_var(codec, &links->count, WIRING_LINKS_MAX);
	for (size_t i = 0; codec->err == ERR_NONE && i < links->count; i++)
		codec_var32(codec, &links->nodes[i]);
}

void wiring_links_encode(const struct wiring_links *links, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct wiring_links fields = *links;

	links_codec(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
}

enum err wiring_links_decode(struct slice in, struct wiring_links *links_r)
{
	struct codec codec = codec_decoder(in, NULL);

	*links_r = (struct wiring_links){ 0 };
	links_codec(&codec, links_r);
	return codec_end(&codec);
}
