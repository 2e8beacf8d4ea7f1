/*
 * Finds and reads blobs (blob.h); uploads, downloads and Blob/copy.
 */
#include "jmap/blob.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "base/text/unicode.h"
#include "http/range.h"
#include "jmap/message/parts.h"
#include "jmap/standard/set.h"
#include "mail/header.h"

#define DEFAULT_TYPE "application/octet-stream"
/* Quoted-printable takes up to about this much more. */
#define ENCODED_FACTOR 4

/* ---- finding ---- */

static void blob_fini(void *arg)
{
	struct jmap_blob *blob = arg;

	mail_decoder_fini(&blob->decoder);
	buf_fini(&blob->answer);
	buf_fini(&blob->bytes);
	arena_fini(&blob->arena);
}

/* Narrows the blob to its next part. */
static bool enter(struct jmap_blob *blob, const struct mime_part *root)
{
	const struct mime_part *part =
		jmap_part_find(root, blob->name.parts[blob->resolved++]);

	if (!part)
		return false;
	blob->rest =
		(struct mail_range){ part->body_begin, mime_part_size(part) };
	mail_decoder_init(&blob->decoder, mail_encoding_of(part->encoding));
	return true;
}

static void found(struct jmap_job *job)
{
	struct jmap_blob *blob = job->blob;
	struct unpack in = jmap_answer(&blob->answer, NULL);
	const struct mime_part *root;
	struct jmap_email email;

	blob->exists = jmap_email_take(&in, &email) && email.exists;
	blob->hash = email.hash;
	blob->date_s = email.date_s;
	blob->rest = (struct mail_range){ 0, email.size };
	if (blob->exists && blob->name.depth > 0 && email.structure.len > 0 &&
	    !slice_eq(email.structure, JMAP_UNPARSABLE))
		blob->exists = !mail_structure_decode(email.structure,
						      &blob->arena, &root) &&
			       enter(blob, root);
	jmap_go(job, blob->next);
}

static void find(struct jmap_job *job, struct jmap_open *open, struct slice id,
		 jmap_step *next)
{
	struct jmap_blob *blob = job->blob;
	struct jmap_read read = { .kind = JMAP_READ_EMAILS,
				  .details = JMAP_DETAIL_ROW };

	if (!blob) {
		blob = job->blob = JMAP_NEW(job, struct jmap_blob);
		blob->raw = jmap_buf(job);
		jmap_defer(job, blob_fini, blob);
	}
	blob_fini(blob);
	*blob = (struct jmap_blob){ .raw = blob->raw, .next = next };
	if (!jmap_blob_of(jmap_resolve(job, id), &blob->name)) {
		jmap_go(job, next);
		return;
	}
	blob->group = blob->name.group ? blob->name.group : open->group;
	read.list = slice_of(blob->name.id, sizeof(blob->name.id));
	if (blob->name.group)
		read.kind = JMAP_READ_UPLOAD;
	else if (blob->name.depth > 0)
		read.details |= JMAP_DETAIL_STRUCTURE;
	jmap_read(job, blob->name.group ? NULL : open, read, &blob->answer,
		  found);
	job->ask.read.group = blob->name.group;
}

/* ---- reading ---- */

static void read_piece(struct jmap_job *job, jmap_step *next)
{
	struct jmap_blob *blob = job->blob;
	struct jmap_piece *piece = ARENA_NEW(&blob->arena, struct jmap_piece);

	*piece = (struct jmap_piece){ blob->hash, blob->rest.offset,
				      blob->rest.len < JMAP_PIECES_BYTES_MAX
					      ? (size_t)blob->rest.len
					      : JMAP_PIECES_BYTES_MAX };
	blob->rest.offset += piece->len;
	blob->rest.len -= piece->len;
	buf_clear(blob->raw);
	job->ask.bodies =
		(struct jmap_ask_bodies){ blob->group, piece, 1, blob->raw };
	if (piece->len > 0)
		jmap_ask(job, JMAP_ASK_BODIES, next);
	else
		jmap_go(job, next);
}

static void decode_piece(struct jmap_blob *blob)
{
	mail_decoder_feed(&blob->decoder, buf_slice(blob->raw), &blob->bytes);
	if (blob->rest.len == 0)
		mail_decoder_finish(&blob->decoder, &blob->bytes);
}

static bool take_structure(void *job, size_t index unused_arg,
			   struct slice result)
{
	struct jmap_blob *blob = ((struct jmap_job *)job)->blob;

	arena_clear(&blob->arena);
	blob->structure = arena_slice(&blob->arena, result);
	return !mail_structure_decode(blob->structure, &blob->arena,
				      &blob->root) &&
	       blob->root->body_end == blob->bytes.len;
}

void jmap_blob_parse(struct jmap_job *job, jmap_step *next)
{
	struct jmap_blob *blob = job->blob;
	const struct excerpts batch = { .kind = &mail_structure_job,
					.list = &blob->excerpt,
					.count = 1,
					.result_max = MAIL_STRUCTURE_MAX,
					.take = take_structure };

	/* No mailbox: a failure in an attachment must not forbid Email/get. */
	blob->excerpt = (struct excerpt){ .bytes = buf_slice(&blob->bytes),
					  .hash = blob->hash };
	jmap_interpret(job, batch, next);
}

static void enter_the_rest(struct jmap_job *job);

static void enter_parsed(struct jmap_job *job)
{
	struct jmap_blob *blob = job->blob;
	struct buf outer = blob->bytes;

	if (blob->excerpt.has_failed) {
		jmap_give_up_on(job, &blob->hash);
		return;
	}
	blob->bytes = (struct buf){ 0 };
	blob->exists = enter(blob, blob->root);
	if (blob->exists) {
		struct slice part = slice_from(buf_slice(&outer),
					       (size_t)blob->rest.offset);

		mail_decoder_feed(&blob->decoder,
				  slice_first(part, (size_t)blob->rest.len),
				  &blob->bytes);
		mail_decoder_finish(&blob->decoder, &blob->bytes);
	}
	blob->rest.len = 0;
	buf_fini(&outer);
	jmap_go(job, enter_the_rest);
}

/* The parts that no stored structure describes are found in memory. */
static void enter_the_rest(struct jmap_job *job)
{
	struct jmap_blob *blob = job->blob;

	if (blob->exists && blob->resolved < blob->name.depth) {
		jmap_blob_parse(job, enter_parsed);
		return;
	}
	blob->is_too_large = blob->bytes.len > blob->max;
	jmap_go(job, blob->after_load);
}

static void loaded_piece(struct jmap_job *job)
{
	decode_piece(job->blob);
	if (job->blob->rest.len > 0)
		read_piece(job, loaded_piece);
	else
		enter_the_rest(job);
}

bool jmap_may_load(struct jmap_job *job, uint64_t bytes)
{
	if (job->loaded_bytes < TUNED(jmap_loaded_max, JMAP_LOADED_MAX)) {
		job->loaded_bytes += bytes;
		return true;
	}
	jmap_give_up(job, ERR_LOCKED);
	job->ask.why = arena_printf(&job->arena,
				    "one request handles up to %" PRIu64
				    " MiB of mail; send the rest in another",
				    JMAP_LOADED_MAX >> 20);
	return false;
}

static void load(struct jmap_job *job)
{
	struct jmap_blob *blob = job->blob;
	uint64_t max = blob->resolved < blob->name.depth
			       ? job->context->message_max
			       : blob->max;

	if (blob->decoder.encoding != MAIL_ENCODING_IDENTITY)
		max *= ENCODED_FACTOR;
	blob->is_too_large = blob->exists && blob->rest.len > max;
	if (!blob->exists || blob->is_too_large)
		jmap_go(job, blob->after_load);
	else if (jmap_may_load(job, blob->rest.len))
		read_piece(job, loaded_piece);
}

void jmap_blob_load(struct jmap_job *job, struct jmap_open *open,
		    struct slice id, uint64_t max, jmap_step *next)
{
	find(job, open, id, load);
	job->blob->max = max;
	job->blob->after_load = next;
}

bool jmap_is_message(struct slice bytes)
{
	struct slice line = slice_cut(&bytes, '\n');
	struct mail_header_field field;

	if (slice_has_prefix(line, SLICE_LIT("From ")))
		line = slice_cut(&bytes, '\n');
	line = utf8_skip_bom(line);
	return mail_header_split(line, &field) && ascii_only(field.name);
}

/* ---- downloads ---- */

/* The type is the client's, so it must not be able to break the field. */
static const char *safe_type(struct jmap_job *job, struct slice type)
{
	return ascii_all(type, ascii_is_printable) && slice_has(type, '/')
		       ? arena_dup(&job->arena, type.data, type.len)
		       : DEFAULT_TYPE;
}

static struct slice disposition(struct jmap_job *job)
{
	struct slice name = job->route.name;
	struct buf *text = jmap_buf(job);

	buf_add_str(text, name.len > 0 ? "attachment; filename*=UTF-8''"
				       : "attachment");
	percent_encode(name, "-._", text);
	return buf_slice(text);
}

/* A blob never changes. */
static struct slice tag_of(struct jmap_job *job)
{
	return slice_str(arena_printf(&job->arena, "\"%.*s\"",
				      SLICE_FMT(job->route.blob)));
}

static bool wants_range(struct jmap_job *job)
{
	return job->route.range.len > 0 && !job->route.head_only &&
	       (job->route.if_range.len == 0 ||
		slice_eq(job->route.if_range, tag_of(job)));
}

/* Of a blob with `size` bytes. False: the job has ended. */
static bool choose_range(struct jmap_job *job, uint64_t size,
			 struct http_range *range_r)
{
	unsigned status = http_range_parse(wants_range(job) ? job->route.range
							    : SLICE_NONE,
					   size, range_r);
	const char *part = "*";

	job->blob->status = status;
	if (status == 206)
		part = arena_printf(&job->arena, "%" PRIu64 "-%" PRIu64,
				    range_r->offset,
				    range_r->offset + range_r->len - 1);
	if (status == 416)
		jmap_refuse(job, status, NULL, "The range is beyond the end.");
	if (status != 200)
		jmap_add_field(
			job, "Content-Range",
			slice_str(arena_printf(&job->arena, "bytes %s/%" PRIu64,
					       part, size)));
	return status != 416;
}

/* A browser must not run a stranger's HTML at the origin of the account page.
 */
static void make_head(struct jmap_job *job)
{
	job->response.status = job->blob->status;
	jmap_add_field(job, "ETag", tag_of(job));
	jmap_add_field(job, "Accept-Ranges", SLICE_LIT("bytes"));
	job->response.type = safe_type(job, job->route.type);
	jmap_add_field(job, "Content-Disposition", disposition(job));
	jmap_add_field(job, "X-Content-Type-Options", SLICE_LIT("nosniff"));
	jmap_add_field(job, "Content-Security-Policy",
		       SLICE_LIT("default-src 'none'; sandbox"));
	jmap_add_field(job, "Cache-Control",
		       SLICE_LIT("private, immutable, max-age=31536000"));
}

static void send_piece(struct jmap_job *job);

static void sent_piece(struct jmap_job *job)
{
	buf_clear(&job->blob->bytes);
	if (job->blob->rest.len > 0 && !job->route.head_only)
		read_piece(job, send_piece);
}

static void send_bytes(struct jmap_job *job, struct slice bytes)
{
	make_head(job);
	job->response.body = bytes;
	job->response.is_empty = true;
}

static void send_loaded(struct jmap_job *job)
{
	struct slice bytes = buf_slice(&job->blob->bytes);
	struct http_range range;

	if (job->blob->is_too_large)
		jmap_give_up(job, ERR_TOO_BIG);
	else if (!job->blob->exists)
		jmap_refuse(job, 404, NULL, "There is no such blob.");
	else if (choose_range(job, bytes.len, &range))
		send_bytes(job,
			   slice_first(slice_from(bytes, (size_t)range.offset),
				       (size_t)range.len));
}

static void send_piece(struct jmap_job *job)
{
	bool is_first = job->response.status == 0;

	decode_piece(job->blob);
	if (is_first && job->blob->rest.len == 0) {
		send_bytes(job, buf_slice(&job->blob->bytes));
		return;
	}
	if (is_first)
		make_head(job);
	job->ask.send =
		(struct jmap_ask_send){ is_first ? &job->response : NULL,
					buf_slice(&job->blob->bytes) };
	jmap_ask(job, JMAP_ASK_SEND, sent_piece);
}

static void find_download(struct jmap_job *job);

/* The `state` of a download that looks in the shared accounts. */
struct fallback {
	jmap_step *refuse;
	enum err err; /* of an account that could not be searched */
};

static void skip_account(struct jmap_job *job);

/* Bulwark names the user's own account also for the blobs of shared ones. */
static bool try_next_account(struct jmap_job *job)
{
	const struct jmap_account *next = job->accounts;
	struct fallback *fallback = job->state;

	while (next->root != job->opening->account.root)
		next++;
	if (!job->account->is_own || job->blob->group == 0 ||
	    job->blob->name.group != 0 ||
	    ++next == job->accounts + job->account_count)
		return false;
	if (!fallback) {
		job->state = fallback = JMAP_NEW(job, struct fallback);
		fallback->refuse = job->failed;
	}
	job->failed = skip_account;
	jmap_open_of(job, next)->only_if_any = true;
	jmap_open(job, next, find_download);
	return true;
}

/* Only all of an encoded part tells its size, and where a range begins. */
static void begin_download(struct jmap_job *job)
{
	struct jmap_blob *blob = job->blob;
	bool is_encoded = blob->decoder.encoding != MAIL_ENCODING_IDENTITY;
	const struct fallback *fallback = job->state;
	struct http_range range;

	blob->max = job->context->message_max;
	blob->after_load = send_loaded;
	if (!blob->exists && try_next_account(job))
		return;
	if (fallback)
		job->failed = fallback->refuse;
	if (fallback && fallback->err && !blob->exists) {
		jmap_give_up(job, fallback->err);
		return;
	}
	if (is_encoded && blob->rest.len > blob->max)
		job->route.range = SLICE_NONE;
	if (!blob->exists || blob->resolved < blob->name.depth ||
	    (is_encoded && wants_range(job))) {
		load(job);
	} else if (choose_range(job, blob->rest.len, &range)) {
		blob->rest.offset += range.offset;
		blob->rest.len = range.len;
		read_piece(job, send_piece);
	}
}

/* A later account may have the blob. If none has, this one still may. */
static void skip_account(struct jmap_job *job)
{
	struct fallback *fallback = job->state;

	if (job->ask.err != ERR_NOTFOUND)
		fallback->err = job->ask.err;
	job->blob->exists = false;
	begin_download(job);
}

static void find_download(struct jmap_job *job)
{
	if (job->opening->has_index || !job->opening->only_if_any)
		find(job, job->opening, job->route.blob, begin_download);
	else
		begin_download(job);
}

/* False: the job has ended. */
static bool find_account(struct jmap_job *job)
{
	job->account = jmap_account_of(job, job->route.account);
	if (!job->account)
		jmap_refuse(job, 404, NULL, "There is no such account.");
	return job->account != NULL;
}

static void open_for_download(struct jmap_job *job)
{
	if (find_account(job))
		jmap_open(job, job->account, find_download);
}

void jmap_serve_download(struct jmap_job *job)
{
	jmap_list_accounts(job, open_for_download);
}

/* ---- uploads; they belong to their user, whatever the account is ---- */

static struct jmap_id uploaded_id(const struct jmap_job *job)
{
	return jmap_blob_id(job->ask.upload.group,
			    sha256_slice(&job->ask.upload.hash));
}

/* Not 201, which some clients take for an error. */
static void uploaded(struct jmap_job *job)
{
	jmap_respond(job, 200,
		     json_pack("{so ss ss sI}", "accountId",
			       jmap_text(job->route.account), "blobId",
			       uploaded_id(job).text, "type",
			       safe_type(job, job->route.type), "size",
			       (json_int_t)job->ask.upload.size));
}

static void keep_upload(struct jmap_job *job)
{
	if (find_account(job))
		jmap_ask(job, JMAP_ASK_UPLOAD, uploaded);
}

void jmap_serve_upload(struct jmap_job *job)
{
	jmap_list_accounts(job, keep_upload);
}

/* ---- Blob/copy ---- */

struct copying {
	size_t next;
	const json_t *id;
	json_t *copied;
	json_t *refused;
};

static void copy_next(struct jmap_job *job);

static void not_copied(struct jmap_job *job)
{
	struct copying *c = job->state;

	json_object_set_new(c->refused, json_string_value(c->id),
			    jmap_ask_error(job));
	copy_next(job);
}

static void copied(struct jmap_job *job)
{
	struct copying *c = job->state;

	json_object_set_new(c->copied, json_string_value(c->id),
			    jmap_id_json(uploaded_id(job)));
	copy_next(job);
}

static void keep_copy(struct jmap_job *job)
{
	jmap_ask(job, JMAP_ASK_UPLOAD, copied);
}

static void stage_copy(struct jmap_job *job)
{
	job->ask.stage =
		(struct jmap_ask_stage){ .bytes = buf_slice(&job->blob->bytes),
					 .is_first = true };
	if (job->blob->exists && !job->blob->is_too_large)
		jmap_ask(job, JMAP_ASK_STAGE, keep_copy);
	else
		jmap_give_up(job,
			     job->blob->exists ? ERR_TOO_BIG : ERR_NOTFOUND);
}

static void copy_next(struct jmap_job *job)
{
	struct copying *c = job->state;

	c->id = json_array_get(jmap_arg(job, "blobIds"), c->next++);
	job->failed = not_copied;
	if (c->id) {
		jmap_blob_load(job, job->opening, jmap_slice(c->id),
			       job->context->message_max, stage_copy);
		return;
	}
	jmap_put_or_null(job, "copied", c->copied);
	jmap_put_or_null(job, "notCopied", c->refused);
	jmap_done(job);
}

void jmap_blob_copy(struct jmap_job *job)
{
	struct copying *c = job->state = JMAP_NEW(job, struct copying);

	c->copied = jmap_hold(job, json_object());
	c->refused = jmap_hold(job, json_object());
	if (json_array_size(jmap_arg(job, "blobIds")) > JMAP_SET_MAX)
		jmap_fail(job, "requestTooLarge", "more than maxObjectsInSet");
	else
		jmap_open_source(job, copy_next);
}
