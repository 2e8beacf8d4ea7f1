/*
 * Answers the query of plan_query.h at a replica, which has the bodies whose
 * headers give the links.
 *
 * A plan with new emails is made twice: first to list them for one job of the
 * sandbox, and then with their links.
 */
#include "server/mail/emails/plan_query.h"

#include <inttypes.h>

#include "base/log.h"
#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "jmap/limits.h"
#include "jmap/links.h"
#include "mail/listed_fields.h"
#include "mail/structure.h"
#include "node/bodies/inspection.h"
#include "node/core/node.h"
#include "node/jobs/fill_watch.h"
#include "raft/replica/replica.h"
#include "server/mail/mailbox/memo.h"

#define ANSWER_MAX ((size_t)16 * 1024 * 1024) /* a million folders */
#define MANY_NEW_EMAILS 100                   /* of one plan: they need room */

_Static_assert(JMAP_LINKS_MAX == EMAIL_LINKS_MAX, "the index takes all links");
_Static_assert(JMAP_NEWEST_MAX == EMAILS_NEWEST_MAX, "an early query has them");

struct planning {
	struct query_run *run;
	struct buf headers;  /* struct inspected */
	struct buf listed;   /* for each of those, a slice: see listed_header */
	struct slice *links; /* for each of those */
	size_t linked;       /* how many are known */
	size_t used;
	bool is_unread; /* a read has failed */
	struct arena arena;
	struct arena listed_arena;
	unsigned new_emails;
	enum err err;
};

static void target_fields(struct codec *codec, struct emails_target *target)
{
	codec_u64(codec, &target->reader);
	codec_u64(codec, &target->epoch);
	codec_var64(codec, &target->version);
}

void emails_plan_request_fields(struct codec *codec,
				struct emails_plan_request *request)
{
	emails_key_fields(codec, &request->key);
	codec_var64(codec, &request->anchor);
	codec_u64(codec, &request->folders);
	if (codec_decodes(codec) ? codec->in.rest.len == 0
				 : request->newest_of == 0 && !request->mends &&
					   request->poll.common == 0 &&
					   request->first.reader == 0)
		return;
	codec_var64(codec, &request->newest_of);
	codec_bool(codec, &request->mends);
	codec_u64(codec, &request->poll.common);
	codec_u64(codec, &request->poll.folders);
	codec_bool(codec, &request->poll.may_change);
	target_fields(codec, &request->first);
}

void emails_plan_answer_fields(struct codec *codec,
			       struct emails_plan_answer *answer)
{
	answer->verdict = codec_enum(codec, answer->verdict, EMAILS_CURRENT,
				     EMAILS_MUST_DROP);
	emails_header_fields(codec, &answer->header);
	codec_var64(codec, &answer->anchor);
	codec_bool(codec, &answer->complete);
	codec_bytes(codec, &answer->bytes, ANSWER_MAX);
	if (codec_decodes(codec) ? codec->in.rest.len == 0
				 : answer->verdict != EMAILS_AHEAD &&
					   answer->target.reader == 0)
		return;
	codec_bytes(codec, &answer->newest,
		    (size_t)EMAILS_NEWEST_MAX * EMAIL_ID_SIZE);
	codec_var64(codec, &answer->modseq);
	target_fields(codec, &answer->target);
	codec_u64(codec, &answer->join.common);
	codec_u64(codec, &answer->join.folders);
	codec_var64(codec, &answer->join.replaces);
}

/* The listed fields have all that links are made of. Empty: read the body. */
static struct slice listed_header(struct planning *p,
				  const struct mailgroup_row *row,
				  const struct mime_part *root)
{
	struct slice kept = SLICE_NONE;
	struct mailgroup_place place;
	struct buf header = { 0 };

	if (mailgroup_place_find(p->run->txn, &row->hash, &place) &&
	    mail_listed_get(root, NULL, 0, &header))
		kept = arena_slice(&p->listed_arena, buf_slice(&header));
	buf_fini(&header);
	return kept;
}

static void list_header(struct emails_plan *plan,
			const struct mailgroup_row *row,
			struct buf *out unused_arg)
{
	struct inspected header = { .hash = row->hash,
				    .size = row->size,
				    .mailbox = plan->mailbox,
				    .uid = row->uid };
	struct planning *p = plan->owner;
	struct slice listed = SLICE_NONE;
	const struct mime_part *root;

	p->new_emails++;
	arena_clear(&p->arena);
	if (!mail_structure_decode(row->structure, &p->arena, &root)) {
		listed = listed_header(p, row, root);
		if (listed.len > 0)
			header.size = listed.len;
		else if (root->body_begin < header.size)
			header.size = root->body_begin;
	}
	buf_add(&p->listed, &listed, sizeof(listed));
	if (header.size > JMAP_LINKS_HEADER_MAX)
		header.size = JMAP_LINKS_HEADER_MAX;
	buf_add(&p->headers, &header, sizeof(header));
}

static enum err read_header(void *arg, const struct inspected *message,
			    uint64_t offset, size_t len, struct buf *out)
{
	struct planning *p = arg;
	const struct inspected *headers = (const void *)p->headers.data;
	const struct slice *all_listed = (const void *)p->listed.data;
	struct slice listed = all_listed[message - headers];
	enum err err;

	if (listed.len > 0) {
		buf_add(out, listed.data + offset, len);
		return ERR_NONE;
	}
	err = query_read_body(p->run, &message->hash, offset, len, out);
	p->is_unread |= err != ERR_NONE;
	return err;
}

static bool take_links(void *arg, size_t index, struct slice links)
{
	struct planning *p = arg;

	if (!jmap_links_are_valid(links))
		return false;
	p->links[index] = arena_slice(&p->arena, links);
	return true;
}

/*
 * A message gets no links, and is a thread alone, if no replica has its body or
 * if the job fails. That may have taken long, so it ends the plan.
 */
static void find_links(struct planning *p, uint64_t root)
{
	struct inspection all = {
		.kind = &jmap_links_job,
		.messages = (const struct inspected *)(void *)p->headers.data,
		.count = p->new_emails,
		.result_max = p->new_emails * JMAP_LINKS_BYTES_MAX,
		.bodies = p->run->node->bodies, /* to read ahead */
		.read = read_header,
		.take = take_links,
		.arg = p,
	};
	unsigned skipped = 0;
	enum err err;

	p->links = arena_zalloc(&p->arena, all.count, sizeof(*p->links));
	while ((err = inspection_run(&all))) {
		all.done++;
		skipped++;
		if (err == ERR_CANNOT)
			break;
		if (err != ERR_MISSING_BODY && err != ERR_CORRUPT)
			p->err = ERR_UNAVAILABLE;
		if (!p->is_unread) /* there is no worker */
			break;
		p->is_unread = false;
	}
	p->linked = all.done;
	if (skipped > 0 && !p->err)
		LOG_WARN("group %u: cannot read the header of %u emails of "
			 "root %" PRIu64
			 ", so they may be missing from their threads",
			 p->run->group, skipped, root);
}

static void add_links(struct emails_plan *plan, const struct mailgroup_row *row,
		      struct buf *out)
{
	struct planning *p = plan->owner;
	const struct inspected *headers = (const void *)p->headers.data;

	/* Only an error of the transaction makes the second plan differ. */
	if (p->used < p->linked &&
	    sha256_eq(&headers[p->used].hash, &row->hash))
		buf_add_slice(out, p->links[p->used++]);
	else
		p->err = ERR_UNAVAILABLE;
	plan->is_cut_short = p->used == p->linked && p->used < p->new_emails;
}

static enum err make_plan(struct emails_plan *plan)
{
	struct planning *p = plan->owner;
	enum err err;

	plan->add_links = list_header;
	err = emails_plan_make(plan);
	if (err || p->new_emails == 0)
		return err;
	find_links(p, plan->key.root);
	buf_clear(&plan->notes);
	plan->add_links = add_links;
	return emails_plan_make(plan);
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
static bool has_room(const struct planning *p, bool is_new)
{
	struct replica *replica = node_replica(p->run->node, p->run->group);
	struct replica_status status;

	if (!replica)
		return true;
	replica_get_status(replica, &status);
	return !status.full &&
	       !(is_new && fill_watch_is_near(p->run->node, replica));
}

static enum err compare(struct emails_plan *plan,
			const struct emails_plan_request *request,
			const struct emails_header *header,
			struct emails_plan_answer *answer)
{
	const struct planning *p = plan->owner;
	enum err err;

	if (request->newest_of != 0 && header->building &&
	    emails_may_go_ahead(plan->txn, plan->key, request->newest_of))
		plan->newest_of = request->newest_of;
	plan->mends = request->mends && !header->building;
	err = make_plan(plan);
	answer->verdict = plan->notes.len > 0 || header->building
				  ? EMAILS_BEHIND
				  : EMAILS_CURRENT;
	if (plan->newest_of != 0) {
		answer->verdict = EMAILS_AHEAD;
		answer->newest = buf_slice(&plan->newest);
		answer->modseq =
			emails_settled_at(plan->txn, plan->newest_of).modseq;
	}
	if (plan->anchor != 0)
		answer->anchor = plan->anchor;
	answer->complete = plan->complete;
	return !err && p->new_emails >= MANY_NEW_EMAILS &&
			       !has_room(p, header->building)
		       ? ERR_FULL
		       : err;
}

static uint64_t first_folder(struct store_txn *txn, struct emails_key key)
{
	struct emails_folder folder;
	struct emails_walk walk;

	emails_folder_walk(&walk, txn, key);
	(void)emails_folder_next(&walk, &folder);
	emails_walk_end(&walk);
	return folder.mailbox;
}

static struct emails_target target_of(struct emails_key key,
				      const struct emails_header *header)
{
	return (struct emails_target){ key.reader, header->epoch,
				       header->version };
}

/*
 * Many readers compete for one common index. A complete plan that another one
 * has made since this sync began is enough, so none of them starves.
 */
static enum err compare_thin(struct emails_plan *plan,
			     const struct emails_plan_request *request,
			     struct emails_plan_answer *answer)
{
	struct emails_sharing thin, shared;
	struct emails_header common;
	struct emails_source source;
	bool may_read = emails_source_get(plan->txn, plan->key, &source);
	enum err err = ERR_NONE;

	(void)emails_sharing_get(plan->txn, plan->key, &thin);
	(void)emails_sharing_get(plan->txn, source.key, &shared);
	(void)emails_header_get(plan->txn, source.key, &common);
	plan->key = source.key;
	answer->header = source.header;
	answer->verdict = EMAILS_CURRENT;
	answer->complete = true;
	if (request->first.epoch != common.epoch ||
	    shared.completed <= request->first.version)
		err = compare(plan, request, &common, answer);
	if (answer->verdict != EMAILS_CURRENT || shared.completed == 0)
		answer->target = target_of(source.key, &common);
	else if (may_read && !source.header.building &&
		 thin.followed == common.states[EMAILS_OF_MAILBOX])
		return err;
	if (answer->verdict == EMAILS_CURRENT || !may_read)
		answer->verdict = EMAILS_BEHIND;
	return err;
}

static enum err judge(struct emails_plan *plan,
		      const struct emails_plan_request *request,
		      struct emails_plan_answer *answer)
{
	bool exists = emails_header_get(plan->txn, plan->key, &answer->header);
	struct emails_choice choice;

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
	emails_choose(plan->txn, plan->key, &request->poll, &choice);
	if (choice.step == EMAILS_OUTGROWN && request->anchor != 0 &&
	    has_room(plan->owner, true)) {
		answer->verdict = EMAILS_MUST_DROP;
		return ERR_NONE;
	}
	if (choice.step == EMAILS_KEEP_OWN || choice.step == EMAILS_OUTGROWN)
		return compare(plan, request, &answer->header, answer);
	answer->target = target_of(plan->key, &answer->header);
	answer->anchor = first_folder(plan->txn, plan->key);
	if (choice.step == EMAILS_USE)
		return compare_thin(plan, request, answer);
	answer->verdict = choice.step == EMAILS_JOIN ? EMAILS_MUST_JOIN
						     : EMAILS_MUST_POLL;
	answer->join = choice.join;
	for (size_t i = 0; i < choice.reader_count; i++) {
		const struct emails_key key = { plan->key.root,
						choice.readers[i] };

		pack_u64(&plan->notes, key.reader);
		pack_bytes(&plan->notes, emails_reader_name(plan->txn, key));
	}
	return choice.step == EMAILS_WAIT ? ERR_MOVED : ERR_NONE;
}

/* Any verdict but EMAILS_CURRENT leads to a write, and may depend on bodies. */
static enum err read_plan(struct memo *memo, struct store_txn *txn,
			  struct buf *out)
{
	struct query_run *run = memo->owner;
	struct planning planning = { .run = run };
	struct emails_plan plan = { .txn = txn, .owner = &planning };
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
		codec = codec_encoder(out, ANSWER_MAX);
		emails_plan_answer_fields(&codec, &answer);
		err = planning.err ? planning.err : codec_end(&codec);
	}
	memo->is_unique = answer.verdict != EMAILS_CURRENT;
	buf_fini(&plan.notes);
	buf_fini(&plan.newest);
	buf_fini(&plan.chosen);
	buf_fini(&planning.headers);
	buf_fini(&planning.listed);
	arena_fini(&planning.listed_arena);
	arena_fini(&planning.arena);
	return err;
}

static enum err run_plan(struct query_run *run)
{
	struct codec codec = codec_decoder(run->request, NULL);
	struct memo memo = { .node = run->node,
			     .group = run->group,
			     .kind = MEMO_EMAIL_PLAN,
			     .read = read_plan,
			     .input = run->request,
			     .owner = run };
	struct emails_key key = { 0 };

	emails_key_fields(&codec, &key);
	memo.user = key.reader;
	memo.subject = key.root;
	return memo_read(&memo, run->txn, run->answer);
}

const struct query_handler emails_plan_query = {
	.kind = QUERY_EMAILS_PLAN,
	.answer_max = ANSWER_MAX,
	.run = run_plan,
};
