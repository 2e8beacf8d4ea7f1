/*
 * The decision of decide.h: find this node, then join if any listed node is a
 * member, else create the cluster if all are blank and this is the first.
 */
#include "cluster/plan/bootstrap/decide.h"

#include <string.h>

#include "base/fault.h"
#include "base/panic.h"

/*
 * Listed nodes that a later one must find in the cluster. The surveys never
 * see a later node, so one lost disk could otherwise hide its cluster.
 */
#define MEMBERS_FOR_LATER 2

#define LIST_DIFFERS                                                         \
	"has a different bootstrap.members: the list and its order must be " \
	"the same on all nodes"

static bool is_self(const struct bootstrap_survey *survey, unsigned i)
{
	return survey->at[i].has_key &&
	       sha256_eq(&survey->at[i].key, &survey->key);
}

static bool is_member(const struct bootstrap_finding *finding)
{
	return !finding->failure && finding->state.phase >= BOOTSTRAP_MEMBER;
}

static void separate(struct buf *why)
{
	if (why->len > 0)
		buf_add_str(why, "; ");
}

static void add_failure(const struct bootstrap_finding *finding,
			struct buf *why)
{
	separate(why);
	buf_printf(why, "waiting for %s (%s)", finding->address,
		   finding->failure);
}

static void add_failures(const struct bootstrap_survey *survey, struct buf *why)
{
	for (unsigned i = 0; i < survey->listed; i++)
		if (survey->at[i].failure && !is_self(survey, i))
			add_failure(&survey->at[i], why);
}

/* ---- this node ---- */

/* Stale DNS can make one node look like two. */
static bool are_distinct(const struct bootstrap_survey *survey, struct buf *why)
{
	for (unsigned i = 0; i < survey->listed; i++) {
		for (unsigned j = 0; j < i; j++) {
			const struct bootstrap_finding *a = &survey->at[j];
			const struct bootstrap_finding *b = &survey->at[i];

			if (!a->has_key || !b->has_key ||
			    !sha256_eq(&a->key, &b->key))
				continue;
			buf_printf(why,
				   "both %s and %s lead to one node: check "
				   "bootstrap.members and DNS",
				   a->address, b->address);
			return false;
		}
	}
	return true;
}

/* A node that takes itself for a later one would not replace itself. */
static bool is_surely_later(const struct bootstrap_survey *survey,
			    struct buf *why)
{
	for (unsigned i = 0; i < survey->listed; i++)
		if (!survey->at[i].has_key)
			add_failure(&survey->at[i], why);
	if (why->len == 0)
		return true;
	buf_add_str(why, "; to tell this node which one it is, set "
			 "cluster_address");
	return false;
}

/* A node that replaces a member must be where that member is expected. */
static bool reaches_itself(const struct bootstrap_survey *survey,
			   struct buf *why)
{
	const struct bootstrap_finding *own = &survey->at[survey->own];

	if (is_self(survey, survey->own))
		return true;
	buf_printf(why,
		   "waiting for %s to lead to this node (%s): check "
		   "cluster_address and listen.cluster",
		   own->address,
		   own->has_key ? "another node answers there" : own->failure);
	return false;
}

static bool find_self(const struct bootstrap_survey *survey,
		      struct bootstrap_decision *decision, struct buf *why)
{
	unsigned position = 0;

	for (unsigned i = 0; i < survey->listed; i++)
		if (is_self(survey, i))
			position = i + 1;
	if (survey->finds_address && position != 0)
		decision->address = survey->at[position - 1].address;
	else if ((!survey->finds_address || is_surely_later(survey, why)) &&
		 reaches_itself(survey, why))
		decision->address = survey->at[survey->own].address;
	else
		return false;
	decision->position = position;
	return true;
}

/* ---- there is a cluster ---- */

static bool is_one_cluster(const struct bootstrap_survey *survey,
			   struct buf *why)
{
	const struct bootstrap_finding *first = NULL;

	for (unsigned i = 0; i < survey->listed; i++) {
		const struct bootstrap_finding *next = &survey->at[i];

		if (!is_member(next))
			continue;
		if (first &&
		    strcmp(first->state.cluster, next->state.cluster) != 0) {
			buf_printf(why,
				   "%s and %s belong to different clusters: "
				   "stop the wrong one, or correct "
				   "bootstrap.members",
				   first->address, next->address);
			return false;
		}
		first = next;
	}
	return true;
}

static bool has_same_list(const struct bootstrap_survey *survey,
			  const struct bootstrap_finding *finding)
{
	return sha256_eq(&finding->state.list, &survey->list);
}

/* Would a member that has lost its disk ask this node, or another member? */
static bool may_join(const struct bootstrap_survey *survey, unsigned position,
		     struct buf *why)
{
	const struct bootstrap_finding *member = NULL;
	unsigned members = 0;

	for (unsigned i = 0; i < survey->listed; i++) {
		if (!is_member(&survey->at[i]))
			continue;
		member = &survey->at[i];
		if (++members == MEMBERS_FOR_LATER ||
		    (position != 0 && has_same_list(survey, member)))
			return true;
	}
	MUST(member);
	if (position != 0)
		buf_printf(why, "%s " LIST_DIFFERS, member->address);
	else if (survey->listed == 1)
		buf_add_str(why,
			    "bootstrap.members has only one node: list "
			    "this one too, on all nodes, and restart them");
	else
		buf_add_str(why, "this node is not in bootstrap.members, and "
				 "joins once two nodes of that list are "
				 "running in the cluster");
	return false;
}

/* Model step S4. */
static void choose_member(const struct bootstrap_survey *survey, unsigned turn,
			  struct bootstrap_decision *decision, struct buf *why)
{
	const struct bootstrap_finding *admitting[BOOTSTRAP_MEMBERS_MAX];
	const char *other = NULL;
	unsigned count = 0;

	for (unsigned i = 0; i < survey->listed; i++) {
		if (!is_member(&survey->at[i]))
			continue;
		if (survey->at[i].state.phase == BOOTSTRAP_ADMITS)
			admitting[count++] = &survey->at[i];
		else
			other = survey->at[i].address;
	}
	if (count == 0) {
		buf_printf(why,
			   "%s is in a cluster, but no listed master is ready "
			   "to admit this node; if that cluster was lost "
			   "before %s had received any data, empty its data "
			   "directory",
			   other, other);
	} else if (may_join(survey, decision->position, why)) {
		decision->action = BOOTSTRAP_JOIN;
		decision->member = admitting[turn % count];
		return;
	}
	add_failures(survey, why);
}

/* ---- there may be none ---- */

/* Model step S1. Appends nothing if the node is blank. */
static void add_obstacle(const struct bootstrap_survey *survey, unsigned i,
			 struct buf *why)
{
	const struct bootstrap_finding *finding = &survey->at[i];
	const char *obstacle;

	if (finding->failure) {
		if (!MUTANT("silent_is_blank"))
			add_failure(finding, why);
		return;
	}
	if (!has_same_list(survey, finding))
		obstacle = LIST_DIFFERS;
	else if (finding->state.phase != BOOTSTRAP_BLANK)
		obstacle = "is joining a cluster";
	else if (finding->state.position != i + 1)
		obstacle = "has not found itself at that address yet";
	else
		return;
	separate(why);
	buf_printf(why, "%s %s", finding->address, obstacle);
}

static bool have_same_keys(const struct bootstrap_survey *survey,
			   const struct bootstrap_survey *before)
{
	for (unsigned i = 0; i < survey->listed; i++)
		if (!sha256_eq(&survey->at[i].key, &before->at[i].key))
			return false;
	return true;
}

/* Model steps S2 and S3. */
static void consider_creating(const struct bootstrap_survey *survey,
			      const struct bootstrap_survey *before,
			      struct bootstrap_decision *decision,
			      struct buf *why)
{
	if (decision->position == 1 && !survey->can_create) {
		buf_add_str(why, "the first of bootstrap.members creates the "
				 "cluster, so its bootstrap.roles must include "
				 "master and backend");
		return;
	}
	for (unsigned i = 0; i < survey->listed; i++)
		if (!is_self(survey, i))
			add_obstacle(survey, i, why);
	if (why->len > 0)
		return;
	if (survey->survivor)
		buf_printf(why,
			   "%s is in a cluster that no listed node remembers: "
			   "to keep it, put that node in bootstrap.members and "
			   "run `murderctl recover` there; for a new, empty "
			   "cluster, stop it and restart this node",
			   survey->survivor);
	else if (!survey->may_create)
		buf_add_str(why, "no listed node is in a cluster, and "
				 "bootstrap.create is false: bring back the "
				 "data directories, or set it to true for a "
				 "new, empty cluster");
	else if (decision->position != 1)
		buf_printf(why, "waiting for %s to create the cluster",
			   survey->at[0].address);
	else if (before && have_same_keys(survey, before))
		decision->action = BOOTSTRAP_CREATE;
	else
		decision->action = BOOTSTRAP_CONFIRM;
}

struct bootstrap_decision
bootstrap_decide(const struct bootstrap_survey *survey,
		 const struct bootstrap_survey *before, unsigned turn,
		 struct buf *why)
{
	struct bootstrap_decision decision = { .action = BOOTSTRAP_WAIT };
	bool exists = false;

	MUST(survey->listed > 0 && survey->listed <= BOOTSTRAP_MEMBERS_MAX);
	MUST(survey->own <= survey->listed);
	MUST(why->len == 0);
	if (!are_distinct(survey, why) || !find_self(survey, &decision, why) ||
	    !is_one_cluster(survey, why))
		return decision;
	for (unsigned i = 0; i < survey->listed; i++)
		exists |= is_member(&survey->at[i]);
	if (exists)
		choose_member(survey, turn, &decision, why);
	else
		consider_creating(survey, before, &decision, why);
	return decision;
}
