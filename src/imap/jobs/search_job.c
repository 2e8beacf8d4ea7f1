/*
 * The worker evaluates the whole program, so it gets the row too.
 */
#include "imap/jobs/search_job.h"

#include "base/codec/codec.h"
#include "imap/search_codec.h"
#include "imap/search_program.h"
#include "mail/inspect.h"

struct searching {
	struct imap_search_reader reader;
	struct imap_search_run *run;
	struct inspect_item *item;
	struct buf structure;
	size_t keys;
	struct buf verdicts;
	struct arena arena;
};

void search_job_common(const struct imap_search *search,
		       const struct slice *keywords, size_t count,
		       struct buf *out)
{
	pack_var(out, count);
	for (size_t i = 0; i < count; i++)
		pack_bytes(out, keywords[i]);
	imap_search_encode(search, out);
}

/* The verdicts of earlier passes follow these fields. */
static void detail_fields(struct codec *codec, size_t *keys,
			  struct imap_row *row)
{
	*keys = codec_count(codec, *keys, SIZE_MAX);
	codec_u32(codec, &row->uid);
	codec_u32(codec, &row->flags);
	for (size_t i = 0; i < ARRAY_LEN(row->keywords); i++)
		codec_u64(codec, &row->keywords[i]);
	imap_row_more_fields(codec, row);
	codec_u64(codec, &row->modseq);
	codec_u64(codec, (uint64_t *)&row->internal_date_s);
	codec_u32(codec, (uint32_t *)&row->internal_zone_min);
	codec_u64(codec, (uint64_t *)&row->save_date_s);
	codec_hash(codec, &row->body);
}

void search_job_detail(const struct imap_row *row, size_t keys, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct imap_row copy = *row;

	detail_fields(&codec, &keys, &copy);
}

static bool take_detail(struct searching *s, const struct inspect_item *item,
			struct imap_row *row_r)
{
	struct codec codec = codec_decoder(item->detail, &s->arena);

	*row_r = (struct imap_row){ .size = item->size,
				    .structure = item->structure };
	detail_fields(&codec, &s->keys, row_r);
	buf_set(&s->verdicts, codec.in.rest);
	return codec_is_ok(&codec);
}

size_t search_job_passes(const struct imap_search *search)
{
	return search->needles > 0 ? search->needles : 1;
}

uint64_t search_job_work(const struct imap_search *search, uint64_t size,
			 struct slice structure)
{
	if (structure.len == 0 || search_job_reads_all(search))
		return size + 1;
	if (search->root->grade == SEARCH_GRADE_HEADER)
		return size < MIME_HEADER_MAX ? size + 1 : MIME_HEADER_MAX;
	return structure.len;
}

bool search_job_reads_all(const struct imap_search *search)
{
	return search->root->grade == SEARCH_GRADE_BODY;
}

static bool reads_documents(const struct search_node *node)
{
	if (node->key == SEARCH_BODY || node->key == SEARCH_TEXT)
		return node->text.is_fuzzy;
	for (node = node->child; node; node = node->next)
		if (reads_documents(node))
			return true;
	return false;
}

bool search_job_reads_documents(const struct imap_search *search)
{
	return reads_documents(search->root);
}

static enum err read_body(struct imap_search_reader *reader,
			  const struct imap_row *row unused_arg,
			  uint64_t offset, size_t len, struct buf *out)
{
	struct searching *s = container_of(reader, struct searching, reader);

	return inspect_read(s->item, offset, len, out);
}

static enum err make_structure(struct imap_search_reader *reader,
			       const struct imap_row *row unused_arg,
			       struct slice *structure_r)
{
	struct searching *s = container_of(reader, struct searching, reader);
	enum err err;

	buf_clear(&s->structure);
	err = inspect_parse(s->item, &s->structure);
	*structure_r = buf_slice(&s->structure);
	return err;
}

static enum err search_one(void *arg, struct inspect_item *item,
			   struct buf *result)
{
	struct searching *s = arg;
	struct imap_row row;
	bool is_hit;
	enum err err;

	if (!take_detail(s, item, &row))
		return ERR_SYNTAX;
	s->item = item;
	imap_search_run_documents(s->run, item->documents);
	err = imap_search_match_some(s->run, &row, s->keys, &s->verdicts,
				     &is_hit);
	pack_u8(result, is_hit ? SEARCH_JOB_HIT : 0);
	buf_add_slice(result, buf_slice(&s->verdicts));
	return err == ERR_BUSY ? ERR_NONE : err;
}

static bool search_all(struct sandbox_job *job, struct buf *result)
{
	struct searching s = { .reader = { read_body, make_structure } };
	struct unpack in = unpack_of(inspect_common(job));
	size_t count = (size_t)unpack_var(&in, IMAP_KEYWORDS_MAX);
	struct slice *keywords =
		arena_zalloc(&s.arena, count + 1, sizeof(*keywords));
	struct imap_search *search;
	bool succeeded;

	for (size_t i = 0; i < count; i++)
		keywords[i] = unpack_bytes(&in, SIZE_MAX);
	succeeded = unpack_ok(&in) &&
		    !imap_search_decode(in.rest, &s.arena, &search);
	if (succeeded) {
		s.run = imap_search_run_new(search, &s.reader);
		imap_search_run_keywords(s.run, keywords, count);
		succeeded = inspect_all(job, search_one, &s, result);
	}
	imap_search_run_free(&s.run);
	buf_fini(&s.structure);
	buf_fini(&s.verdicts);
	arena_fini(&s.arena);
	return succeeded;
}

const struct job_kind imap_search_job = { .name = "searching",
					  .run = search_all };
