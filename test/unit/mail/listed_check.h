/*
 * The listed fields of a message against the message itself. For unit tests and
 * the fuzzer: a difference is a panic.
 */
#ifndef TEST_MAIL_LISTED_CHECK_H
#define TEST_MAIL_LISTED_CHECK_H

#include "base/panic.h"
#include "mail/listed_fields.h"

static inline void listed_filter(struct slice header, const struct slice *names,
				 size_t count, struct buf *out)
{
	struct mail_header_filter filter;

	mail_header_filter_init(&filter, names, count, false);
	mail_header_filter_feed(&filter, header, out);
	mail_header_filter_finish(&filter, out);
	mail_header_filter_fini(&filter);
}

/* What FETCH sends, and the fields that SEARCH looks at. */
static inline void listed_compare(struct slice stored, struct slice header,
				  const struct slice *names, size_t count)
{
	struct mail_header_field field;
	struct mail_header_field kept;
	struct buf a = { 0 };
	struct buf b = { 0 };

	listed_filter(stored, names, count, &a);
	listed_filter(header, names, count, &b);
	MUST(slice_eq(buf_slice(&a), buf_slice(&b)));
	buf_fini(&a);
	buf_fini(&b);
	while (mail_header_next(&header, &field)) {
		if (!slice_eq_nocase(field.name, names[0]))
			continue;
		do
			MUST(mail_header_next(&stored, &kept));
		while (!slice_eq_nocase(kept.name, names[0]));
		MUST(slice_eq(kept.whole, field.whole));
	}
	MUST(!mail_header_find(stored, names[0], &kept));
}

/* Appends the structure that an upload in pieces of `step` bytes makes. */
static inline void listed_upload(struct slice message, size_t step,
				 struct buf *structure)
{
	struct arena arena = { 0 };
	const struct mime_part *root = mime_parse(message, &arena);
	struct buf start = { 0 };

	while (message.len > 0 &&
	       !mail_listed_collect(&start, slice_first(message, step)))
		message = slice_from(message, step);
	MUST(!mail_structure_encode(root, MAIL_STRUCTURE_MAX, structure));
	if (mail_structure_lacks_fields(buf_slice(structure)))
		mail_listed_add(structure, root, buf_slice(&start));
	MUST(!mail_structure_lacks_fields(buf_slice(structure)));
	buf_fini(&start);
	arena_fini(&arena);
}

/* False: the message has no listed fields. */
static inline bool listed_check(struct slice message, size_t step)
{
	const struct slice names[] = {
		SLICE_LIT("subject"),    SLICE_LIT("TO"),
		SLICE_LIT("From"),       SLICE_LIT("Cc"),
		SLICE_LIT("References"), SLICE_LIT("Content-Type"),
		SLICE_LIT("Message-ID"), SLICE_LIT("Authentication-Results"),
	};
	const struct mime_part *root;
	struct arena arena = { 0 };
	struct buf structure = { 0 };
	struct buf stored = { 0 };
	bool has;

	listed_upload(message, step, &structure);
	MUST(!mail_structure_decode(buf_slice(&structure), &arena, &root));
	has = mail_listed_has(root, names, ARRAY_LEN(names));
	MUST(mail_listed_get(root, names, ARRAY_LEN(names), &stored) == has);
	for (size_t i = 0; has && i < ARRAY_LEN(names); i++)
		listed_compare(buf_slice(&stored),
			       slice_first(message, (size_t)root->body_begin),
			       names + i, ARRAY_LEN(names) - i);
	buf_fini(&stored);
	buf_fini(&structure);
	arena_fini(&arena);
	return has;
}

#endif
