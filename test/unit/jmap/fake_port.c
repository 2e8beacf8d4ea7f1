/*
 * A JMAP port in memory (fake_port.h).
 */
#include "fake_port.h"

#include "../../support/excerpts_here.h"
#include "base/panic.h"
#include "jmap/limits.h"
#include "mail/mime.h"
#include "mail/structure.h"

#define FOLDERS 3
#define UPLOAD 9
#define EPOCH 0xe
#define NOW_S 1700000000
#define PAGE 2          /* items of an answer, so that lists take several */
#define WAITS_MAX 3     /* then the client leaves */
#define ASKS_MAX 200000 /* more mean that a job never ends */

static const char plain[] = "From: Ann <ann@example.org>\r\n"
			    "To: john@example.org\r\n"
			    "Subject: lunch\r\n"
			    "Date: Tue, 14 Nov 2023 22:13:20 +0100\r\n"
			    "Message-ID: <1@x>\r\n\r\nSoup at noon?\r\n";
static const char nested[] =
	"From: bob@example.org\r\nSubject: Re: lunch \xff\r\n"
	"References: <1@x>\r\n"
	"Content-Type: multipart/mixed; boundary=b\r\n\r\n"
	"--b\r\nContent-Type: text/html\r\n\r\n<p>Soup &amp; bread</p>\r\n"
	"--b\r\nContent-Type: message/rfc822\r\n\r\nSubject: in\r\n\r\nx\r\n"
	"--b\r\nContent-Type: image/png; name=a.png\r\n"
	"Content-Transfer-Encoding: base64\r\n\r\nAAEC\r\n--b--\r\n";
static const char draft[] = "From: john@example.org\r\nTo: ann@example.org\r\n"
			    "Bcc: bob@example.org\r\nSubject: hi\r\n\r\nhi\r\n";

static struct sha256 hash_of(size_t n)
{
	struct sha256 hash;

	memset(hash.octets, (int)n, sizeof(hash.octets));
	return hash;
}

static struct slice id_of(struct fake_port *port, size_t n)
{
	struct sha256 hash = hash_of(n);

	return arena_slice(&port->arena,
			   slice_of(hash.octets, JMAP_EMAIL_ID_SIZE));
}

/* Email 0 never exists. */
static size_t number_of(struct slice id)
{
	struct sha256 hash = hash_of(id.data[0]);

	MUST(id.len == JMAP_EMAIL_ID_SIZE);
	return id.data[0] < FAKE_EMAILS && !memcmp(hash.octets, id.data, id.len)
		       ? id.data[0]
		       : 0;
}

static void log_change(struct fake_port *port, size_t n, enum jmap_event event)
{
	port->log[port->states.numbers[JMAP_TYPE_EMAIL]++ % FAKE_LOG_MAX] =
		(struct jmap_change){ event, id_of(port, n),
				      port->emails[n].thread };
}

void fake_port_init(struct fake_port *port)
{
	*port = (struct fake_port){
		.states = { EPOCH, { 1, 1, 0, 0 }, 3 },
		.emails = {
			[1] = { slice_str(plain), 1 << 1,
				SLICE_LIT("$seen "), 1 },
			[2] = { slice_str(nested), 1 << 1, SLICE_NONE, 1 },
			[3] = { slice_str(draft), 1 << 2,
				SLICE_LIT("$draft "), 3 },
			[UPLOAD] = { .body = slice_str(nested) },
		},
	};
	for (size_t n = 1; n <= 3; n++)
		log_change(port, n, JMAP_CREATED);
}

void fake_port_fini(struct fake_port *port)
{
	arena_fini(&port->arena);
	buf_fini(&port->body);
	json_decref(port->json);
}

/* ---- accounts ---- */

static void list_accounts(struct jmap_ask_accounts *ask)
{
	ask->count = 2;
	ask->list = arena_zalloc(ask->arena, ask->count, sizeof(*ask->list));
	ask->list[0] = (struct jmap_account){ .root = 1,
					      .name = SLICE_LIT("john"),
					      .is_own = true };
	ask->list[1] =
		(struct jmap_account){ .root = 2, .name = SLICE_LIT("team") };
}

static void open_account(struct fake_port *port, struct jmap_open *open)
{
	static const char *const names[] = { "INBOX", "Drafts", "old" };
	static const char *const paths[] = { "INBOX", "Drafts", "Drafts/old" };

	arena_clear(&open->arena);
	open->folders =
		arena_zalloc(&open->arena, FOLDERS, sizeof(*open->folders));
	for (size_t i = 0; i < FOLDERS; i++)
		open->folders[i] = (struct jmap_folder){
			.id = i + 1,
			.name = arena_slice(&open->arena, slice_str(names[i])),
			.path = arena_slice(&open->arena, slice_str(paths[i])),
			.rights = 2 * JMAP_MAY_SUBMIT - 1,
		};
	open->folders[0].role = JMAP_ROLE_INBOX;
	open->folders[1].role = JMAP_ROLE_DRAFTS;
	open->folders[2].parent = 2;
	open->folder_count = FOLDERS;
	open->has_index = true;
	open->states = port->states;
	open->group = 1;
	if (port->races)
		log_change(port, 1, JMAP_UPDATED);
	port->races = false;
}

/* ---- reads ---- */

static bool is_in(const struct fake_email *email, uint64_t mailbox)
{
	return mailbox == JMAP_ALL_MAILBOXES
		       ? email->mailboxes != 0
		       : mailbox <= FOLDERS && email->mailboxes >> mailbox & 1;
}

static void add_email(struct fake_port *port, struct slice id, bool exists,
		      uint8_t details, struct buf *out)
{
	size_t n = number_of(id);
	const struct fake_email *email = &port->emails[n];
	struct buf mailboxes = { 0 }, structure = { 0 };
	struct arena arena = { 0 };

	for (uint64_t mailbox = 1; mailbox <= FOLDERS; mailbox++)
		if (is_in(email, mailbox))
			pack_u64(&mailboxes, mailbox);
	if (exists && (details & JMAP_DETAIL_STRUCTURE))
		MUST(!mail_structure_encode(mime_parse(email->body, &arena),
					    MAIL_STRUCTURE_MAX, &structure));
	jmap_email_add(
		&(struct jmap_email){ id, exists, NOW_S + (int64_t)n,
				      email->thread, details != 0, hash_of(n),
				      email->body.len, buf_slice(&mailboxes),
				      email->keywords, buf_slice(&structure) },
		out);
	buf_fini(&mailboxes);
	buf_fini(&structure);
	arena_fini(&arena);
}

static void read_emails(struct fake_port *port, const struct jmap_read *read,
			struct buf *out)
{
	struct unpack ids = unpack_of(read->list);

	for (int i = 0; i < PAGE && ids.rest.len > 0; i++) {
		struct slice id = unpack_raw(&ids, JMAP_EMAIL_ID_SIZE);

		add_email(port, id, port->emails[number_of(id)].mailboxes != 0,
			  read->details, out);
	}
}

static void add_counts(struct fake_port *port, uint64_t mailbox,
		       struct buf *out)
{
	struct jmap_counts counts = { .mailbox = mailbox };
	unsigned threads = 0;

	for (size_t n = 0; n < FAKE_EMAILS; n++)
		if (is_in(&port->emails[n], mailbox)) {
			counts.emails++;
			counts.threads +=
				!(threads >> port->emails[n].thread & 1);
			threads |= 1u << port->emails[n].thread;
		}
	jmap_counts_add(&counts, out);
}

static void scan(struct fake_port *port, const struct jmap_read *read,
		 struct buf *out)
{
	size_t last = read->list.len > 0 ? number_of(read->list) : 0;
	uint32_t count = 0;

	add_counts(port, read->number, out);
	for (size_t i = 1; i < FAKE_EMAILS; i++) {
		size_t n = read->descending ? FAKE_EMAILS - i : i;

		if (is_in(&port->emails[n], read->number) &&
		    (last == 0 || (read->descending ? n < last : n > last)) &&
		    count < PAGE && count++ < read->limit)
			add_email(port, id_of(port, n), true, read->details,
				  out);
	}
}

static void read_threads(struct fake_port *port, struct slice list,
			 struct buf *out)
{
	struct unpack threads = unpack_of(list);
	struct buf ids = { 0 };

	for (int i = 0; i < PAGE && threads.rest.len > 0; i++) {
		uint64_t thread = unpack_u64(&threads);

		buf_clear(&ids);
		for (size_t n = 0; n < FAKE_EMAILS; n++)
			if (port->emails[n].mailboxes &&
			    port->emails[n].thread == thread)
				buf_add_slice(&ids, id_of(port, n));
		pack_bytes(out, buf_slice(&ids));
	}
	buf_fini(&ids);
}

/* Change n of any type but emails has created the object n. */
static void read_changes(struct fake_port *port, const struct jmap_read *read,
			 struct buf *out)
{
	uint64_t last = port->states.numbers[read->type];
	bool is_known =
		read->number <= last && last - read->number <= FAKE_LOG_MAX;

	pack_u8(out, is_known);
	for (uint64_t n = read->number;
	     is_known && n < last && n - read->number < read->limit; n++)
		jmap_change_add(read->type == JMAP_TYPE_EMAIL
					? &port->log[n % FAKE_LOG_MAX]
					: &(struct jmap_change){ JMAP_CREATED,
								 SLICE_NONE,
								 n + 1 },
				out);
}

static void read_index(struct fake_port *port, const struct jmap_read *read,
		       struct buf *out)
{
	MUST(read->list.len <= JMAP_READ_LIST_MAX);
	buf_clear(out);
	jmap_states_add(&port->states, out);
	switch ((int)read->kind) {
	case JMAP_READ_COUNTS:
		for (uint64_t mailbox = 0; mailbox <= FOLDERS; mailbox++)
			add_counts(port, mailbox, out);
		break;
	case JMAP_READ_EMAILS:
		read_emails(port, read, out);
		break;
	case JMAP_READ_SCAN:
		scan(port, read, out);
		break;
	case JMAP_READ_THREADS:
		read_threads(port, read->list, out);
		break;
	case JMAP_READ_CHANGES:
		read_changes(port, read, out);
		break;
	case JMAP_READ_SUBMISSIONS:
		if (port->record.len == 0)
			break;
		pack_var(out, port->states.numbers[JMAP_TYPE_SUBMISSION]);
		pack_bytes(out, port->record);
		break;
	case JMAP_READ_UPLOAD:
		add_email(port, read->list, number_of(read->list) == UPLOAD,
			  JMAP_DETAIL_ROW, out);
		break;
	default:
		break;
	}
}

static void read_bodies(struct fake_port *port, struct jmap_ask_bodies *ask)
{
	MUST(ask->count <= JMAP_PIECES_MAX);
	buf_clear(ask->bytes);
	for (size_t i = 0; i < ask->count; i++) {
		const struct jmap_piece *piece = &ask->pieces[i];
		struct slice body;

		MUST(piece->hash.octets[0] < FAKE_EMAILS);
		body = port->emails[piece->hash.octets[0]].body;
		MUST(piece->offset + piece->len <= body.len);
		buf_add(ask->bytes, body.data + piece->offset, piece->len);
	}
}

/* Whatever the keys are, the first email of the mailbox matches. */
static void search(struct fake_port *port, struct jmap_ask_search *ask)
{
	for (size_t n = 0; n < FAKE_EMAILS; n++)
		if (is_in(&port->emails[n], ask->mailbox)) {
			buf_add_slice(ask->ids, id_of(port, n));
			return;
		}
}

/* ---- the user's settings ---- */

static void list_notes(struct fake_port *port, struct jmap_ask_notes *ask)
{
	ask->list =
		arena_zalloc(ask->arena, FAKE_NOTES_MAX, sizeof(*ask->list));
	ask->count = 0;
	for (size_t i = 0; i < FAKE_NOTES_MAX; i++) {
		struct jmap_note note = port->notes[i];

		if (note.value.len == 0 ||
		    !slice_has_prefix(note.name, ask->prefix))
			continue;
		note.name = slice_from(note.name, ask->prefix.len);
		ask->list[ask->count++] = note;
	}
}

static bool is_key(struct slice p256dh)
{
	return p256dh.len > 0;
}

static void describe_push(struct jmap_ask_push *ask)
{
	static char host[] = "push.example.org";
	static char *hosts[] = { host };

	ask->login = SLICE_LIT("password");
	ask->hosts = hosts;
	ask->host_count = ARRAY_LEN(hosts);
	ask->is_key = is_key;
}

static enum err set_note(struct fake_port *port, struct jmap_note note)
{
	for (size_t i = 0; i < FAKE_NOTES_MAX; i++)
		if (port->notes[i].name.len == 0 ||
		    slice_eq(port->notes[i].name, note.name)) {
			port->notes[i] = (struct jmap_note){
				arena_slice(&port->arena, note.name),
				arena_slice(&port->arena, note.value)
			};
			return ERR_NONE;
		}
	return ERR_LIMIT;
}

static void set_vacation(struct fake_port *port, struct jmap_vacation value)
{
	value.subject = arena_slice(&port->arena, value.subject);
	value.text = arena_slice(&port->arena, value.text);
	value.html = arena_slice(&port->arena, value.html);
	port->vacation = value;
}

/* ---- writes ---- */

static bool has_word(struct slice list, struct slice word)
{
	while (list.len > 0)
		if (slice_eq(slice_cut(&list, ' '), word))
			return true;
	return false;
}

static struct slice edit_keywords(struct fake_port *port, struct slice old,
				  const struct jmap_edit *edit)
{
	struct buf out = { 0 };

	/* The encoder of the real command refuses a word that comes twice. */
	for (struct slice rest = edit->set; rest.len > 0;) {
		struct slice word = slice_cut(&rest, ' ');

		MUST(word.len > 0 && !has_word(rest, word));
	}
	buf_add_slice(&out, edit->set);
	while (old.len > 0 && !edit->replaces_keywords) {
		struct slice word = slice_cut(&old, ' ');

		if (!has_word(edit->set, word) && !has_word(edit->clear, word))
			buf_printf(&out, "%.*s ", SLICE_FMT(word));
	}
	old = arena_slice(&port->arena, buf_slice(&out));
	buf_fini(&out);
	return old;
}

/* Bit 0 stands for unknown mailboxes. */
static unsigned bits_of(struct jmap_mailbox_ids list)
{
	unsigned bits = 0;

	for (size_t i = 0; i < list.count; i++) {
		MUST(list.ids[i] > (i > 0 ? list.ids[i - 1] : 0));
		bits |= 1u << (list.ids[i] <= FOLDERS ? list.ids[i] : 0);
	}
	return bits;
}

static enum err make_edit(struct fake_port *port, struct jmap_edit *edit)
{
	size_t n = number_of(slice_of(edit->id, sizeof(edit->id)));
	struct fake_email *email = &port->emails[n];
	bool creates = edit->kind == JMAP_EDIT_CREATE;
	unsigned mailboxes = edit->replaces_mailboxes ? 0 : email->mailboxes;

	mailboxes = (mailboxes & ~bits_of(edit->remove)) | bits_of(edit->add);
	if (creates == (email->mailboxes != 0))
		return creates ? ERR_EXISTS : ERR_NOTFOUND;
	if (edit->kind == JMAP_EDIT_DESTROY)
		mailboxes = 0;
	else if (mailboxes == 0 || (mailboxes & 1))
		return mailboxes ? ERR_NONEXISTENT_PARENT : ERR_INVALID;
	if (creates)
		edit->thread = email->thread = n;
	email->mailboxes = mailboxes;
	email->keywords = edit_keywords(port, email->keywords, edit);
	log_change(port, n, (enum jmap_event)edit->kind);
	return ERR_NONE;
}

static void make_edits(struct fake_port *port, struct jmap_ask_edit *ask)
{
	MUST(ask->count > 0);
	ask->old_state = port->states.numbers[JMAP_TYPE_EMAIL];
	ask->mismatch = ask->conditional &&
			ask->states.numbers[JMAP_TYPE_EMAIL] != ask->old_state;
	for (size_t i = 0; i < ask->count && !ask->mismatch; i++)
		ask->edits[i].err = make_edit(port, &ask->edits[i]);
	ask->open->states = port->states;
}

static enum err stage(struct fake_port *port, struct jmap_ask_stage *ask)
{
	port->staged = arena_slice(&port->arena, ask->bytes);
	for (size_t n = 1; n < FAKE_EMAILS; n++) {
		struct fake_email *email = &port->emails[n];

		if (email->body.len > 0 && !slice_eq(email->body, ask->bytes))
			continue;
		email->body = port->staged;
		ask->hash = hash_of(n);
		ask->body = email;
		return ERR_NONE;
	}
	return ERR_TOO_BIG;
}

static void submit(struct fake_port *port, struct jmap_ask_submit *ask)
{
	MUST(ask->count > 0 && ask->count <= JMAP_RECIPIENTS_MAX);
	port->sent = port->staged;
	port->record = arena_slice(&port->arena, ask->record);
	ask->number = ++port->states.numbers[JMAP_TYPE_SUBMISSION];
	ask->open->states = port->states;
}

static enum err answer_write(struct fake_port *port, struct jmap_ask *ask)
{
	switch ((int)ask->kind) {
	case JMAP_ASK_EDIT:
		make_edits(port, &ask->edit);
		break;
	case JMAP_ASK_UPLOAD:
		ask->upload = (struct jmap_ask_upload){ 1, hash_of(UPLOAD),
							strlen(nested) };
		break;
	case JMAP_ASK_SUBMIT:
		submit(port, &ask->submit);
		break;
	case JMAP_ASK_FORGET:
		if (port->record.len == 0)
			return ERR_NOTFOUND;
		port->record = SLICE_NONE;
		break;
	case JMAP_ASK_FOLDER:
		if (ask->folder.action == JMAP_FOLDER_CREATE)
			ask->folder.id = FOLDERS; /* so that it can be found */
		break;
	case JMAP_ASK_SET_NOTE:
		return set_note(port, ask->set_note.note);
	case JMAP_ASK_SET_VACATION:
		set_vacation(port, ask->set_vacation.value);
		break;
	default:
		return ERR_CANNOT;
	}
	return ERR_NONE;
}

/* ---- a job ---- */

/* Each wait ends with a new email state. */
static enum err wait_for_change(struct fake_port *port, struct jmap_open *opens)
{
	log_change(port, 1, JMAP_UPDATED);
	for (; opens; opens = opens->next)
		opens->is_stale = true;
	return ++port->waits > WAITS_MAX ? ERR_CLOSED : ERR_NONE;
}

static enum err answer_read(struct fake_port *port, struct jmap_ask *ask)
{
	static const struct slice address = {
		(const uint8_t *)"john@example.org", 16
	};

	switch ((int)ask->kind) {
	case JMAP_ASK_ACCOUNTS:
		list_accounts(&ask->accounts);
		break;
	case JMAP_ASK_OPEN:
		open_account(port, ask->open.open);
		break;
	case JMAP_ASK_READ:
		read_index(port, &ask->read.read, ask->read.answer);
		break;
	case JMAP_ASK_SEARCH:
		search(port, &ask->search);
		break;
	case JMAP_ASK_BODIES:
		read_bodies(port, &ask->bodies);
		break;
	case JMAP_ASK_EXCERPTS:
		return excerpts_run_here(&ask->excerpts.batch);
	case JMAP_ASK_QUOTA:
		ask->quota =
			(struct jmap_ask_quota){ { 1000, 10 }, { 500, 3 } };
		break;
	case JMAP_ASK_ADDRESSES:
		ask->addresses.list = &address;
		ask->addresses.count = 1;
		break;
	case JMAP_ASK_SENDER:
		ask->sender.is_allowed = slice_has_prefix(ask->sender.address,
							  SLICE_LIT("team@"));
		break;
	case JMAP_ASK_NOTES:
		list_notes(port, &ask->notes);
		break;
	case JMAP_ASK_PUSH:
		describe_push(&ask->push);
		break;
	case JMAP_ASK_VACATION:
		ask->vacation.value = port->vacation;
		break;
	case JMAP_ASK_STAGE:
		return stage(port, &ask->stage);
	case JMAP_ASK_SEND:
		buf_add_slice(&port->body, ask->send.bytes);
		break;
	case JMAP_ASK_WAIT:
		return wait_for_change(port, ask->wait.opens);
	default:
		return ERR_CANNOT;
	}
	return ERR_NONE;
}

static void count_up(struct random *random unused_arg, void *out, size_t len)
{
	static uint8_t next;

	memset(out, ++next, len);
}

static void run_job(struct fake_port *port, const struct jmap_route *route,
		    struct slice body)
{
	struct random random = { count_up };
	struct jmap_context context = {
		.user = SLICE_LIT("john"),
		.user_id = 1,
		.base_url = SLICE_LIT("https://mail.example.org"),
		.hostname = SLICE_LIT("mail.example.org"),
		.message_max = 100000,
		.random = &random,
		.now_s = NOW_S,
	};
	struct jmap_job *job = jmap_job_new(&context, route, body);
	struct jmap_ask *ask;

	for (; (ask = jmap_job_step(job)); context.mono_ms += 1000) {
		MUST(++port->asks < ASKS_MAX);
		(void)jmap_job_memory(job);
		if (port->asks == port->fail_at)
			ask->err = port->failure;
		else if (jmap_ask_writes(ask->kind))
			ask->err = answer_write(port, ask);
		else
			ask->err = answer_read(port, ask);
		port->writes += !ask->err && jmap_ask_writes(ask->kind);
	}
	port->status = jmap_job_response(job)->status;
	if (port->body.len == 0 &&
	    (port->status >= 400 || route->endpoint < JMAP_DOWNLOAD)) {
		body = jmap_job_response(job)->body;
		port->json = json_loadb((const char *)body.data, body.len,
					JSON_REJECT_DUPLICATES, NULL);
		MUST(json_is_object(port->json));
	}
	buf_add_slice(&port->body, jmap_job_response(job)->body);
	jmap_job_free(&job);
}

#define URN "\"urn:ietf:params:jmap:"

void fake_port_run(struct fake_port *port, struct slice input)
{
	struct jmap_route route = { .endpoint = JMAP_API,
				    .allows_method = true,
				    .type = SLICE_LIT("application/json") };
	struct http_request request;
	struct buf text = { 0 };

	json_decref(port->json);
	port->json = NULL;
	port->status = 0;
	buf_clear(&port->body);
	if (slice_has_prefix(input, SLICE_LIT("["))) {
		buf_printf(&text, "{\"using\":[" URN "core\"," URN "mail\"," URN
				  "submission\"," URN "vacationresponse\"," URN
				  "quota\"],\"methodCalls\":");
		buf_add_slice(&text, input);
		buf_add_octet(&text, '}');
	} else if (slice_has_prefix(input, SLICE_LIT("{"))) {
		buf_add_slice(&text, input);
	} else {
		buf_add_slice(&text, slice_cut(&input, '\n'));
		buf_printf(&text, " HTTP/1.1\r\nHost: h\r\n");
		(void)slice_cut_end(&input, '\n');
		if (input.len > 0)
			buf_printf(&text, "%.*s\r\n", SLICE_FMT(input));
		buf_printf(&text, "\r\n");
		route.endpoint = JMAP_NOWHERE;
		if (http_request_parse(buf_slice(&text), &request) == 0)
			route = jmap_route_of(&request, &port->arena);
	}
	if (route.endpoint != JMAP_NOWHERE && route.allows_method)
		run_job(port, &route, buf_slice(&text));
	buf_fini(&text);
}
