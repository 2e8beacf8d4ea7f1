/*
 * Requests to the daemon (requests.h).
 */
#include "cmd/backup/requests.h"

#include <poll.h>

#include "base/fault.h"
#include "base/mem.h"
#include "backup/tell.h"
#include "io/clock.h"

#define PAUSE_MS 100
#define SEND_BYTES 65536
#define LOCAL_MS 10000 /* for the answer to request_if_local */

/* tidy: allow globals: a signal handler sets it */
volatile sig_atomic_t requests_stopped;

/* tidy: allow globals: it holds for every request of the command */
struct requests_escape requests_escape;

/* ---- one request ---- */

static enum err err_named(const char *name)
{
	static const enum err all[] = {
#define X(name, ...) ERR_##name,
		ERR_LIST(X)
#undef X
	};

	for (size_t i = 1; i < ARRAY_LEN(all); i++)
		if (strcmp(err_name(all[i]), name) == 0)
			return all[i];
	return ERR_CANNOT;
}

enum err request_answer(struct ctl *ctl, json_t **answer_r)
{
	*answer_r = NULL;
	if (admin_client_read(&ctl->client, true, answer_r)) {
		json_decref(*answer_r);
		*answer_r = NULL;
		return ERR_CLOSED;
	}
	if (field_flag(*answer_r, "ok")) {
		tell_beat();
		return ERR_NONE;
	}
	/* The daemon closes the connection. The next request finds out. */
	if (ctl_reconnect(ctl))
		admin_client_close(&ctl->client);
	return err_named(field_string(*answer_r, "error"));
}

static void send_input(struct request_input *input)
{
	if (!input->err)
		input->err = admin_client_send(&input->ctl->client,
					       buf_slice(&input->unsent));
	buf_clear(&input->unsent);
}

void request_input_add(void *arg, struct slice bytes)
{
	struct request_input *input = arg;

	buf_add_slice(&input->unsent, bytes);
	if (input->unsent.len >= SEND_BYTES)
		send_input(input);
}

void request_input_line(struct request_input *input, json_t *line)
{
	field_dump(line, &input->unsent);
	request_input_add(input, SLICE_LIT("\n"));
	json_decref(line);
}

/* A daemon that refuses a request answers before it closes the connection. */
enum err request_once(struct ctl *ctl, const char *command, json_t *args,
		      struct request_input *input, json_t **answer_r)
{
	enum err err = admin_client_request(&ctl->client, command, args);

	*answer_r = NULL;
	if (!input)
		return err ? err : request_answer(ctl, answer_r);
	input->ctl = ctl;
	input->err = err;
	input->has_failed = !input->write(input);
	if (!input->has_failed)
		send_input(input);
	buf_fini(&input->unsent);
	return input->has_failed ? ERR_CORRUPT : request_answer(ctl, answer_r);
}

static bool is_temporary(enum err err)
{
	return err == ERR_UNAVAILABLE || err == ERR_MOVED || err == ERR_BUSY ||
	       err == ERR_INUSE || err == ERR_TIMEOUT ||
	       err == ERR_LEADER_LOST || err == ERR_NOT_LEADER ||
	       err == ERR_CANCELLED;
}

static bool escapes(uint64_t waited_ms, bool is_patient)
{
	const struct requests_escape escape = requests_escape;
	bool does;

	if (!escape.fn || (is_patient && waited_ms < escape.after_ms))
		return false;
	requests_escape.fn = NULL;
	does = escape.fn(escape.arg);
	requests_escape = escape;
	return does;
}

bool request_may_repeat(struct ctl *ctl, enum err err, const json_t *answer,
			uint64_t *since_ms)
{
	uint64_t now_ms = clock_mono_ms(io_clock());
	bool is_patient;

	if (!answer)
		return tell("lost the connection to murderd");
	if (*since_ms == 0)
		*since_ms = now_ms;
	is_patient =
		now_ms - *since_ms < TUNED(patience_ms, REQUEST_PATIENCE_MS);
	if (is_temporary(err) && escapes(now_ms - *since_ms, is_patient))
		return false;
	if (is_temporary(err) && is_patient) {
		ctl_draw_progress(ctl, 0, 0, field_string(answer, "text"));
		(void)poll(NULL, 0, PAUSE_MS);
		return true;
	}
	ctl_end_progress(ctl);
	ctl_note_failure(ctl, answer);
	return false;
}

enum err request_with(struct ctl *ctl, const char *command, json_t *args,
		      struct request_input *input, json_t **result_r)
{
	json_t *answer = NULL;
	uint64_t since_ms = 0;
	enum err err;

	do {
		json_decref(answer);
		answer = NULL;
		if (requests_stopped) {
			err = ERR_CANCELLED;
			break;
		}
		err = request_once(ctl, command, json_incref(args), input,
				   &answer);
	} while (err && (input ? !input->has_failed : err != ERR_GONE) &&
		 request_may_repeat(ctl, err, answer, &since_ms));
	if (result_r)
		*result_r = json_incref(json_object_get(answer, "result"));
	json_decref(answer);
	json_decref(args);
	return err;
}

enum err request(struct ctl *ctl, const char *command, json_t *args,
		 json_t **result_r)
{
	return request_with(ctl, command, args, NULL, result_r);
}

bool request_info(struct ctl *ctl, json_t *args, json_t **info_r)
{
	if (request(ctl, "backup.info", args, info_r))
		return false;
	return field_flag(*info_r, "has_feed") ||
	       tell("murderd or its cluster is too old for this murderctl; "
		    "finish the upgrade, or use the murderctl of that release");
}

json_t *request_if_local(const struct ctl *ctl, const char *command,
			 json_t *args)
{
	struct admin_client client;
	json_t *answer = NULL;
	json_t *result = NULL;

	if (!ctl->socket || admin_client_open(&client, ctl->socket))
		return NULL;
	if (!admin_client_request(&client, command, json_incref(args)) &&
	    admin_client_is_readable(&client, LOCAL_MS) &&
	    !admin_client_read(&client, true, &answer))
		result = json_incref(json_object_get(answer, "result"));
	admin_client_close(&client);
	json_decref(answer);
	return result;
}

bool request_read_data(struct ctl *ctl, const json_t *result, struct buf *data)
{
	uint64_t size = field_number(result, "size");

	buf_clear(data);
	return size <= BACKUP_DOCUMENT_MAX &&
	       !admin_client_read_data(&ctl->client, (size_t)size, data);
}

enum err request_data(struct ctl *ctl, const char *command, json_t *args,
		      struct buf *data)
{
	json_t *result;
	enum err err = request(ctl, command, args, &result);

	buf_clear(data);
	if (!err && !request_read_data(ctl, result, data)) {
		(void)tell("lost the connection to murderd");
		err = ERR_CLOSED;
	}
	json_decref(result);
	return err;
}

enum err request_malformed(void)
{
	(void)tell("cannot understand the answer of murderd");
	return ERR_SYNTAX;
}

enum err request_document(struct ctl *ctl, const char *command, json_t *args,
			  json_t **document_r)
{
	struct buf text = { 0 };
	enum err err = request_data(ctl, command, args, &text);

	*document_r = err ? NULL : field_parse(buf_slice(&text));
	buf_fini(&text);
	return err || *document_r ? err : request_malformed();
}

enum err request_tree(struct ctl *ctl, const char *root, const char *user,
		      bool for_dovecot, json_t **tree_r)
{
	json_t *page;
	enum err err =
		request_document(ctl, "backup.directory",
				 FIELDS("part", "tree", "name", root, "user",
					user, "for_dovecot", for_dovecot),
				 &page);

	*tree_r =
		json_incref(json_array_get(json_object_get(page, "trees"), 0));
	json_decref(page);
	return err;
}

/* ---- state and rows ---- */

static json_t *range_args(const char *what, uint64_t mailbox,
			  struct uid_range range)
{
	return FIELDS("what", what, "mailbox", mailbox, "first", range.first,
		      "last", range.last);
}

json_t *request_state_args(uint64_t mailbox, struct uid_range range,
			   uint32_t below)
{
	json_t *args = range_args("state", mailbox, range);

	field_set_number(args, "below", below);
	return args;
}

json_t *request_rows_args(uint64_t mailbox, struct uid_range range)
{
	return range_args("rows", mailbox, range);
}

enum err request_state(struct ctl *ctl, uint64_t mailbox,
		       struct uid_range range, uint32_t below,
		       json_t **answer_r)
{
	return request_document(ctl, "backup.read",
				request_state_args(mailbox, range, below),
				answer_r);
}

enum err request_rows(struct ctl *ctl, uint64_t mailbox, struct uid_range range,
		      struct rows *rows_r)
{
	json_t *document;
	enum err err =
		request_document(ctl, "backup.read",
				 request_rows_args(mailbox, range), &document);

	if (!rows_decode(rows_r, document) && !err)
		err = request_malformed();
	json_decref(document);
	return err;
}

enum err request_all_rows(struct ctl *ctl, uint64_t mailbox,
			  struct uid_range range, rows_visit *visit, void *arg)
{
	struct rows *rows = mem_zalloc(1, sizeof(*rows));
	enum err err = ERR_NONE;
	bool has_more = true;

	while (!err && has_more) {
		err = request_rows(ctl, mailbox, range, rows);
		has_more = rows->count == BACKUP_ROWS_MAX;
		if (has_more) /* now, as a visit may drop rows */
			range.first = rows->at[rows->count - 1].uid + 1;
		if (!err)
			err = visit(arg, rows);
	}
	rows_fini(rows);
	mem_free(rows);
	return err;
}

static enum err add_identities(void *held, struct rows *rows)
{
	for (size_t i = 0; i < rows->count; i++) {
		const struct sha256 identity = row_identity(&rows->at[i]);

		multiset_add(held, &identity);
	}
	return ERR_NONE;
}

enum err request_identities(struct ctl *ctl, uint64_t mailbox,
			    struct uid_range range, struct multiset *held)
{
	return request_all_rows(ctl, mailbox, range, add_identities, held);
}

/* ---- bodies ---- */

struct body_reader {
	struct ctl *ctl;
	uint64_t mailbox;
	struct body_sink *sink;
	struct buf batch; /* the answer for several small bodies */
	struct slice rest;
	bool batched[BACKUP_ROWS_MAX];
	struct buf piece;
	bool is_deferred; /* the current body */
};

json_t *request_piece(const struct row *row, uint64_t offset, uint64_t len)
{
	return json_pack("[o, I, I]", field_of_hash(&row->hash),
			 (json_int_t)offset, (json_int_t)len);
}

json_t *request_bodies_args(uint64_t mailbox, json_t *pieces, bool defers)
{
	json_t *args =
		FIELDS("what", "bodies", "mailbox", mailbox, "pieces", pieces);

	field_mark(args, "defer", defers);
	return args;
}

/* Is not repeated, and prints nothing. */
static enum err try_pieces(struct ctl *ctl, json_t *args, struct buf *out)
{
	json_t *answer = NULL;
	enum err err = ERR_CANCELLED;

	if (!requests_stopped)
		err = request_once(ctl, "backup.read", json_incref(args), NULL,
				   &answer);
	if (!err &&
	    !request_read_data(ctl, json_object_get(answer, "result"), out)) {
		admin_client_close(&ctl->client);
		err = ERR_CLOSED;
	}
	json_decref(answer);
	return err;
}

/* `fetch`: a body that the replica should get from the others first. */
static enum err read_pieces(struct body_reader *reader, json_t *pieces,
			    const struct row *fetch, struct buf *out)
{
	json_t *args = request_bodies_args(reader->mailbox, pieces, false);
	bool *defers = reader->sink->defers;

	if (fetch)
		json_object_set_new(args, "fetch", field_of_hash(&fetch->hash));
	if (defers && !*defers) {
		enum err err = try_pieces(reader->ctl, args, out);

		if (!err) {
			json_decref(args);
			return ERR_NONE;
		}
		*defers = err == ERR_UNAVAILABLE;
	}
	field_mark(args, "defer", defers && *defers);
	return request_data(reader->ctl, "backup.read", args, out);
}

static bool is_deferred(struct slice answer)
{
	return answer.len > 0 && answer.data[0] == BACKUP_PIECE_DEFERRED;
}

bool request_take_piece(struct slice *answer, uint64_t len,
			struct slice *bytes_r)
{
	bool present = answer->len > len && answer->data[0] == 1;

	if (answer->len > 0)
		*answer = slice_from(*answer, 1);
	if (present) {
		*bytes_r = slice_first(*answer, (size_t)len);
		*answer = slice_from(*answer, (size_t)len);
	}
	return present;
}

/* Reads the wanted bodies from row `first` on that fit one request. */
static enum err read_batch(struct body_reader *reader, const struct rows *rows,
			   size_t first, size_t *end_r)
{
	json_t *pieces = json_array();
	uint64_t bytes = 0;
	enum err err = ERR_NONE;

	for (*end_r = first; *end_r < rows->count; ++*end_r) {
		const struct row *row = &rows->at[*end_r];
		bool batched = row->size <= BACKUP_BODY_BYTES_MAX &&
			       reader->sink->wants(reader->sink, row);

		if (batched && bytes + row->size > BACKUP_BODY_BYTES_MAX)
			break;
		reader->batched[*end_r] = batched;
		if (!batched)
			continue;
		bytes += row->size;
		json_array_append_new(pieces, request_piece(row, 0, row->size));
	}
	if (json_array_size(pieces) > 0)
		err = read_pieces(reader, json_incref(pieces), NULL,
				  &reader->batch);
	reader->rest = buf_slice(&reader->batch);
	json_decref(pieces);
	return err;
}

/* ERR_MISSING_BODY, which is not printed: no replica gave it. */
static enum err read_piece(struct body_reader *reader, const struct row *row,
			   uint64_t offset, struct slice *bytes_r)
{
	uint64_t len = row->size - offset;

	if (len > BACKUP_BODY_BYTES_MAX)
		len = BACKUP_BODY_BYTES_MAX;
	for (int fetches = 0; fetches <= 1; fetches++) {
		json_t *pieces =
			json_pack("[o]", request_piece(row, offset, len));
		enum err err = read_pieces(reader, pieces, fetches ? row : NULL,
					   &reader->piece);
		struct slice answer = buf_slice(&reader->piece);

		reader->is_deferred = !err && is_deferred(answer);
		if (reader->is_deferred)
			break;
		if (err || request_take_piece(&answer, len, bytes_r))
			return err;
	}
	return ERR_MISSING_BODY;
}

/* `bytes` are the first of the body, if any were read. */
static enum err read_body(struct body_reader *reader, const struct row *row,
			  struct slice bytes)
{
	struct sha256_state *state = sha256_new();
	enum err err = ERR_NONE;
	uint64_t offset = 0;
	struct sha256 hash;

	while (offset < row->size) {
		if (bytes.len == 0)
			err = read_piece(reader, row, offset, &bytes);
		if (err)
			break;
		sha256_add(state, bytes);
		reader->sink->add(reader->sink, bytes);
		offset += bytes.len;
		bytes = SLICE_NONE;
	}
	sha256_finish(&state, &hash);
	return err || sha256_eq(&hash, &row->hash) ? err : ERR_MISSING_BODY;
}

static enum err why_missing(struct body_reader *reader, const struct row *row,
			    enum body_end *how_r)
{
	struct rows *rows = mem_zalloc(1, sizeof(*rows));
	enum err err =
		request_rows(reader->ctl, reader->mailbox,
			     (struct uid_range){ row->uid, row->uid }, rows);

	*how_r = rows->count > 0 ? BODY_LOST : BODY_EXPUNGED;
	rows_fini(rows);
	mem_free(rows);
	return err;
}

static enum err give_body(struct body_reader *reader, const struct row *row,
			  bool batched, enum body_end *how_r)
{
	struct body_sink *sink = reader->sink;
	struct slice bytes = SLICE_NONE;
	enum err err;

	*how_r = BODY_READ;
	reader->is_deferred = batched && is_deferred(reader->rest);
	if (batched)
		(void)request_take_piece(&reader->rest, row->size, &bytes);
	if (!sink->wants(sink, row))
		return ERR_NONE;
	sink->begin(sink, row);
	err = reader->is_deferred ? ERR_NONE : read_body(reader, row, bytes);
	if (reader->is_deferred) {
		*how_r = BODY_DEFERRED;
		err = ERR_NONE;
	} else if (err == ERR_MISSING_BODY) {
		err = why_missing(reader, row, how_r);
	}
	if (err)
		*how_r = BODY_EXPUNGED;
	return sink->end(sink, row, *how_r) || err ? err : ERR_IO;
}

enum err request_bodies(struct ctl *ctl, uint64_t mailbox, struct rows *rows,
			struct body_sink *sink)
{
	struct body_reader reader = { .ctl = ctl,
				      .mailbox = mailbox,
				      .sink = sink };
	enum err err = ERR_NONE;
	size_t kept = 0;
	size_t end = 0;

	for (size_t i = 0; !err && i < rows->count; i++) {
		enum body_end how = BODY_EXPUNGED;

		if (i == end)
			err = read_batch(&reader, rows, i, &end);
		if (!err)
			err = give_body(&reader, &rows->at[i],
					reader.batched[i], &how);
		if (how == BODY_READ)
			rows->at[kept++] = rows->at[i];
	}
	rows->count = kept;
	buf_fini(&reader.batch);
	buf_fini(&reader.piece);
	return err;
}
