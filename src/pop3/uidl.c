/*
 * Runs of UIDLs (uidl.h).
 */
#include "pop3/uidl.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/text/ascii.h"

#define RUN_BYTES_MAX (UIDL_MAX + 32)

bool uidl_is_valid(struct slice uidl)
{
	return uidl.len > 0 && uidl.len <= UIDL_MAX &&
	       ascii_all(uidl, ascii_is_visible);
}

struct digits {
	char text[sizeof("4294967295")];
};

static struct slice digits_of(enum uidl_digits kind, uint32_t uid,
			      struct digits *digits)
{
	if (kind == UIDL_DIGITS_NONE)
		return SLICE_NONE;
	(void)snprintf(digits->text, sizeof(digits->text),
		       kind == UIDL_DIGITS_HEX ? "%08x" : "%u", uid);
	return slice_str(digits->text);
}

static bool has_digit_at(struct slice text, size_t at)
{
	return at < text.len && text.data[at] >= '0' && text.data[at] <= '9';
}

bool uidl_names_uid(struct slice uidl, uint32_t uid)
{
	struct digits one;
	struct digits other;
	struct slice hex = digits_of(UIDL_DIGITS_HEX, uid, &one);
	struct slice decimal = digits_of(UIDL_DIGITS_DECIMAL, uid, &other);

	for (size_t at = 0; at < uidl.len; at++) {
		struct slice rest = slice_from(uidl, at);

		if ((at % 8 == 0 && slice_has_prefix(rest, hex)) ||
		    (slice_has_prefix(rest, decimal) &&
		     (at == 0 || !has_digit_at(uidl, at - 1)) &&
		     !has_digit_at(rest, decimal.len)))
			return true;
	}
	return false;
}

/* ---- writing ---- */

static bool run_makes(const struct uidl_run *run, uint32_t uid,
		      struct slice uidl)
{
	struct digits room;
	struct slice digits = digits_of(run->digits, uid, &room);

	return run->digits != UIDL_DIGITS_NONE &&
	       uidl.len == run->prefix.len + digits.len + run->suffix.len &&
	       slice_has_prefix(uidl, run->prefix) &&
	       slice_has_prefix(slice_from(uidl, run->prefix.len), digits) &&
	       slice_has_suffix(uidl, run->suffix);
}

/* Looks for a form of the run's one UIDL that also makes this one. */
static void generalize(struct uidl_run *run, uint32_t uid, struct slice uidl)
{
	struct slice text = run->prefix;

	for (enum uidl_digits kind = UIDL_DIGITS_DECIMAL;
	     kind <= UIDL_DIGITS_HEX; kind++) {
		struct digits room;
		struct slice digits = digits_of(kind, run->first, &room);

		for (size_t at = 0; at + digits.len <= text.len; at++) {
			const struct uidl_run form = {
				run->first, run->first, kind,
				slice_first(text, at),
				slice_from(text, at + digits.len)
			};

			if (slice_has_prefix(slice_from(text, at), digits) &&
			    run_makes(&form, uid, uidl)) {
				*run = form;
				return;
			}
		}
	}
}

static void write_run(struct uidl_writer *writer)
{
	const struct uidl_run *run = &writer->run;
	struct buf *part;

	if (run->first == 0)
		return;
	if (writer->count == 0 ||
	    writer->parts[writer->count - 1].len + RUN_BYTES_MAX >
		    writer->part_max) {
		writer->parts = mem_realloc(
			writer->parts, (writer->count + 1) * sizeof(*part));
		part = &writer->parts[writer->count++];
		*part = (struct buf){ 0 };
		pack_var(part, writer->uidvalidity);
		pack_var(part, (uint64_t)writer->now_s);
	}
	part = &writer->parts[writer->count - 1];
	pack_var(part, run->first);
	pack_var(part, run->last - run->first);
	pack_var(part, run->digits);
	pack_bytes(part, run->prefix);
	pack_bytes(part, run->suffix);
}

bool uidl_writer_add(struct uidl_writer *writer, uint32_t uid,
		     struct slice uidl)
{
	struct uidl_run *run = &writer->run;

	if (uid <= run->last || !uidl_is_valid(uidl))
		return false;
	if (run->first != 0 && run->digits == UIDL_DIGITS_NONE)
		generalize(run, uid, uidl);
	if (run_makes(run, uid, uidl)) {
		run->last = uid;
		return true;
	}
	write_run(writer);
	buf_set(&writer->text, uidl);
	*run = (struct uidl_run){ .first = uid,
				  .last = uid,
				  .prefix = buf_slice(&writer->text) };
	return true;
}

void uidl_writer_end(struct uidl_writer *writer)
{
	write_run(writer);
	writer->run.first = 0;
}

void uidl_writer_fini(struct uidl_writer *writer)
{
	for (size_t i = 0; i < writer->count; i++)
		buf_fini(&writer->parts[i]);
	mem_free(writer->parts);
	buf_fini(&writer->text);
	*writer = (struct uidl_writer){ 0 };
}

/* ---- reading ---- */

static size_t run_count(const struct uidl_map *map)
{
	return map->runs.len / sizeof(struct uidl_run);
}

static struct uidl_run run_at(const struct uidl_map *map, size_t index)
{
	struct uidl_run run;

	memcpy(&run, map->runs.data + index * sizeof(run), sizeof(run));
	return run;
}

enum err uidl_map_add(struct uidl_map *map, struct slice part)
{
	struct unpack in = unpack_of(arena_slice(&map->arena, part));
	size_t count = run_count(map);
	uint32_t last = count > 0 ? run_at(map, count - 1).last : 0;

	map->uidvalidity = (uint32_t)unpack_var(&in, UINT32_MAX);
	map->carried_s = (int64_t)unpack_var(&in, INT64_MAX);
	while (unpack_ok(&in) && in.rest.len > 0) {
		struct uidl_run run = { 0 };

		run.first = (uint32_t)unpack_var(&in, UINT32_MAX);
		run.last = run.first +
			   (uint32_t)unpack_var(&in, UINT32_MAX - run.first);
		run.digits = (enum uidl_digits)unpack_var(&in, UIDL_DIGITS_HEX);
		run.prefix = unpack_bytes(&in, UIDL_MAX);
		run.suffix = unpack_bytes(&in, UIDL_MAX);
		if (!unpack_ok(&in) || run.first <= last ||
		    !ascii_all(run.prefix, ascii_is_visible) ||
		    !ascii_all(run.suffix, ascii_is_visible) ||
		    (run.digits == UIDL_DIGITS_NONE && run.prefix.len == 0))
			return ERR_CORRUPT;
		buf_add(&map->runs, &run, sizeof(run));
		last = run.last;
	}
	return unpack_ok(&in) ? ERR_NONE : ERR_CORRUPT;
}

bool uidl_map_find(const struct uidl_map *map, uint32_t uidvalidity,
		   uint32_t uid, int64_t date_s, struct buf *out)
{
	size_t high = run_count(map);
	size_t low = 0;

	if (uidvalidity != map->uidvalidity &&
	    (!map->renewed || date_s >= map->carried_s))
		return false;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		struct uidl_run run = run_at(map, middle);
		struct digits room;

		if (uid < run.first) {
			high = middle;
		} else if (uid > run.last) {
			low = middle + 1;
		} else {
			buf_add_slice(out, run.prefix);
			buf_add_slice(out, digits_of(run.digits, uid, &room));
			buf_add_slice(out, run.suffix);
			return true;
		}
	}
	return false;
}

size_t uidl_map_memory(const struct uidl_map *map)
{
	return map->runs.cap + arena_used(&map->arena);
}

void uidl_map_fini(struct uidl_map *map)
{
	buf_fini(&map->runs);
	arena_fini(&map->arena);
}
