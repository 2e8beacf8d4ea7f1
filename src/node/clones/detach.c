/*
 * The plan of a detached copy (detach.h).
 */
#include "node/clones/detach.h"

#include <stdio.h>
#include <string.h>

#include "base/text/base64.h"
#include "cluster/plan/welcome.h"
#include "io/disk.h"
#include "node/core/small_file.h"

#define DETACH_FILE "detach"
#define DETACH_FILE_MAX (sizeof(struct detach_plan))
#define ID_BYTES 16

static bool is_address(struct slice address)
{
	struct io_place place;

	for (size_t i = 0; i < address.len; i++)
		if (address.data[i] <= ' ' || address.data[i] > '~')
			return false;
	return address.len <= WELCOME_ADDRESS_MAX &&
	       !io_place_parse(address, &place) && !place.local &&
	       place.host[0] != '\0' && place.port != 0;
}

const char *detach_plan_add(struct detach_plan *plan, struct slice word)
{
	const uint8_t *sign = memchr(word.data, '=', word.len);
	struct slice name =
		slice_first(word, sign ? (size_t)(sign - word.data) : 0);
	struct detach_member member = { 0 };
	unsigned at = plan->count;

	if (!identity_name_ok(name) ||
	    !is_address(slice_from(word, name.len + 1)))
		return "write a member as NAME=HOST:PORT, as in n2=test2:2005";
	if (detach_plan_find(plan, name))
		return "this name is given twice";
	if (plan->count == PEERS_MAX)
		return "a cluster cannot have so many members";
	memcpy(member.name, name.data, name.len);
	memcpy(member.address, sign + 1, word.len - name.len - 1);
	for (unsigned i = 0; i < plan->count; i++)
		if (strcmp(plan->members[i].address, member.address) == 0)
			return "this address is given twice";
	for (; at > 0 && strcmp(plan->members[at - 1].name, member.name) > 0;
	     at--)
		plan->members[at] = plan->members[at - 1];
	plan->members[at] = member;
	plan->count++;
	return NULL;
}

const struct detach_member *detach_plan_find(const struct detach_plan *plan,
					     struct slice name)
{
	for (unsigned i = 0; i < plan->count; i++)
		if (slice_eq(slice_str(plan->members[i].name), name))
			return &plan->members[i];
	return NULL;
}

bool detach_plan_eq(const struct detach_plan *a, const struct detach_plan *b)
{
	return a->count == b->count &&
	       memcmp(a->members, b->members,
		      a->count * sizeof(a->members[0])) == 0;
}

static void encode(const struct detach_plan *plan, const char *cluster,
		   struct buf *out)
{
	buf_printf(out, "%s\n", cluster);
	for (unsigned i = 0; i < plan->count; i++)
		buf_printf(out, "%s=%s\n", plan->members[i].name,
			   plan->members[i].address);
}

void detach_plan_choose_id(struct detach_plan *plan, const char *original,
			   struct random *random)
{
	struct buf text = { 0 };
	struct sha256 hash;

	encode(plan, original, &text);
	if (plan->count < 2)
		random->fill(random, hash.octets, ID_BYTES);
	else
		sha256(buf_slice(&text), &hash);
	buf_clear(&text);
	hex_encode(slice_of(hash.octets, ID_BYTES), &text);
	memcpy(plan->cluster, buf_cstr(&text), sizeof(plan->cluster));
	buf_fini(&text);
}

static bool decode(struct slice text, struct detach_plan *plan)
{
	for (bool first = true; text.len > 0; first = false) {
		const uint8_t *end = memchr(text.data, '\n', text.len);
		struct slice line =
			slice_first(text, end ? (size_t)(end - text.data) : 0);

		if (first ? line.len != sizeof(plan->cluster) - 1
			  : detach_plan_add(plan, line) != NULL)
			return false;
		if (first)
			memcpy(plan->cluster, line.data, line.len);
		text = slice_from(text, line.len + 1);
	}
	return plan->cluster[0] != '\0';
}

enum err detach_plan_read(const char *data, struct detach_plan *plan_r)
{
	struct buf text = { 0 };
	enum err err = small_file_read(io_disk(), data, DETACH_FILE,
				       DETACH_FILE_MAX, &text);

	memset(plan_r, 0, sizeof(*plan_r));
	if (!err && !decode(buf_slice(&text), plan_r))
		err = ERR_CORRUPT;
	buf_fini(&text);
	return err;
}

enum err detach_plan_write(const char *data, const struct detach_plan *plan)
{
	struct buf text = { 0 };
	enum err err;

	encode(plan, plan->cluster, &text);
	err = small_file_replace(io_disk(), data, DETACH_FILE,
				 buf_slice(&text));
	buf_fini(&text);
	return err;
}
