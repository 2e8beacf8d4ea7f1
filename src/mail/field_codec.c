/*
 * LZ77 for texts that are too short for a general compressor. The window is
 *
 *   the dictionary, the predicted lines, CRLF, the text so far
 *
 * A predicted line is a field as most programs would write it, made from the
 * root. It begins with the CRLF of the line before it. Each code appends to the
 * window, and some are followed by bytes:
 *
 *   WORD     a word of the table
 *   LITERAL  itself
 *   ESCAPE   the next byte
 *   NAME     the start of a line, from the table
 *   LINE     a predicted line
 *   PREFIX   the start of one; a length follows
 *   RESUME   what follows the last copy after up to 3 bytes; a length follows
 *   ITEM     the same after up to 1 byte, including the next comma or up to CR
 *   LONG     a copy; the distance's low byte and a length follow
 *   FAR      a copy; two bytes of distance and a length follow
 *   SHORT    a copy whose length is in the code; the distance's low byte
 * follows
 */
#include "mail/field_codec.h"

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"

#define PREDICTED_MAX ((size_t)24 * 1024) /* so that offsets have 16 bits */
#define WINDOW_USUAL 4096
#define LENGTH_MAX 255
#define INITIAL 2 /* where a line's name begins */
#define SHORT_MIN 3
#define SHORT_LENGTHS 12
#define SHORT_PAGES 4 /* of 256 distances */
#define LONG_PAGES 8
#define RESUME_SKIPS 4
#define ITEM_SKIPS 2
#define HASH_BITS 10
#define CHAIN_MAX 8    /* earlier places that are tried for one copy */
#define INDEXED_MAX 24 /* a longer copy is found at its source */

#define W(s)                                        \
	{                                           \
		(const uint8_t *)(s), sizeof(s) - 1 \
	}
static const struct slice words[] = {
	W("\r\n\r\n"),
	W("\r\n\t"),
	W("\r\n "),
	W("\r\n        "),
	W(">\r\n\t<"),
	W(">\r\n <"),
	W("> <"),
	W(", <"),
	W("<mailto:"),
	W("-request@"),
	W("?subject="),
	W("?body="),
	W("unsubscribe"),
	W("subscribe"),
	W("<https://"),
	W("<http://"),
	W("/mailman/listinfo/"),
	W("list"),
	W("mail"),
	W(".com"),
	W(".org"),
	W(".net"),
	W("@gmail.com"),
	W("@localhost"),
	W("charset="),
	W("boundary=\""),
	W("20"),
	W("00"),
	W("er"),
	W("in"),
	W("on"),
	W("an"),
};

static const struct slice names[] = {
	W("\r\n"),
	W("\r\nFrom: "),
	W("\r\nSender: "),
	W("\r\nReply-To: "),
	W("\r\nTo: "),
	W("\r\nCc: "),
	W("\r\nCC: "),
	W("\r\nSubject: "),
	W("\r\nMessage-Id: "),
	W("\r\nIn-Reply-To: "),
	W("\r\nIn-reply-to: "),
	W("\r\nReferences: <"),
	W("\r\nContent-Type: "),
	W("\r\nContent-type: "),
	W("\r\nContent-Transfer-Encoding: "),
	W("\r\nDelivered-To: "),
	W("\r\nX-Original-To: "),
	W("\r\nList-Id: "),
	W("\r\nList-ID: "),
	W("\r\nList-Post: <mailto:"),
	W("\r\nList-post: <mailto:"),
	W("\r\nList-Subscribe: "),
	W("\r\nList-subscribe: "),
	W("\r\nList-Unsubscribe: "),
	W("\r\nList-unsubscribe: "),
	W("\r\nX-Priority: 3"),
	W("\r\nX-MSMail-Priority: Normal"),
	W("\r\nImportance: Normal"),
	W("\r\nDisposition-Notification-To: "),
	W("\r\nX-Universally-Unique-Identifier: "),
	W("\r\nNewsgroups: "),
	W("\r\nLines: "),
	W("\r\nAuthentication-Results: "),
	W("\r\nReceived-SPF: "),
	W("\r\nX-Spam-Flag: NO"),
	W("\r\nX-Spam-Status: No, score="),
	W("\r\nX-Spamd-Result: default: False ["),
	W("\r\nX-Virus-Scanned: "),
	W("\r\nX-Virus-Status: Clean"),
};
#undef W

/* For the verdicts of filters, whose names are the last in `names`. */
#define VERDICT_NAMES 7
static const char dictionary[] =
	"R_DKIM_ALLOW(-0.20)[R_SPF_ALLOW(-0.20)[+ip4:DMARC_POLICY_ALLOW(-0.50)["
	"MIME_GOOD(-0.10)[multipart/alternative,text/plain];\r\n\t"
	"ARC_NA(0.00)[];\r\n\tFROM_HAS_DN(0.00)[];\r\n\tFROM_EQ_ENVFROM"
	"RCPT_COUNT_ONE RCVD_TLS_LAST TO_MATCH_ENVRCPT_ALL DKIM_TRACE ASN("
	" required=5.0 tests=BAYES_00,DKIM_SIGNED,DKIM_VALID_AU,HTML_MESSAGE,"
	"SPF_HELO_NONE,SPF_PASS,RCVD_IN_DNSWL_ autolearn=ham autolearn_force=no"
	" version=Debian amavisd-new at clamav-milter "
	"Pass (mailfrom) identity=mailfrom; client-ip=; helo=; envelope-from="
	" designates as permitted sender) receiver="
	"dkim=pass (2048-bit key; unprotected) header.d= header.i=@ header.s="
	" header.a=rsa-sha256 header.b=;\r\n\tspf=pass (domain of "
	"smtp.mailfrom=;\r\n\tdmarc=pass (policy=none) header.from=";

/* The predicted lines. */
enum line {
	LINE_DATE,
	LINE_SUBJECT,
	LINE_MESSAGE_ID,
	LINE_MESSAGE_ID_TOO, /* in another spelling */
	LINE_IN_REPLY_TO,
	LINE_REFERENCES,
	LINE_FROM,
	LINE_SENDER,
	LINE_REPLY_TO,
	LINE_TO,
	LINE_CC,
	LINE_TYPE,
	LINE_ENCODING,
	LINES,
};

/* The first code of each kind. */
enum code {
	CODE_WORD = 0,
	CODE_LITERAL = CODE_WORD + ARRAY_LEN(words),
	CODE_ESCAPE = 0x7f,
	CODE_NAME,
	CODE_LINE = CODE_NAME + ARRAY_LEN(names),
	CODE_PREFIX = CODE_LINE + LINES,
	CODE_RESUME = CODE_PREFIX + LINES,
	CODE_ITEM = CODE_RESUME + RESUME_SKIPS,
	CODE_LONG = CODE_ITEM + ITEM_SKIPS,
	CODE_FAR = CODE_LONG + LONG_PAGES,
	CODE_SHORT,
	CODE_END = CODE_SHORT + SHORT_LENGTHS * SHORT_PAGES,
};

_Static_assert(CODE_LITERAL == ' ' && CODE_END == 256, "each byte is a code");

struct window {
	struct buf *bytes;
	size_t lines[LINES + 1]; /* where each begins; the last: CRLF */
	size_t text;             /* where that begins */
	size_t resume;           /* where the last copy has ended */
};

/* ---- the prediction ---- */

static void predict(struct buf *out, struct slice text)
{
	buf_add_slice(out, slice_first(text, PREDICTED_MAX - out->len));
}

static bool has_any(struct slice text, const char *set)
{
	for (; *set; set++)
		if (text.len > 0 && memchr(text.data, *set, text.len))
			return true;
	return false;
}

static void predict_quoted(struct buf *out, struct slice text, const char *set)
{
	bool is_quoted = has_any(text, set);

	if (is_quoted)
		predict(out, SLICE_LIT("\""));
	predict(out, text);
	if (is_quoted)
		predict(out, SLICE_LIT("\""));
}

static void predict_text(struct buf *out, const char *name, struct slice value)
{
	if (value.len == 0)
		return;
	predict(out, slice_str(name));
	predict(out, value);
}

static void predict_list(struct buf *out, const char *name,
			 const struct mail_address *list)
{
	for (const struct mail_address *a = list; a; a = a->next) {
		predict(out, slice_str(a == list ? name : ", "));
		if (a->name.len > 0) {
			predict_quoted(out, a->name, ".,@(");
			predict(out, SLICE_LIT(" <"));
		}
		predict(out, a->mailbox);
		predict_text(out, "@", a->host);
		if (a->name.len > 0)
			predict(out, SLICE_LIT(">"));
	}
}

static void predict_type(struct buf *out, const struct mime_part *root)
{
	predict_text(out, "\r\nContent-Type: ", root->type);
	predict_text(out, "/", root->subtype);
	for (uint32_t i = 0; i < root->params.count; i++) {
		predict_text(out, "; ", root->params.list[i].name);
		predict(out, SLICE_LIT("="));
		predict_quoted(out, root->params.list[i].value, "=/");
	}
}

static void predict_lines(struct window *w, const struct mime_part *root)
{
	const struct mail_envelope *env = root->envelope;
	const struct {
		const char *name;
		struct slice text;
		const struct mail_address *list;
	} lines[LINES] = {
		[LINE_DATE] = { "\r\nDate: ", .text = env->date },
		[LINE_SUBJECT] = { "\r\nSubject: ", .text = env->subject },
		[LINE_MESSAGE_ID] = { "\r\nMessage-ID: ",
				      .text = env->message_id },
		[LINE_MESSAGE_ID_TOO] = { "\r\nMessage-Id: ",
					  .text = env->message_id },
		[LINE_IN_REPLY_TO] = { "\r\nIn-Reply-To: ",
				       .text = env->in_reply_to },
		[LINE_REFERENCES] = { "\r\nReferences: ",
				      .text = env->in_reply_to },
		[LINE_FROM] = { "\r\nFrom: ", .list = env->from },
		[LINE_SENDER] = { "\r\nSender: ", .list = env->sender },
		[LINE_REPLY_TO] = { "\r\nReply-To: ", .list = env->reply_to },
		[LINE_TO] = { "\r\nTo: ", .list = env->to },
		[LINE_CC] = { "\r\nCc: ", .list = env->cc },
		[LINE_ENCODING] = { "\r\nContent-Transfer-Encoding: ",
				    .text = root->encoding },
	};

	for (unsigned i = 0; i < LINES; i++) {
		w->lines[i] = w->bytes->len;
		predict_text(w->bytes, lines[i].name, lines[i].text);
		predict_list(w->bytes, lines[i].name, lines[i].list);
		if (i == LINE_TYPE)
			predict_type(w->bytes, root);
	}
	w->lines[LINES] = w->bytes->len;
}

static void window_init(struct window *w, const struct mime_part *root,
			struct buf *bytes)
{
	*w = (struct window){ .bytes = bytes };
	buf_clear(bytes);
	(void)buf_reserve(bytes, WINDOW_USUAL);
	buf_add(bytes, dictionary, sizeof(dictionary) - 1);
	predict_lines(w, root);
	buf_add_str(bytes, "\r\n");
	w->text = bytes->len;
}

static size_t line_length(const struct window *w, unsigned line)
{
	return w->lines[line + 1] - w->lines[line];
}

/* What ITEM copies of the predicted lines. */
static size_t item_length(const struct window *w, size_t from)
{
	const uint8_t *data = w->bytes->data;
	size_t end = from;

	while (end < w->lines[LINES] && data[end] != '\r')
		if (data[end++] == ',')
			break;
	return end - from;
}

/* ---- packing ---- */

/* A code with the bytes that follow it. */
struct choice {
	uint8_t bytes[4];
	size_t cost; /* of `bytes` */
	size_t len;  /* that it stands for */
	size_t from; /* of a copy; else 0 */
};

struct packer {
	struct window window; /* has all of the text */
	struct slice all;
	size_t at;      /* the next byte to pack */
	size_t end;     /* of its field, which no copy crosses */
	bool has_lines; /* the chains have the predicted lines */
	bool has_dictionary;
	uint32_t words_by_first[CODE_ESCAPE]; /* a bit for each word */
	uint16_t heads[1 << HASH_BITS];
	uint16_t *chain; /* for each place, an earlier one; 0: none */
	struct choice best;
};

/* Reads four bytes, which is faster, and hashes three of them. */
static unsigned hash_at(const uint8_t *data)
{
	uint32_t four;

	memcpy(&four, data, sizeof(four));
	return (four << 8) * UINT32_C(2654435761) >> (32 - HASH_BITS);
}

/* Puts these places into the chains; each at most once. */
static void index_places(struct packer *p, size_t from, size_t end)
{
	const uint8_t *data = p->all.data;
	uint16_t *chain = p->chain;

	if (end > p->all.len - sizeof(uint32_t))
		end = p->all.len - sizeof(uint32_t);
	for (; from < end; from++) {
		uint16_t *head = &p->heads[hash_at(data + from)];

		chain[from] = *head;
		*head = (uint16_t)from;
	}
}

/* `from` is before the next byte to pack. */
static size_t common_length(const struct packer *p, size_t from, size_t max)
{
	const uint8_t *data = p->all.data;
	size_t len = 0;

	if (max > p->end - p->at)
		max = p->end - p->at;
	while (len + sizeof(uint64_t) <= max &&
	       !memcmp(data + from + len, data + p->at + len, sizeof(uint64_t)))
		len += sizeof(uint64_t);
	while (len < max && data[from + len] == data[p->at + len])
		len++;
	return len;
}

/* The one that saves most wins, and of equal ones the first. */
static void offer(struct packer *p, struct choice choice)
{
	if (choice.len > 0 &&
	    choice.len + p->best.cost > p->best.len + choice.cost)
		p->best = choice;
}

static void offer_word(struct packer *p, struct slice word, size_t code)
{
	if (word.len <= p->all.len - p->at &&
	    word.data[word.len - 1] == p->all.data[p->at + word.len - 1] &&
	    !memcmp(word.data, p->all.data + p->at, word.len))
		offer(p, (struct choice){ { (uint8_t)code }, 1, word.len, 0 });
}

static void offer_words(struct packer *p, uint8_t first)
{
	uint32_t left = first < CODE_ESCAPE ? p->words_by_first[first] : 0;

	for (; left != 0; left &= left - 1) {
		unsigned i = (unsigned)__builtin_ctz(left);

		offer_word(p, words[i], CODE_WORD + i);
	}
}

static void offer_names(struct packer *p, uint8_t initial)
{
	offer_word(p, names[0], CODE_NAME);
	for (size_t i = 1; i < ARRAY_LEN(names); i++)
		if (names[i].data[INITIAL] == initial)
			offer_word(p, names[i], CODE_NAME + i);
}

static void offer_lines(struct packer *p, uint8_t initial)
{
	for (unsigned i = 0; i < LINES; i++) {
		size_t from = p->window.lines[i];
		size_t whole = line_length(&p->window, i);
		size_t len;

		if (whole <= INITIAL || p->all.data[from + INITIAL] != initial)
			continue;
		len = common_length(p, from, whole);
		if (len == whole)
			offer(p, (struct choice){ { (uint8_t)(CODE_LINE + i) },
						  1,
						  len,
						  from });
		if (len > LENGTH_MAX)
			len = LENGTH_MAX;
		offer(p, (struct choice){
				 { (uint8_t)(CODE_PREFIX + i), (uint8_t)len },
				 2,
				 len,
				 from });
	}
}

static void offer_resumes(struct packer *p)
{
	for (unsigned skip = 0; skip < RESUME_SKIPS; skip++) {
		size_t from = p->window.resume + skip;
		size_t len;
		size_t item;

		if (from >= p->at || p->all.data[from] != p->all.data[p->at])
			continue;
		len = common_length(p, from, LENGTH_MAX);
		item = skip < ITEM_SKIPS && len > 1
			       ? item_length(&p->window, from)
			       : SIZE_MAX;
		if (item <= len)
			offer(p,
			      (struct choice){ { (uint8_t)(CODE_ITEM + skip) },
					       1,
					       item,
					       from });
		offer(p, (struct choice){ { (uint8_t)(CODE_RESUME + skip),
					    (uint8_t)len },
					  2,
					  len,
					  from });
	}
}

static void offer_copy(struct packer *p, size_t from, size_t len)
{
	size_t page = (p->at - from) >> 8;
	uint8_t low = (uint8_t)(p->at - from);
	struct choice copy = {
		{ CODE_FAR, low, (uint8_t)page, (uint8_t)len }, 4, len, from
	};

	if (page < SHORT_PAGES && len < SHORT_MIN + SHORT_LENGTHS) {
		copy.bytes[0] = (uint8_t)(CODE_SHORT + page +
					  (len - SHORT_MIN) * SHORT_PAGES);
		copy.cost = 2;
	} else if (page < LONG_PAGES) {
		copy.bytes[0] = (uint8_t)(CODE_LONG + page);
		copy.bytes[2] = (uint8_t)len;
		copy.cost = 3;
	}
	offer(p, copy);
}

static void offer_copies(struct packer *p)
{
	size_t from;

	if (p->end - p->at < SHORT_MIN || p->all.len - p->at < sizeof(uint32_t))
		return;
	if (!p->has_lines)
		index_places(p, p->window.lines[0], p->window.lines[LINES]);
	p->has_lines = true;
	from = p->heads[hash_at(p->all.data + p->at)];
	for (unsigned i = 0; i < CHAIN_MAX && from > 0; i++) {
		size_t len = common_length(p, from, LENGTH_MAX);

		if (len >= SHORT_MIN)
			offer_copy(p, from, len);
		from = p->chain[from];
	}
}

/* The first CR after `at` that begins no fold. */
static size_t field_end(struct slice all, size_t at)
{
	do
		at += 1 + slice_find(slice_from(all, at + 1), '\r');
	while (at + 2 < all.len &&
	       (all.data[at + 2] == ' ' || all.data[at + 2] == '\t'));
	return at;
}

static void choose(struct packer *p)
{
	uint8_t byte = p->all.data[p->at];

	if (byte >= CODE_LITERAL && byte < CODE_ESCAPE)
		p->best = (struct choice){ { byte }, 1, 1, 0 };
	else
		p->best = (struct choice){ { CODE_ESCAPE, byte }, 2, 1, 0 };
	if (p->at >= p->end) {
		uint8_t initial = p->at + INITIAL < p->all.len
					  ? p->all.data[p->at + INITIAL]
					  : 0;

		p->end = field_end(p->all, p->at);
		offer_lines(p, initial);
		if (p->at + p->best.len == p->end && p->best.from > 0 &&
		    p->best.cost == 1)
			return;
		offer_names(p, initial);
	}
	offer_words(p, byte);
	offer_resumes(p);
	offer_copies(p);
}

static void advance(struct packer *p)
{
	unsigned code = p->best.bytes[0];

	if (p->best.from > 0)
		p->window.resume = p->best.from + p->best.len;
	if (p->best.from == 0 || p->best.len <= INDEXED_MAX)
		index_places(p, p->at, p->at + p->best.len);
	p->at += p->best.len;
	if (code >= CODE_LINE - VERDICT_NAMES && code < CODE_LINE &&
	    !p->has_dictionary) {
		index_places(p, 0, p->window.lines[0]);
		p->has_dictionary = true;
	}
}

void field_codec_pack(const struct mime_part *root, struct slice text,
		      struct buf *out)
{
	struct packer p = { .at = 0 };
	struct buf bytes = { 0 };

	MUST(text.len <= FIELD_CODEC_TEXT_MAX);
	for (unsigned i = 0; i < ARRAY_LEN(words); i++)
		p.words_by_first[words[i].data[0]] |= UINT32_C(1) << i;
	window_init(&p.window, root, &bytes);
	buf_add_slice(&bytes, text);
	p.all = buf_slice(&bytes);
	p.chain = mem_alloc(bytes.len * sizeof(*p.chain));
	p.at = p.window.lines[LINES];
	while (p.at < bytes.len) {
		choose(&p);
		memcpy(buf_reserve(out, sizeof(p.best.bytes)), p.best.bytes,
		       sizeof(p.best.bytes));
		out->len += p.best.cost;
		advance(&p);
	}
	mem_free(p.chain);
	buf_fini(&bytes);
}

/* ---- unpacking ---- */

/* The copy may overlap what it appends. */
static bool copy(struct window *w, size_t from, size_t len)
{
	uint8_t *to = buf_reserve(w->bytes, len);

	if (from >= w->bytes->len)
		return false;
	if (from + len <= w->bytes->len)
		memcpy(to, w->bytes->data + from, len);
	else
		for (size_t i = 0; i < len; i++)
			to[i] = w->bytes->data[from + i];
	w->bytes->len += len;
	w->resume = from + len;
	return true;
}

static bool unpack_distant(struct window *w, size_t code, struct unpack *in)
{
	size_t distance = unpack_u8(in);
	size_t page;
	size_t len;

	if (code >= CODE_SHORT) {
		page = (code - CODE_SHORT) % SHORT_PAGES;
		len = (code - CODE_SHORT) / SHORT_PAGES + SHORT_MIN;
	} else {
		page = code == CODE_FAR ? unpack_u8(in) : code - CODE_LONG;
		len = unpack_u8(in);
	}
	distance += page << 8;
	return distance <= w->bytes->len &&
	       copy(w, w->bytes->len - distance, len);
}

static bool unpack_copy(struct window *w, unsigned code, struct unpack *in)
{
	size_t from;

	if (code < CODE_PREFIX)
		return copy(w, w->lines[code - CODE_LINE],
			    line_length(w, code - CODE_LINE));
	if (code < CODE_RESUME)
		return copy(w, w->lines[code - CODE_PREFIX], unpack_u8(in));
	if (code < CODE_ITEM)
		return copy(w, w->resume + code - CODE_RESUME, unpack_u8(in));
	if (code >= CODE_LONG)
		return unpack_distant(w, code, in);
	from = w->resume + code - CODE_ITEM;
	return copy(w, from, item_length(w, from));
}

static bool unpack_code(struct window *w, struct unpack *in)
{
	uint8_t code = unpack_u8(in);

	if (code < CODE_LITERAL)
		buf_add_slice(w->bytes, words[code - CODE_WORD]);
	else if (code < CODE_ESCAPE)
		buf_add_octet(w->bytes, code);
	else if (code == CODE_ESCAPE)
		buf_add_octet(w->bytes, unpack_u8(in));
	else if (code < CODE_LINE)
		buf_add_slice(w->bytes, names[code - CODE_NAME]);
	else
		return unpack_copy(w, code, in);
	return true;
}

bool field_codec_unpack(const struct mime_part *root, struct slice packed,
			struct buf *out)
{
	struct unpack in = unpack_of(packed);
	struct window w;
	bool is_valid = true;

	window_init(&w, root, out);
	out->len = w.lines[LINES]; /* the first code has the CRLF */
	while (is_valid && in.rest.len > 0)
		is_valid = unpack_code(&w, &in) &&
			   out->len <= w.text + FIELD_CODEC_TEXT_MAX;
	is_valid = is_valid && unpack_end(&in) && out->len >= w.text;
	buf_drop(out, is_valid ? w.text : out->len);
	return is_valid;
}
