/*
 * Answers the query of plan_query.h at a replica, which has the bodies whose
 * headers give the links.
 */
#include "server/emails/plan_query.h"

#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/mailgroup_move.h"
#include "jmap/links.h"
#include "mail/structure.h"
#include "node/core/node.h"
#include "node/jobs/fill_watch.h"
#include "raft/replica/replica.h"

#define ANSWER_MAX ((size_t)16 * 1024 * 1024) /* a million folders */
#define MANY_NEW_EMAILS 100                   /* of one plan: they need room */

_Static_assert(JMAP_LINKS_MAX == EMAIL_LINKS_MAX, "the index takes all links");

struct planning {
	struct query_run *run;
	struct buf header;
	struct arena arena;
	unsigned new_emails;
	enum err err;
};

void emails_plan_request_fields(struct codec *codec,
				struct emails_plan_request *request)
{
	emails_key_fields(codec, &request->key);
	codec_var64(codec, &request->anchor);
	codec_u64(codec, &request->folders);
}

void emails_plan_answer_fields(struct codec *codec,
			       struct emails_plan_answer *answer)
{
	unsigned verdict = answer->verdict;

	codec_choice(codec, &verdict, EMAILS_CURRENT, EMAILS_OTHER_FOLDERS);
	answer->verdict = (enum emails_verdict)verdict;
	emails_header_fields(codec, &answer->header);
	codec_var64(codec, &answer->anchor);
	codec_bool(codec, &answer->complete);
	codec_bytes(codec, &answer->bytes, ANSWER_MAX);
}

/* A message whose body no replica has gets no links: it is a thread alone. */
static void add_links(struct emails_plan *plan, const struct mailgroup_row *row,
		      struct buf *out)
{
	struct planning *p = plan->owner;
	const struct mime_part *root;
	uint64_t len = row->size;
	enum err err;

	p->new_emails++;
	arena_clear(&p->arena);
	if (!mail_structure_decode(row->structure, &p->arena, &root) &&
	    root->body_begin < len)
		len = root->body_begin;
	buf_clear(&p->header);
	err = query_read_body(p->run, &row->hash, 0,
			      len < JMAP_LINKS_HEADER_MAX
				      ? (size_t)len
				      : JMAP_LINKS_HEADER_MAX,
			      &p->header);
	if (err && err != ERR_MISSING_BODY && err != ERR_CORRUPT)
		p->err = ERR_UNAVAILABLE;
	jmap_links_add(buf_slice(&p->header), out);
}

static void add_folders(struct store_txn *txn, struct emails_key key,
			struct buf *out)
{
	struct emails_folder folder;
	struct emails_walk walk;

	emails_folder_walk(&walk, txn, key);
	while (emails_folder_next(&walk, &folder))
		if (folder.traits & EMAILS_LISTED) {
			pack_u64(out, folder.mailbox);
			pack_u64(out, folder.digest);
		}
	emails_walk_end(&walk);
}

/*
 * An index counts towards no quota, and any reader may start one. So a new one
 * leaves the last of the space to mail. A full group still takes small changes,
 * which lets its users make room.
 */
static bool has_room(const struct planning *p,
		     const struct emails_header *header)
{
	struct replica *replica = node_replica(p->run->node, p->run->group);
	struct replica_status status;

	if (!replica || p->new_emails < MANY_NEW_EMAILS)
		return true;
	replica_get_status(replica, &status);
	return !status.full &&
	       !(header->building && fill_watch_is_near(p->run->node, replica));
}

static enum err judge(struct emails_plan *plan,
		      const struct emails_plan_request *request,
		      struct emails_plan_answer *answer)
{
	bool exists = emails_header_get(plan->txn, plan->key, &answer->header);
	enum err err;

	if ((request->anchor != 0 &&
	     mailgroup_is_absent(plan->txn, request->anchor)) ||
	    (!exists && emails_incoming(plan->txn, plan->key.root)))
		return ERR_MOVED;
	if (!exists || (request->anchor != 0 &&
			request->folders != answer->header.folders)) {
		answer->verdict = EMAILS_OTHER_FOLDERS;
		if (exists)
			add_folders(plan->txn, plan->key, &plan->notes);
		return ERR_NONE;
	}
	err = emails_plan_make(plan);
	answer->verdict = plan->notes.len > 0 || answer->header.building
				  ? EMAILS_BEHIND
				  : EMAILS_CURRENT;
	answer->anchor = plan->anchor;
	answer->complete = plan->complete;
	return !err && !has_room(plan->owner, &answer->header) ? ERR_FULL : err;
}

static enum err run_plan(struct query_run *run)
{
	struct planning planning = { .run = run };
	struct emails_plan plan = { .txn = run->txn,
				    .add_links = add_links,
				    .owner = &planning };
	struct codec codec = codec_decoder(run->request, NULL);
	struct emails_plan_request request = { .anchor = 0 };
	struct emails_plan_answer answer = { .anchor = 0 };
	enum err err;

	emails_plan_request_fields(&codec, &request);
	plan.key = request.key;
	err = codec_end(&codec);
	if (!err)
		err = judge(&plan, &request, &answer);
	if (!err) {
		answer.bytes = buf_slice(&plan.notes);
		codec = codec_encoder(run->answer, ANSWER_MAX);
		emails_plan_answer_fields(&codec, &answer);
		err = planning.err ? planning.err : codec_end(&codec);
	}
	buf_fini(&plan.notes);
	buf_fini(&planning.header);
	arena_fini(&planning.arena);
	return err;
}

const struct query_handler emails_plan_query = {
	.kind = QUERY_EMAILS_PLAN,
	.feature = FEATURE_JMAP,
	.answer_max = ANSWER_MAX,
	.run = run_plan,
};
