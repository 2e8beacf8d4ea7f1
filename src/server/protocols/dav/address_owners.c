/*
 * The table of address_owners.h, and its questions.
 */
#include "server/protocols/dav/address_owners.h"

#include "base/compare.h"
#include "cluster/directory/accounts/people.h"
#include "server/accounts/login/login_recipient.h"

struct owner_entry {
	struct tree_node node; /* first, for casts */
	struct slice address;
	struct address_owner owner;
	struct address_owners *table;
	struct owner_entry *next_open;
};

static struct owner_entry *find(struct address_owners *owners,
				struct slice address)
{
	if (tree_empty(&owners->entries))
		tree_init(&owners->entries, compare_slices,
			  TREE_KEY(struct owner_entry, node, address));
	return (struct owner_entry *)tree_find(&owners->entries, &address);
}

static struct owner_entry *add(struct address_owners *owners,
			       struct slice address)
{
	struct owner_entry *entry =
		ARENA_NEW(&owners->arena, struct owner_entry);

	entry->address = arena_slice(&owners->arena, address);
	entry->table = owners;
	(void)tree_insert(&owners->entries, &entry->node);
	return entry;
}

static void reopen(struct owner_entry *entry)
{
	entry->next_open = entry->table->open;
	entry->table->open = entry;
}

void address_owners_put(struct address_owners *owners, struct slice address,
			struct address_owner owner)
{
	if (find(owners, address))
		return;
	owner.name = arena_slice(&owners->arena, owner.name);
	add(owners, address)->owner = owner;
}

struct address_owner address_owners_get(struct address_owners *owners,
					struct slice address)
{
	struct owner_entry *entry = find(owners, address);

	if (!entry) {
		entry = add(owners, address);
		reopen(entry);
	}
	return entry->owner;
}

/* ---- questions ---- */

static void ask_more(struct address_owners *owners);

static void answered(void *arg, enum err err, enum bounce bounce unused_arg,
		     struct slice users)
{
	struct owner_entry *entry = arg;
	struct address_owners *owners = entry->table;
	struct slice rest = users;
	struct slice name;

	if (err) {
		owners->err = err;
		reopen(entry);
	} else if (people_list_next(&rest, &name) && rest.len == 0) {
		entry->owner.name = arena_slice(&owners->arena, name);
	} else {
		entry->owner.team = arena_slice(&owners->arena, users);
	}
	owners->asking--;
	ask_more(owners);
}

static void ask_more(struct address_owners *owners)
{
	while (owners->open && !owners->err &&
	       owners->asking < ADDRESS_QUESTIONS_MAX) {
		struct owner_entry *entry = owners->open;

		owners->open = entry->next_open;
		owners->asking++;
		login_recipient_owners(owners->flow->node, owners->flow->loop,
				       entry->address, answered, entry);
	}
	if (owners->asking == 0)
		flow_resume(owners->flow, owners->err);
}

struct flow_next address_owners_ask(struct address_owners *owners,
				    struct flow *flow, unsigned next)
{
	owners->flow = flow;
	owners->err = ERR_NONE;
	ask_more(owners);
	return flow_wait(next);
}

void address_owners_fini(struct address_owners *owners)
{
	arena_fini(&owners->arena);
	*owners = (struct address_owners){ .open = NULL };
}
