/*
 * Mailboxes of foreign servers: who may say what of them.
 *
 * "be1" speaks for be1.example.org, "be2" for be2.example.org and
 * be3.example.org, "any" for all, "chief" for all with authority, "fe" reads.
 */
#include <stdio.h>

#include <criterion/criterion.h>

#include "base/feature/feature.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "../dir.h"

#define BE1 "be1.example.org!default"
#define BE2 "be2.example.org!default"

static enum err grant(struct dir *d, const char *user, const char *servers,
		      bool authoritative)
{
	struct directory_grant_put put = {
		.grant = { slice_str(user), slice_str(servers), authoritative },
	};
	enum err err = directory_grant_put_encode(&put, &d->m.body);

	return err != ERR_NONE ? err
			       : machine_apply(&d->m, DIRECTORY_GRANT_PUT,
					       DIRECTORY_COMMAND_VERSION);
}

static enum err deny(struct dir *d, const char *user)
{
	struct directory_grant_drop drop = { slice_str(user) };

	cr_assert_eq(directory_grant_drop_encode(&drop, &d->m.body), ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_GRANT_DROP,
			     DIRECTORY_COMMAND_VERSION);
}

static void given(struct dir *d)
{
	static const struct {
		const char *user;
		const char *servers;
		bool authoritative;
	} grants[] = {
		{ "be1", "be1.example.org", false },
		{ "be2", "be2.example.org,be3.example.org", false },
		{ "any", "*", false },
		{ "chief", "*", true },
		{ "fe", "", false },
	};

	dir_open(d);
	for (size_t i = 0; i < ARRAY_LEN(grants); i++) {
		cr_assert_eq(dir_user(d, grants[i].user, 0), ERR_NONE);
		cr_assert_eq(grant(d, grants[i].user, grants[i].servers,
				   grants[i].authoritative),
			     ERR_NONE);
	}
}

static enum err put(struct dir *d, const char *user, const char *name,
		    const char *location, enum directory_foreign_change change)
{
	struct directory_foreign_put put = {
		.user = slice_str(user),
		.name = slice_str(name),
		.location = slice_str(location),
		.change = change,
		.acl = change == DIRECTORY_FOREIGN_ACTIVATE
			       ? SLICE_LIT("john\tlrs\t")
			       : SLICE_NONE,
	};
	enum err err = directory_foreign_put_encode(&put, &d->m.body);

	return err != ERR_NONE ? err
			       : machine_apply(&d->m, DIRECTORY_FOREIGN_PUT,
					       DIRECTORY_COMMAND_VERSION);
}

static enum err reserve(struct dir *d, const char *user, const char *name,
			const char *location)
{
	return put(d, user, name, location, DIRECTORY_FOREIGN_RESERVE);
}

static enum err activate(struct dir *d, const char *user, const char *name,
			 const char *location)
{
	return put(d, user, name, location, DIRECTORY_FOREIGN_ACTIVATE);
}

static enum err deactivate(struct dir *d, const char *user, const char *name,
			   const char *location)
{
	return put(d, user, name, location, DIRECTORY_FOREIGN_DEACTIVATE);
}

static enum err drop(struct dir *d, const char *user, const char *name)
{
	struct directory_foreign_drop drop = { slice_str(user),
					       slice_str(name) };

	cr_assert_eq(directory_foreign_drop_encode(&drop, &d->m.body),
		     ERR_NONE);
	return machine_apply(&d->m, DIRECTORY_FOREIGN_DROP,
			     DIRECTORY_COMMAND_VERSION);
}

static void expect(struct dir *d, const char *name, enum directory_state state,
		   const char *location)
{
	struct directory_mailbox mailbox = dir_mailbox(d, name);

	cr_assert_neq(mailbox.id, 0);
	cr_assert_eq(mailbox.group, 0);
	cr_assert_eq(mailbox.state, state);
	cr_assert(slice_eq(mailbox.location, slice_str(location)));
	cr_assert(slice_eq(mailbox.acl, state == DIRECTORY_ACTIVE
						? SLICE_LIT("john\tlrs\t")
						: SLICE_NONE));
}

static uint64_t changes(struct dir *d)
{
	struct directory_counters counters;

	directory_counters_get(machine_ask(&d->m), &counters);
	return counters.changes;
}

Test(foreign, a_name_is_reserved_used_given_up_and_freed)
{
	struct dir d;
	uint64_t id;

	given(&d);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE1), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_RESERVED, BE1);
	id = dir_id(&d, "user.john");
	cr_assert_eq(activate(&d, "be1", "user.john", BE1), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_ACTIVE, BE1);
	cr_assert_eq(dir_id(&d, "user.john"), id);
	dir_verify(&d);
	cr_assert_eq(deactivate(&d, "be1", "user.john", BE1), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_RESERVED, BE1);
	dir_verify(&d);
	cr_assert_eq(drop(&d, "be1", "user.john"), ERR_NONE);
	cr_assert_eq(dir_id(&d, "user.john"), 0);
	cr_assert_eq(drop(&d, "be1", "user.john"), ERR_NOTFOUND);
	cr_assert_eq(deactivate(&d, "be1", "user.john", BE1), ERR_NOTFOUND);
	dir_close(&d);
}

/* A backend that has lost the answer says it again, also DEACTIVATE. */
Test(foreign, what_is_said_again_is_done_and_changes_nothing)
{
	struct dir d;
	uint64_t before;

	given(&d);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE1), ERR_NONE);
	before = changes(&d);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(deactivate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(changes(&d), before);
	cr_assert_eq(activate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(activate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE1), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_ACTIVE, BE1);
	cr_assert_eq(changes(&d), before + 1);
	dir_close(&d);
}

Test(foreign, the_location_has_to_be_of_a_server_that_is_granted)
{
	struct dir d;

	given(&d);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE2), ERR_DENIED);
	cr_assert_eq(activate(&d, "be1", "user.john", BE2), ERR_DENIED);
	cr_assert_eq(reserve(&d, "fe", "user.john", BE1), ERR_DENIED);
	cr_assert_eq(reserve(&d, "nobody", "user.john", BE1), ERR_DENIED);
	cr_assert_eq(reserve(&d, "be1", "user.john", "be1.example!x"),
		     ERR_DENIED);
	cr_assert_eq(reserve(&d, "be1", "user.john", ""), ERR_DENIED);
	cr_assert_eq(reserve(&d, "be2", "user.john", "be3.example.org"),
		     ERR_NONE);
	cr_assert_eq(reserve(&d, "any", "user.jane", ""), ERR_NONE);
	cr_assert_eq(drop(&d, "be1", "user.john"), ERR_DENIED);
	cr_assert_eq(deny(&d, "be2"), ERR_NONE);
	cr_assert_eq(deny(&d, "be2"), ERR_NOTFOUND);
	cr_assert_eq(drop(&d, "be2", "user.john"), ERR_DENIED);
	cr_assert_eq(drop(&d, "any", "user.john"), ERR_NONE);
	dir_close(&d);
}

Test(foreign, another_server_gets_what_is_reserved_and_not_what_is_used)
{
	struct dir d;

	given(&d);
	cr_assert_eq(activate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(reserve(&d, "be2", "user.john", BE2), ERR_EXISTS);
	cr_assert_eq(activate(&d, "be2", "user.john", BE2), ERR_EXISTS);
	cr_assert_eq(deactivate(&d, "be2", "user.john", BE2), ERR_EXISTS);
	cr_assert_eq(activate(&d, "any", "user.john", BE2), ERR_EXISTS);
	cr_assert_eq(reserve(&d, "chief", "user.john", BE2), ERR_EXISTS);
	expect(&d, "user.john", DIRECTORY_ACTIVE, BE1);

	/* so XFER moves a mailbox */
	cr_assert_eq(deactivate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(reserve(&d, "be2", "user.john", BE2), ERR_EXISTS);
	cr_assert_eq(activate(&d, "be2", "user.john", BE2), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_ACTIVE, BE2);

	cr_assert_eq(activate(&d, "chief", "user.john", BE1), ERR_NONE);
	expect(&d, "user.john", DIRECTORY_ACTIVE, BE1);
	dir_close(&d);
}

Test(foreign, our_mailboxes_are_not_theirs)
{
	struct dir d;

	given(&d);
	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	cr_assert_eq(dir_create(&d, "news"), ERR_NONE);
	cr_assert_eq(reserve(&d, "chief", "user.john", BE1), ERR_EXISTS);
	cr_assert_eq(activate(&d, "chief", "user.john", BE1), ERR_EXISTS);
	cr_assert_eq(deactivate(&d, "chief", "news", BE1), ERR_EXISTS);
	cr_assert_eq(drop(&d, "chief", "user.john"), ERR_DENIED);

	/* but the names of those that have gone are free */
	cr_assert_eq(dir_delete(&d, "user.john", 0), ERR_NONE);
	cr_assert_eq(activate(&d, "be1", "user.john", BE1), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.john"), ERR_EXISTS);
	dir_close(&d);
}

/* Cyrus's servers log in as users of ours, and may have mailboxes of them. */
Test(foreign, who_only_logs_in_has_no_name)
{
	struct dir d;

	given(&d);
	cr_assert_eq(activate(&d, "be1", "user.murder", BE1), ERR_NONE);
	cr_assert_eq(dir_user(&d, "murder", 0), ERR_EXISTS);
	cr_assert_eq(dir_login(&d, "murder"), ERR_NONE);
	cr_assert_eq(dir_login(&d, "murder"), ERR_EXISTS);
	cr_assert_eq(dir_login(&d, "admin"), ERR_NONE);
	cr_assert_eq(dir_id(&d, "user.admin"), 0);
	cr_assert_eq(dir_user_of(&d, "admin").mailboxes, 0);
	dir_verify(&d);

	cr_assert_eq(activate(&d, "be1", "user.admin", BE1), ERR_NONE);
	cr_assert_eq(dir_remove(&d, "murder"), ERR_NONE);
	expect(&d, "user.murder", DIRECTORY_ACTIVE, BE1);
	cr_assert_eq(drop(&d, "be1", "user.admin"), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.admin"), ERR_NONE);
	dir_close(&d);
}

/* Users move one by one, and some of their folders later. */
Test(foreign, the_tree_of_a_user_may_be_in_two_places)
{
	struct dir d;

	given(&d);
	cr_assert_eq(activate(&d, "be1", "user.jane", BE1), ERR_NONE);
	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	cr_assert_eq(activate(&d, "be1", "user.john.a", BE1), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.john.b"), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.john.a.c"), ERR_CANNOT);
	cr_assert_eq(dir_rename(&d, "user.john.b", "user.john.c", 0), ERR_NONE);
	cr_assert_eq(dir_rename(&d, "user.john.a", "user.john.d", 0),
		     ERR_CANNOT);
	cr_assert_eq(dir_remove(&d, "john"), ERR_CANNOT);
	cr_assert_eq(dir_user(&d, "jane", 0), ERR_EXISTS);
	dir_verify(&d);

	/* his record says where his mailboxes are, the others nothing */
	cr_assert_eq(dir_delete(&d, "user.john", 0), ERR_NONE);
	cr_assert_eq(dir_create(&d, "user.john"), ERR_NONE);
	cr_assert_eq(drop(&d, "be1", "user.john.a"), ERR_NONE);
	cr_assert_eq(dir_remove(&d, "john"), ERR_NONE);
	dir_close(&d);
}

Test(foreign, a_shared_tree_is_in_one_place)
{
	struct dir d;

	given(&d);
	cr_assert_eq(dir_create(&d, "news.m"), ERR_NONE);
	cr_assert_eq(dir_delete(&d, "news", 0), ERR_NONE);
	cr_assert_eq(activate(&d, "be1", "news.a", BE1), ERR_CANNOT);
	cr_assert_eq(activate(&d, "be1", "news", BE1), ERR_CANNOT);
	cr_assert_eq(activate(&d, "be1", "lists.m", BE1), ERR_NONE);
	cr_assert_eq(activate(&d, "be2", "lists.a", BE2), ERR_NONE);
	cr_assert_eq(dir_create(&d, "lists.z"), ERR_CANNOT);
	cr_assert_eq(dir_create(&d, "lists"), ERR_CANNOT);
	cr_assert_eq(dir_rename(&d, "news.m", "lists.z", 0), ERR_CANNOT);
	cr_assert_eq(dir_delete(&d, "news.m", 0), ERR_NONE);
	cr_assert_eq(activate(&d, "be1", "news.a", BE1), ERR_NONE);
	dir_close(&d);
}

Test(foreign, a_grant_goes_with_its_user)
{
	struct directory_grant found;
	struct dir d;

	given(&d);
	cr_assert_eq(grant(&d, "nobody", "*", false), ERR_NOTFOUND);
	cr_assert_eq(grant(&d, "fe", "a,,b", false), ERR_INVALID);
	cr_assert_eq(grant(&d, "fe", "a!b", false), ERR_INVALID);
	cr_assert_eq(dir_remove(&d, "be1"), ERR_NONE);
	cr_assert_not(directory_grant_find(machine_ask(&d.m), SLICE_LIT("be1"),
					   &found));
	cr_assert_eq(dir_user(&d, "be1", 0), ERR_NONE);
	cr_assert_eq(reserve(&d, "be1", "user.john", BE1), ERR_DENIED);
	dir_close(&d);
}

/* ---- whole lists ---- */

/* "name location acl", "name location" if reserved, "name" if gone. */
static void add_row(struct directory_foreign_load *load, struct buf *rows,
		    const char *text)
{
	struct slice rest = slice_str(text);
	struct directory_foreign_row row = { .name = slice_cut(&rest, ' ') };

	row.gone = rest.len == 0;
	row.location = slice_cut(&rest, ' ');
	row.reserved = rest.len == 0;
	row.acl = rest;
	cr_assert_eq(directory_foreign_row_add(&row, rows), ERR_NONE);
	load->count++;
	load->rows = buf_slice(rows);
}

static struct directory_foreign_load_result
load(struct dir *d, const char *const *texts, size_t count)
{
	struct directory_foreign_load_result result;
	struct directory_foreign_load load = { 0 };
	struct buf rows = { 0 };

	for (size_t i = 0; i < count; i++)
		add_row(&load, &rows, texts[i]);
	cr_assert_eq(directory_foreign_load_encode(&load, &d->m.body),
		     ERR_NONE);
	buf_fini(&rows);
	cr_assert_eq(machine_apply(&d->m, DIRECTORY_FOREIGN_LOAD,
				   DIRECTORY_COMMAND_VERSION),
		     ERR_NONE);
	cr_assert_eq(
		directory_foreign_load_result(machine_payload(&d->m), &result),
		ERR_NONE);
	return result;
}

Test(foreign, a_list_is_believed_but_for_ours)
{
	static const char *const texts[] = {
		"user.jane be1.example.org!default john\tlrs\t",
		"user.john be1.example.org!default john\tlrs\t",
		"user.new be2.example.org!",
		"user.be1",
		"user.lost",
		"news be1.example.org!default x\tl\t",
		"user.nobody",
	};
	struct directory_foreign_load_result result;
	struct dir d;

	given(&d);
	cr_assert_eq(dir_user(&d, "john", 0), ERR_NONE);
	cr_assert_eq(dir_create(&d, "news.m"), ERR_NONE);
	cr_assert_eq(activate(&d, "be2", "user.jane", BE2), ERR_NONE);
	cr_assert_eq(activate(&d, "be2", "user.lost", BE2), ERR_NONE);
	for (unsigned i = 0; i < 2; i++) {
		result = load(&d, texts, ARRAY_LEN(texts));
		cr_assert_eq(result.changed, i == 0 ? 3 : 0);
		for (uint32_t n = 0; n < ARRAY_LEN(texts); n++)
			cr_assert_eq(directory_load_has_refused(&result, n),
				     n == 1 || n == 3 || n == 5);
		expect(&d, "user.jane", DIRECTORY_ACTIVE, BE1);
		expect(&d, "user.new", DIRECTORY_RESERVED, "be2.example.org!");
	}
	dir_verify(&d);
	dir_close(&d);
}

/* The n-th thousand of names in order. */
static void load_thousand(struct dir *d, unsigned n)
{
	char texts[1000][80];
	const char *list[ARRAY_LEN(texts)];

	for (unsigned i = 0; i < ARRAY_LEN(texts); i++) {
		snprintf(texts[i], sizeof(texts[i]),
			 "user.%02u%03u %s u\tlrs\t", n, i, BE1);
		list[i] = texts[i];
	}
	cr_assert_eq(load(d, list, ARRAY_LEN(list)).changed, ARRAY_LEN(texts));
}

static uint64_t octets_used(struct dir *d)
{
	uint64_t used;
	uint64_t size;

	machine_ask(&d->m); /* commits */
	store_env_fill(d->m.env, &used, &size);
	return used;
}

/* In half empty pages a name takes 179 octets. */
Test(foreign, a_list_in_order_leaves_no_half_empty_pages)
{
	struct dir d;
	uint64_t before;

	given(&d);
	cr_assert_eq(activate(&d, "be1", "user.z", BE1), ERR_NONE);
	before = octets_used(&d);
	for (unsigned n = 0; n < 10; n++)
		load_thousand(&d, n);
	cr_expect_lt((octets_used(&d) - before) / 10000, 150);
	dir_verify(&d);
	dir_close(&d);
}

Test(foreign, a_list_has_its_limit)
{
	struct directory_foreign_load load = { 0 };
	struct buf rows = { 0 };
	struct dir d;

	given(&d);
	while (load.count < DIRECTORY_LOAD_MAX)
		add_row(&load, &rows, "a b c\tl\t");
	cr_assert_eq(directory_foreign_load_encode(&load, &d.m.body), ERR_NONE);
	load.count--;
	cr_assert_eq(directory_foreign_load_encode(&load, &d.m.body),
		     ERR_SYNTAX);
	load.count++;
	add_row(&load, &rows, "a");
	cr_assert_eq(directory_foreign_load_encode(&load, &d.m.body),
		     ERR_LIMIT);
	buf_fini(&rows);
	dir_close(&d);
}

/* ---- the feature level ---- */

/* A reserve as the leader looks at it. */
static enum err check(struct dir *d)
{
	struct directory_foreign_put put = {
		.user = SLICE_LIT("be1"),
		.name = SLICE_LIT("user.john"),
		.change = DIRECTORY_FOREIGN_RESERVE,
	};
	enum err err;

	cr_assert_eq(directory_foreign_put_encode(&put, &d->m.body), ERR_NONE);
	err = machine_check(&d->m, DIRECTORY_FOREIGN_PUT,
			    DIRECTORY_COMMAND_VERSION);
	buf_clear(&d->m.body);
	return err;
}

static void raise_to(struct dir *d, uint32_t level)
{
	struct directory_member member = dir_member(d, 1);
	struct directory_member_set set = {
		.fields = DIRECTORY_MEMBER_FEATURE_LEVEL,
		.member = member,
	};
	struct directory_feature_raise raise = { level };

	set.member.feature_level = level;
	cr_assert_eq(directory_member_set_encode(&set, &d->m.body), ERR_NONE);
	cr_assert_eq(machine_apply(&d->m, DIRECTORY_MEMBER_SET,
				   DIRECTORY_COMMAND_VERSION),
		     ERR_NONE);
	cr_assert_eq(directory_feature_raise_encode(&raise, &d->m.body),
		     ERR_NONE);
	cr_assert_eq(machine_apply(&d->m, DIRECTORY_FEATURE_RAISE,
				   DIRECTORY_COMMAND_VERSION),
		     ERR_NONE);
}

Test(foreign, a_leader_knows_the_level_of_its_cluster)
{
	struct dir d;

	dir_open(&d);
	raise_to(&d, 2);
	cr_assert_eq(atomic_load(&d.fsm.level), 2);

	/* as after a start */
	atomic_store(&d.fsm.level, 0);
	d.fsm.fsm.opened(&d.fsm.fsm, machine_ask(&d.m));
	cr_assert_eq(atomic_load(&d.fsm.level), 2);
	dir_close(&d);
}

/* What was written before the level rose is read as before. */
Test(foreign, changes_say_what_was_deleted)
{
	struct directory_change_name change;
	struct directory_walk walk;
	struct buf said = { 0 };
	struct dir d;
	uint64_t start;

	given(&d);
	start = d.m.index;
	for (unsigned i = 0; i < 2; i++) {
		cr_assert_eq(activate(&d, "be1", "user.x", BE1), ERR_NONE);
		cr_assert_eq(drop(&d, "be1", "user.x"), ERR_NONE);
		if (i == 0)
			raise_to(&d, feature_level(FEATURE_GONE_NAMES));
	}
	directory_change_walk(&walk, machine_ask(&d.m), start);
	while (directory_change_next(&walk, &change))
		buf_add_octet(&said, change.gone ? '-' : '+');
	directory_walk_end(&walk);
	cr_expect_str_eq(buf_cstr(&said), "--+-");
	buf_fini(&said);
	dir_verify(&d);
	dir_close(&d);
}

Test(foreign, a_new_cluster_can_what_its_first_node_can)
{
	struct directory_member member = dir_new_member("n1", 1);
	struct directory_counters counters;
	struct dir d = { 0 };

	member.feature_level = DIRECTORY_FEATURE_LEVEL;
	directory_fsm_init(&d.fsm, NULL, NULL);
	machine_open(&d.m, &d.fsm.fsm, MACHINE_MAP);
	cr_assert_eq(dir_member_add(&d, &member), ERR_NONE);
	directory_counters_get(machine_ask(&d.m), &counters);
	cr_assert_eq(counters.feature_level, DIRECTORY_FEATURE_LEVEL);
	cr_assert_eq(check(&d), ERR_NONE);
	dir_close(&d);
}
