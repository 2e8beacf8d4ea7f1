/*
 * What a node knows of the others without its directory.
 */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "cluster/plan/welcome.h"
#include "io/disk.h"
#include "../../server/rig.h"
#include "node/control/roster_writer.h"
#include "node/core/roster.h"
#include "node/core/small_file.h"

/* ---- the file ---- */

struct file {
	struct arena arena;
	struct buf octets;
	struct welcome says;
};

/* One that says nothing, or nonsense, has no members. */
static struct file file_read(const struct rig *rig)
{
	struct file file = { 0 };

	if (small_file_read(io_disk(), rig->settings.data, "welcome", 65536,
			    &file.octets) ||
	    welcome_decode(buf_slice(&file.octets), &file.arena, &file.says))
		file.says = (struct welcome){ 0 };
	return file;
}

static void file_fini(struct file *file)
{
	arena_fini(&file->arena);
	buf_fini(&file->octets);
}

static size_t members_in_file(const struct rig *rig)
{
	struct file file = file_read(rig);
	size_t count = file.says.member_count;

	file_fini(&file);
	return count;
}

/* Of the only member in the file. */
static bool has_address(struct rig *rig, const char *address)
{
	struct file file = file_read(rig);
	bool has =
		file.says.member_count == 1 &&
		slice_eq(file.says.members[0].addresses[0], slice_str(address));

	file_fini(&file);
	return has;
}

/* ---- a member that is a row and nothing else ---- */

#define PAPER 2u /* its node id */

static struct directory_member paper_row(const struct sha256 *key)
{
	return (struct directory_member){
		.node = PAPER,
		.name = SLICE_LIT("paper"),
		.addresses = { SLICE_LIT("127.0.0.1:1") },
		.address_count = 1,
		.roles = DIRECTORY_ROLE_FRONTEND,
		.state = DIRECTORY_MEMBER_ACTIVE,
		.feature_level = DIRECTORY_FEATURE_LEVEL,
		.key_hash = slice_of(key->octets, SHA256_SIZE),
	};
}

static void paper_add(struct rig *rig)
{
	const struct sha256 key = { .octets = { 1 } };
	struct directory_member_add add = { .member = paper_row(&key) };
	struct buf body = { 0 };

	cr_assert_eq(directory_member_add_encode(&add, &body), ERR_NONE);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_MEMBER_ADD, &body),
		     ERR_NONE);
}

static void paper_set(struct rig *rig, struct directory_member_set *set)
{
	struct store_txn *txn = rig_read(rig, 0);
	struct directory_member row;
	struct buf body = { 0 };

	cr_assert(directory_member_find(txn, PAPER, &row));
	set->member.epoch = row.epoch;
	store_end(&txn);
	cr_assert_eq(directory_member_set_encode(set, &body), ERR_NONE);
	cr_assert_eq(rig_propose(rig, 0, DIRECTORY_MEMBER_SET, &body),
		     ERR_NONE);
}

static bool is_empty(struct rig *rig)
{
	return members_in_file(rig) == 0;
}

static bool has_first_address(struct rig *rig)
{
	return has_address(rig, "127.0.0.1:1");
}

static bool has_second_address(struct rig *rig)
{
	return has_address(rig, "127.0.0.1:2");
}

static bool has_two_keys(struct rig *rig)
{
	struct file file = file_read(rig);
	bool has = file.says.member_count == 1 &&
		   file.says.members[0].key_count == 2 &&
		   file.says.members[0].keys[1].octets[0] == 2;

	file_fini(&file);
	return has;
}

Test(roster, the_file_follows_the_directory)
{
	const struct sha256 keys[] = { { { 1 } }, { { 2 } } };
	struct directory_member_set set = { .member = paper_row(&keys[0]) };
	struct rig *rig = rig_new();
	struct file file;

	paper_add(rig);
	rig_await(rig, has_first_address);
	file = file_read(rig);
	cr_assert(slice_eq(file.says.cluster,
			   slice_str(rig->node->identity.cluster)));
	cr_assert_eq(file.says.node, 1);
	cr_assert_eq(file.says.raft_id, node_raft_id(rig->node, 0));
	cr_assert_eq(file.says.members[0].node, PAPER);
	file_fini(&file);
	set.fields = DIRECTORY_MEMBER_ADDRESSES;
	set.member.addresses[0] = SLICE_LIT("127.0.0.1:2");
	paper_set(rig, &set);
	rig_await(rig, has_second_address);
	set.fields = DIRECTORY_MEMBER_KEYS;
	set.member.next_key_hash = slice_of(keys[1].octets, SHA256_SIZE);
	paper_set(rig, &set);
	rig_await(rig, has_two_keys);
	set.fields = DIRECTORY_MEMBER_STATE;
	set.member.state = DIRECTORY_MEMBER_REMOVED;
	paper_set(rig, &set);
	rig_await(rig, is_empty);
	rig_free(&rig);
}

/* ---- the directory's own files; the node is stopped ---- */

static void directory_take(const struct rig *rig, const char *name,
			   struct buf *octets)
{
	struct buf path = { 0 };

	buf_printf(&path, "%s/directory", rig->settings.data);
	cr_assert_eq(small_file_read(io_disk(), buf_cstr(&path), name,
				     rig->settings.map_size, octets),
		     ERR_NONE);
	buf_fini(&path);
}

static void directory_put(const struct rig *rig, const char *name,
			  const struct buf *octets)
{
	struct buf path = { 0 };

	buf_printf(&path, "%s/directory", rig->settings.data);
	cr_assert_eq(small_file_replace(io_disk(), buf_cstr(&path), name,
					buf_slice(octets)),
		     ERR_NONE);
	buf_fini(&path);
}

/* All pages but the first two, which say where the others are. */
static void directory_damage(const struct rig *rig)
{
	struct buf pages = { 0 };

	directory_take(rig, "data.mdb", &pages);
	memset(pages.data + 8192, 0, pages.len - 8192);
	directory_put(rig, "data.mdb", &pages);
	buf_fini(&pages);
}

/* ---- writes ---- */

struct busy_ask {
	struct task task;
	sem_t told;
	const struct node *node;
	bool busy;
};

static void busy_tell(struct task *task)
{
	struct busy_ask *ask = container_of(task, struct busy_ask, task);
	const struct job *job = job_find(ask->node, &roster_writer_job);

	ask->busy = job->phase == JOB_RUNNING || job->wake != JOB_CALM;
	MUST(sem_post(&ask->told) == 0);
}

/* Of a start: its first look comes before any task of a test. */
static bool has_looked(struct rig *rig)
{
	struct busy_ask ask = { .node = rig->node };

	MUST(sem_init(&ask.told, 0, 0) == 0);
	task_post(io_loop_executor(rig->main), &ask.task, busy_tell);
	while (sem_wait(&ask.told) != 0)
		;
	return !ask.busy;
}

static bool is_looking(struct rig *rig)
{
	return !has_looked(rig);
}

/* Each write makes another file. */
static ino_t file_number(const struct rig *rig)
{
	struct buf path = { 0 };
	struct stat st;

	buf_printf(&path, "%s/welcome", rig->settings.data);
	cr_assert_eq(stat(buf_cstr(&path), &st), 0);
	buf_fini(&path);
	return st.st_ino;
}

Test(roster, a_start_that_finds_nothing_new_writes_nothing)
{
	struct rig *rig = rig_new();
	ino_t number;

	paper_add(rig);
	rig_await(rig, has_first_address);
	number = file_number(rig);
	rig_restart(rig);
	rig_await(rig, has_looked);
	cr_assert_eq(file_number(rig), number);
	/* What has become of the file meanwhile is put right. */
	rig_stop(rig);
	cr_assert_eq(small_file_replace(io_disk(), rig->settings.data,
					"welcome", SLICE_LIT("nonsense")),
		     ERR_NONE);
	rig_start(rig);
	rig_await(rig, has_first_address);
	rig_free(&rig);
}

/* Power was lost soon after the member came: its row is in the log alone. */
Test(roster, a_directory_that_is_behind_changes_nothing)
{
	struct rig *rig = rig_new();
	struct buf pages = { 0 };
	struct buf checkpoint = { 0 };
	struct buf clean = { 0 };
	ino_t number;

	rig_stop(rig);
	directory_take(rig, "data.mdb", &pages);
	directory_take(rig, "checkpoint", &checkpoint);
	rig_start(rig);
	paper_add(rig);
	rig_await(rig, has_first_address);
	number = file_number(rig);
	rig_stop(rig);
	directory_put(rig, "data.mdb", &pages);
	directory_put(rig, "checkpoint", &checkpoint);
	buf_printf(&clean, "%s/clean", rig->settings.data);
	cr_assert_eq(unlink(buf_cstr(&clean)), 0);
	rig_start(rig);
	rig_await(rig, has_looked);
	cr_assert_eq(file_number(rig), number);
	buf_fini(&pages);
	buf_fini(&checkpoint);
	buf_fini(&clean);
	rig_free(&rig);
}

Test(roster, a_change_just_before_a_stop_is_written)
{
	struct rig *rig = rig_new();
	struct stall pool;

	rig_await(rig, has_looked);
	rig_stall_pool(rig, &pool);
	paper_add(rig);
	rig_await(rig, is_looking);
	rig_ask_to_stop(rig);
	stall_end(&pool);
	rig_stopped(rig);
	cr_assert(has_first_address(rig));
	rig_free(&rig);
}

Test(roster, a_file_that_cannot_be_written_is_with_the_next_change)
{
	struct directory_member_set set = { .fields = DIRECTORY_MEMBER_WEIGHT };
	struct rig *rig = rig_new();
	struct buf path = { 0 };
	struct stall pool;

	rig_await(rig, has_looked);
	buf_printf(&path, "%s/welcome.tmp", rig->settings.data);
	cr_assert_eq(mkdir(buf_cstr(&path), 0700), 0);
	rig_stall_pool(rig, &pool);
	paper_add(rig);
	rig_await(rig, is_looking);
	stall_end(&pool);
	rig_await(rig, has_looked);
	cr_assert(is_empty(rig));
	cr_assert_eq(rmdir(buf_cstr(&path)), 0);
	set.member.node = PAPER;
	paper_set(rig, &set);
	rig_await(rig, has_first_address);
	buf_fini(&path);
	rig_free(&rig);
}

/* ---- nodes that are there ---- */

#define NODES 3u

/* One that the kernel gives to no client while its node is stopped. */
static unsigned free_port(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET };
	unsigned port = 10000 + (unsigned)getpid() * 7 % 20000;
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	MUST(fd >= 0);
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	do
		address.sin_port = htons((uint16_t)++port);
	while (bind(fd, (const struct sockaddr *)(const void *)&address,
		    sizeof(address)) != 0);
	MUST(close(fd) == 0);
	return port;
}

/* A node that waits for its init or join, and that others can reach. */
static struct rig *node_new(void)
{
	struct rig *rig = rig_bare();
	struct settings *settings = &rig->settings;
	struct buf address = { 0 };

	rig_stop(rig);
	buf_printf(&address, "127.0.0.1:%u", free_port());
	mem_free(settings->cluster_address);
	settings->cluster_address = mem_dup(address.data, address.len);
	settings->cluster.addresses[settings->cluster.count++] =
		mem_dup(address.data, address.len);
	buf_fini(&address);
	rig_start(rig);
	return rig;
}

/* Says `request` and gives what the answer says behind `key`. */
static void ask(struct rig *rig, const char *request, const char *key,
		struct buf *value)
{
	struct talk talk = talk_admin(rig);
	struct buf line = { 0 };
	const char *at;

	talk_say(&talk, request);
	talk_line(&talk, &line);
	at = strstr(buf_cstr(&line), key);
	cr_assert_not_null(at, "%s", buf_cstr(&line));
	at += strlen(key);
	buf_add(value, at, strcspn(at, "\""));
	buf_fini(&line);
	talk_end(&talk);
}

static void join(struct rig *rig, struct rig *member, unsigned number)
{
	struct buf request = { 0 };
	struct buf token = { 0 };

	buf_printf(&request,
		   "{\"v\":1,\"cmd\":\"token.create\",\"args\":"
		   "{\"name\":\"n%u\"}}\n",
		   number);
	ask(member, buf_cstr(&request), "\"token\":\"", &token);
	buf_clear(&request);
	buf_printf(&request,
		   "{\"v\":1,\"cmd\":\"join\",\"args\":{\"token\":\"%s\"}}\n",
		   buf_cstr(&token));
	ask(rig, buf_cstr(&request), "\"ok\":true", &token);
	buf_fini(&request);
	buf_fini(&token);
}

static bool has_all(struct rig *rig)
{
	return members_in_file(rig) == NODES;
}

struct links_ask {
	struct peers_status status;
	sem_t told;
};

static void links_tell(struct peers_status *status)
{
	struct links_ask *links = status->owner;

	MUST(sem_post(&links->told) == 0);
}

static bool is_linked_with_all(struct rig *rig)
{
	struct links_ask *links = mem_zalloc(1, sizeof(*links));
	unsigned up = 0;

	MUST(sem_init(&links->told, 0, 0) == 0);
	links->status.home = io_loop_executor(rig->main);
	links->status.owner = links;
	peers_get_status(rig->node->peers, &links->status, links_tell);
	while (sem_wait(&links->told) != 0)
		;
	for (unsigned i = 0; i < links->status.count; i++)
		up += links->status.links[i].up;
	mem_free(links);
	return up == 2 * (NODES - 1);
}

/* The first of a cluster was told of nobody. */
Test(roster, a_node_without_a_directory_finds_all_who_have_joined)
{
	struct rig *rigs[NODES];
	struct buf was = { 0 };
	struct buf none = { 0 };

	for (unsigned i = 0; i < NODES; i++) {
		rigs[i] = node_new();
		if (i == 0)
			ask(rigs[0], "{\"v\":1,\"cmd\":\"init\"}\n",
			    "\"ok\":true", &none);
		else
			join(rigs[i], rigs[0], i + 1);
	}
	for (unsigned i = 0; i < NODES; i++)
		rig_await(rigs[i], has_all);
	rig_stop(rigs[0]);
	directory_take(rigs[0], "data.mdb", &was);
	directory_damage(rigs[0]);
	rig_start(rigs[0]);
	cr_assert_null(replica_env(node_directory(rigs[0]->node)));
	rig_await(rigs[0], is_linked_with_all);
	rig_stop(rigs[0]);
	directory_put(rigs[0], "data.mdb", &was);
	rig_start(rigs[0]);
	for (unsigned i = NODES; i-- > 0;)
		rig_free(&rigs[i]);
	buf_fini(&none);
	buf_fini(&was);
}
