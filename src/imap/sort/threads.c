/*
 * The messages are already sorted by date. Visiting them in that order puts
 * every list of siblings in order, and each dummy at the place of its first
 * child, so the sorts of steps 4 and 6 cost nothing more.
 *
 * There are two trees. Step 1 links *IDs*: the table's message IDs, then one
 * for each message that has none of its own. All later steps work on *members*:
 * 0 is the root, 1 to count are the messages, and the rest are dummies.
 */
#include "imap/sort/threads.h"

#include "base/attr.h"
#include "base/mem.h"
#include "base/mem_large.h"
#include "imap/sort/forest.h"

/*
 * Step n mostly visits messages that arrived near message n, in an order that
 * the processor cannot predict. So members are prefetched this far ahead; else
 * each takes twice as long once a mailbox outgrows the cache.
 */
#define MEMBERS_AHEAD 2048
#define TOPS_AHEAD 32

struct member {
	uint32_t parent;
	uint32_t first; /* child */
	uint32_t last;
	uint32_t next; /* sibling */
	union {
		uint32_t id;       /* of a message */
		uint32_t children; /* of a dummy, after step 3 */
	};
	uint32_t subject; /* of a message, or of a dummy below the root */

	/* Copies, so that the later steps need not jump around in the table. */
	uint32_t uid;
	bool is_reply;

	bool is_placed; /* REFS: its thread is a child of the root */
};

struct threads {
	struct threads_input in;
	struct sort_result *result;
	unsigned phase;
	uint32_t at;  /* in the phase */
	size_t extra; /* work of the last step, beyond one unit */

	struct forest_node *ids;
	uint32_t *member_of; /* by ID; 0: a dummy that is not a member */
	struct member *members;
	uint32_t member_count;
	uint32_t *tops; /* the children of the root before step 5 */
	uint32_t top_count;
	uint32_t *by_subject; /* the subject table */
	uint32_t writing;     /* the next member of the result */
};

static const struct sort_entry *entry_of(const struct threads *t,
					 uint32_t message)
{
	return sort_keys_entry(t->in.keys, t->in.entries[message - 1]);
}

static bool is_dummy(const struct threads *t, uint32_t member)
{
	return member > t->in.count;
}

static bool is_reply(const struct threads *t, uint32_t member)
{
	return t->members[member].is_reply;
}

static uint32_t nth_by_date(const struct threads *t, uint32_t n)
{
	return t->in.by_date[n].value + 1;
}

static void copy_keys(struct threads *t, uint32_t n)
{
	const struct sort_entry *entry = entry_of(t, n + 1);
	struct member *member = &t->members[n + 1];

	member->subject = entry->texts[SORT_SUBJECT];
	member->uid = entry->uid;
	member->is_reply = entry->is_reply;
}

/* ---- REFERENCES ---- */

/* Of several messages with one ID, the first keeps it. */
static void claim_id(struct threads *t, uint32_t n)
{
	uint32_t message = n + 1;
	uint32_t id = entry_of(t, message)->id;

	copy_keys(t, n);
	if (id == 0 || t->member_of[id])
		id = t->in.keys->ids.count + message;
	t->member_of[id] = message;
	t->members[message].id = id;
}

/* Step 1. */
static void link_references(struct threads *t, uint32_t n)
{
	const struct sort_entry *entry = entry_of(t, n + 1);
	const uint32_t *all = (const void *)t->in.keys->references.data;
	uint32_t id = t->members[n + 1].id;
	uint32_t parent = 0;

	for (uint32_t i = 0; i < entry->reference_count; i++) {
		uint32_t reference = all[entry->references + i];

		if (parent)
			forest_link(t->ids, parent, reference);
		parent = reference;
	}
	t->extra = entry->reference_count;
	if (t->ids[id].parent == parent)
		return;
	forest_cut(t->ids, id);
	if (parent)
		forest_link(t->ids, parent, id);
}

/*
 * Steps 2 and 3: a message's parent is its nearest ancestor that is a message,
 * or else the dummy at the top. The dummies between are passed only once.
 */
static void prune(struct threads *t, uint32_t n)
{
	uint32_t start = t->ids[t->members[n + 1].id].parent;
	uint32_t id = start;
	uint32_t parent;

	if (id == 0)
		return;
	for (; !t->member_of[id] && t->ids[id].parent; t->extra++)
		id = t->ids[id].parent;
	if (!t->member_of[id])
		t->member_of[id] = t->member_count++;
	parent = t->member_of[id];
	for (; start != id; start = t->ids[start].parent)
		t->member_of[start] = parent;
	t->members[n + 1].parent = parent;
	if (is_dummy(t, parent))
		t->members[parent].children++;
}

/* Step 5.B. */
static void add_top(struct threads *t, uint32_t top, uint32_t subject)
{
	uint32_t known = t->by_subject[subject];

	t->tops[t->top_count++] = top;
	t->members[top].subject = subject;
	if (known == 0 ||
	    (!is_dummy(t, known) &&
	     (is_dummy(t, top) || (is_reply(t, known) && !is_reply(t, top)))))
		t->by_subject[subject] = top;
}

/* The end of step 3, and step 4. */
static void collect_top(struct threads *t, uint32_t n)
{
	uint32_t message = nth_by_date(t, n);
	uint32_t subject = t->members[message].subject;
	uint32_t parent = t->members[message].parent;
	uint32_t children = 0;

	if (is_dummy(t, parent)) {
		children = t->members[parent].children;
		t->members[parent].children = 0; /* it has been seen */
	}
	if (children > 1) {
		add_top(t, parent, subject);
	} else if (children == 1 || parent == 0) {
		t->members[message].parent = 0;
		add_top(t, message, subject);
	}
}

/* Step 5.C. A dummy with a parent stands for that parent. */
static void merge_top(struct threads *t, uint32_t n)
{
	uint32_t top = n < t->top_count ? t->tops[n] : 0;
	uint32_t subject = t->members[top].subject;
	uint32_t *known = &t->by_subject[subject];

	if (n + TOPS_AHEAD < t->top_count)
		__builtin_prefetch(&t->members[t->tops[n + TOPS_AHEAD]]);
	if (subject == 0 || *known == top)
		return;
	if (!is_dummy(t, *known) &&
	    (!is_reply(t, top) || is_reply(t, *known))) {
		t->members[*known].parent = t->member_count;
		*known = t->member_count++;
	}
	t->members[top].parent = *known;
}

/* ---- ORDEREDSUBJECT ---- */

static void group_by_subject(struct threads *t, uint32_t n)
{
	uint32_t message = nth_by_date(t, n);
	uint32_t *first = &t->by_subject[t->members[message].subject];

	t->members[message].parent = *first;
	if (*first == 0)
		*first = message;
}

/* ---- both ---- */

static void append_child(struct threads *t, uint32_t parent, uint32_t child)
{
	struct member *member = &t->members[parent];

	if (member->first)
		t->members[member->last].next = child;
	else
		member->first = child;
	member->last = child;
	t->members[child].parent = parent;
}

/* Step 6. */
static void order_siblings(struct threads *t, uint32_t n)
{
	uint32_t message = nth_by_date(t, n);
	uint32_t parent = t->members[message].parent;

	if (is_dummy(t, parent) && t->members[parent].parent)
		parent = t->members[parent].parent;
	if (is_dummy(t, parent) && !t->members[parent].first)
		append_child(t, 0, parent);
	append_child(t, parent, message);
	t->writing = t->members[0].first;
}

/* REFS: step 6 without the children of the root. */
static void order_replies(struct threads *t, uint32_t n)
{
	uint32_t message = nth_by_date(t, n);

	if (t->members[message].parent)
		append_child(t, t->members[message].parent, message);
}

/* REFS: a thread has the place of its latest message, which comes here first.
 */
static void order_threads(struct threads *t, uint32_t n)
{
	uint32_t at = nth_by_date(t, t->in.count - 1 - n);

	for (; at && !t->members[at].is_placed; t->extra++) {
		struct member *member = &t->members[at];

		member->is_placed = true;
		if (member->parent == 0) {
			member->next = t->writing;
			t->writing = at;
		}
		at = member->parent;
	}
}

/* An only child continues the list of its parent. */
static bool has_parentheses(const struct threads *t, uint32_t member)
{
	uint32_t parent = t->members[member].parent;

	return parent == 0 ||
	       t->members[parent].first != t->members[parent].last;
}

static void write_message(struct threads *t, uint32_t n)
{
	uint32_t at = t->writing;
	uint32_t opens = has_parentheses(t, at);
	uint32_t closes = 0;

	if (is_dummy(t, at)) {
		at = t->members[at].first;
		opens += has_parentheses(t, at);
	}
	t->result->uids[n] = t->members[at].uid;
	t->writing = t->members[at].first;
	for (; at && !t->writing; at = t->members[at].parent, t->extra++) {
		closes += has_parentheses(t, at);
		t->writing = t->members[at].next;
	}
	t->result->nesting[n].opens = opens & 3;
	t->result->nesting[n].closes = closes & 0x3fffffff;
}

/* Called once for each n below the number of messages. */
typedef void phase_step(struct threads *t, uint32_t n);

static phase_step *const references[] = {
	claim_id,  link_references, prune,         collect_top,
	merge_top, order_siblings,  write_message, NULL,
};

static phase_step *const refs[] = {
	claim_id,      link_references, prune,         collect_top,
	order_replies, order_threads,   write_message, NULL,
};

static phase_step *const ordered_subject[] = {
	copy_keys, group_by_subject, order_siblings, write_message, NULL,
};

bool threads_run(struct threads *t, size_t budget)
{
	static phase_step *const *const by_method[] = {
		[SORT_ORDEREDSUBJECT] = ordered_subject,
		[SORT_REFERENCES] = references,
		[SORT_REFS] = refs,
	};
	phase_step *const *phases = by_method[t->in.method];

	for (size_t spent = 0; phases[t->phase] && spent < budget; spent++) {
		if (t->at == t->in.count) {
			t->phase++;
			t->at = 0;
			continue;
		}
		t->extra = 0;
		if (t->in.count - t->at > MEMBERS_AHEAD)
			__builtin_prefetch(&t->members[t->at + MEMBERS_AHEAD]);
		phases[t->phase](t, t->at++);
		spent += t->extra;
	}
	return !phases[t->phase];
}

struct threads *threads_new(const struct threads_input *input,
			    struct sort_result *result)
{
	struct threads *t = mem_zalloc(1, sizeof(*t));
	const struct sort_keys *keys = input->keys;
	size_t count = input->count;
	size_t ids = keys->ids.count + count + 1;

	t->in = *input;
	t->result = result;
	t->member_count = input->count + 1;
	/* Step 3 makes at most one dummy for each message, step 5 for two. */
	t->members = mem_large_zalloc(2 * count + count / 2 + 1,
				      sizeof(*t->members));
	t->by_subject = mem_large_zalloc(
		(size_t)keys->texts[SORT_SUBJECT].numbers.count + 1,
		sizeof(*t->by_subject));
	if (input->method >= SORT_REFERENCES) {
		t->ids = mem_large_zalloc(ids, sizeof(*t->ids));
		t->member_of = mem_large_zalloc(ids, sizeof(*t->member_of));
		t->tops = mem_large_zalloc(count + 1, sizeof(*t->tops));
	}
	return t;
}

void threads_free(struct threads **threadsp)
{
	struct threads *t = *threadsp;

	if (!t)
		return;
	*threadsp = NULL;
	mem_large_free(t->ids);
	mem_large_free(t->member_of);
	mem_large_free(t->members);
	mem_large_free(t->tops);
	mem_large_free(t->by_subject);
	mem_free(t);
}
