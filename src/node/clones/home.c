/*
 * The file <data>/home (home.h): packed fields, and their XXH3 at the end.
 */
#include "node/clones/home.h"

#include <stdio.h>
#include <string.h>

#include "base/pack.h"
#include "io/disk.h"
#include "node/core/small_file.h"

#define HOME_FILE "home"
#define HOME_VERSION 1
#define HOME_FILE_MAX 16384 /* bytes: a path and PEERS_MAX members */

/* An id is the wall clock in ms, shifted by this. It fits an int64_t. */
#define ID_RANDOM_BITS 20

/* ---- the file ---- */

static void encode(const struct home *home, struct buf *out)
{
	pack_u8(out, HOME_VERSION);
	pack_u64(out, home->id);
	pack_u64(out, home->era);
	pack_u64(out, home->spot.machine);
	pack_u64(out, home->spot.boot);
	pack_u64(out, home->spot.network);
	pack_u64(out, home->spot.device);
	pack_u64(out, home->spot.inode);
	pack_bytes(out, slice_str(home->path));
	pack_bytes(out, slice_str(home->address));
	pack_var(out, home->member_count);
	for (size_t i = 0; i < home->member_count; i++) {
		pack_u32(out, home->members[i].node);
		pack_u64(out, home->members[i].home);
	}
	pack_u64(out, xxh3(buf_slice(out)));
}

static void take_text(struct unpack *in, char *to, size_t size)
{
	struct slice text = unpack_bytes(in, size - 1);

	(void)snprintf(to, size, "%.*s", SLICE_FMT(text));
}

static bool decode(struct slice bytes, struct home *home)
{
	struct unpack in = unpack_of(bytes);
	uint64_t sum;

	if (unpack_u8(&in) != HOME_VERSION)
		return false;
	home->id = unpack_u64(&in);
	home->era = unpack_u64(&in);
	home->spot.machine = unpack_u64(&in);
	home->spot.boot = unpack_u64(&in);
	home->spot.network = unpack_u64(&in);
	home->spot.device = unpack_u64(&in);
	home->spot.inode = unpack_u64(&in);
	take_text(&in, home->path, sizeof(home->path));
	take_text(&in, home->address, sizeof(home->address));
	home->member_count = unpack_var(&in, PEERS_MAX);
	for (size_t i = 0; i < home->member_count; i++) {
		home->members[i].node = unpack_u32(&in);
		home->members[i].home = unpack_u64(&in);
	}
	sum = xxh3(slice_first(bytes, bytes.len - in.rest.len));
	return unpack_u64(&in) == sum && unpack_end(&in);
}

bool home_read(const char *data, struct home *home_r)
{
	struct buf bytes = { 0 };
	bool good = !small_file_read(io_disk(), data, HOME_FILE, HOME_FILE_MAX,
				     &bytes) &&
		    decode(buf_slice(&bytes), home_r);

	if (!good)
		*home_r = (struct home){ .id = PEER_HOME_FIRST };
	buf_fini(&bytes);
	return good;
}

enum err home_write(const char *data, const struct home *home)
{
	struct buf bytes = { 0 };
	enum err err;

	encode(home, &bytes);
	err = small_file_replace(io_disk(), data, HOME_FILE, buf_slice(&bytes));
	buf_fini(&bytes);
	return err;
}

bool home_eq(const struct home *a, const struct home *b)
{
	struct buf left = { 0 };
	struct buf right = { 0 };
	bool equal;

	encode(a, &left);
	encode(b, &right);
	equal = slice_eq(buf_slice(&left), buf_slice(&right));
	buf_fini(&left);
	buf_fini(&right);
	return equal;
}

/* ---- this node ---- */

void home_settle(struct home *home, const struct settings *settings)
{
	(void)io_machine_locate(settings->data, &home->spot);
	(void)snprintf(home->path, sizeof(home->path), "%s", settings->data);
	(void)snprintf(home->address, sizeof(home->address), "%s",
		       settings->cluster.count ? settings->cluster_address
					       : "");
}

struct peer_whereabouts home_whereabouts(const struct home *home)
{
	const uint64_t directory[] = { home->spot.boot, home->spot.device,
				       home->spot.inode };

	return (struct peer_whereabouts){
		.location = xxh3(slice_of(directory, sizeof(directory))) | 1,
		.home = home->id,
	};
}

uint64_t home_next_id(uint64_t id, uint64_t wall_ms, struct random *random)
{
	uint64_t after_ms = home_id_ms(id) + 1;

	return (wall_ms > after_ms ? wall_ms : after_ms) << ID_RANDOM_BITS |
	       random_u64(random) >> (64 - ID_RANDOM_BITS);
}

uint64_t home_id_ms(uint64_t id)
{
	return id >> ID_RANDOM_BITS;
}

bool home_is_same_directory(const struct io_spot *a, const struct io_spot *b)
{
	return a->boot == b->boot && a->device == b->device &&
	       a->inode == b->inode;
}

enum home_change home_compare(const struct home *was, const struct home *now,
			      const struct io_spot *left)
{
	if (home_is_same_directory(&was->spot, &now->spot))
		return HOME_SAME;
	if (was->spot.boot != now->spot.boot) {
		bool rebooted = was->spot.machine == now->spot.machine &&
				was->spot.inode == now->spot.inode &&
				strcmp(was->address, now->address) == 0;

		return rebooted ? HOME_SAME : HOME_OTHER;
	}
	/* In another container, the old path says nothing about the original.
	 */
	if (was->spot.network != now->spot.network ||
	    (left && home_is_same_directory(&was->spot, left)))
		return HOME_OTHER;
	return HOME_REPLACED;
}

/* ---- other members ---- */

uint64_t home_of_member(const struct home *home, uint32_t node)
{
	for (size_t i = 0; i < home->member_count; i++)
		if (home->members[i].node == node)
			return home->members[i].home;
	return PEER_HOME_FIRST;
}

/* A full list loses its oldest entry. That member is then admitted again. */
void home_set_member(struct home *home, uint32_t node, uint64_t id)
{
	size_t kept = 0;

	for (size_t i = home->member_count == PEERS_MAX; i < home->member_count;
	     i++)
		if (home->members[i].node != node)
			home->members[kept++] = home->members[i];
	home->members[kept++] = (struct home_member){ node, id };
	home->member_count = kept;
}
