/*
 * The requests of an order (acme.h), in the order of RFC 8555 section 7.1:
 *
 *   DIRECTORY -> ACCOUNT [-> CONTACT] -> NEW_ORDER
 *     for each name: AUTHORIZATION [-> CHALLENGE -> AUTHORIZATION ...]
 *   -> ORDER ... -> FINALIZE [-> ORDER ...] -> DOWNLOAD
 *
 * An inquiry is DIRECTORY -> RENEWAL_INFO.
 *
 * An error ends the order, except for a refused nonce, name or `replaces`, a
 * short Retry-After, and a passing failure once the certificate may exist,
 * which counts against rate limits.
 */
#include "server/certificate/acme.h"

#include "base/digest.h"
#include "base/panic.h"
#include "base/text/ascii.h"
#include "base/text/base64.h"
#include "io/tls/tls_key.h"
#include "jmap/message/dates.h"

#define REPEATS_MAX 10 /* of one request */
#define POLL_MS 1000   /* and this much more each time */
#define POLL_MAX_MS 5000
#define PAUSE_MAX_MS 60000 /* a longer Retry-After ends the order */
#define REASON_MAX 300     /* bytes about the first invalid name */
#define NONCE_MAX 512      /* bytes */

#define ERROR_PREFIX "urn:ietf:params:acme:error:"

enum phase {
	DIRECTORY,
	ACCOUNT,
	CONTACT,
	NEW_ORDER,
	AUTHORIZATION,
	CHALLENGE,
	ORDER,
	FINALIZE,
	DOWNLOAD,
	RENEWAL_INFO
};

/* ---- JSON ---- */

static const char *text_of(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static bool has_status(const json_t *object, const char *status)
{
	return strcmp(text_of(object, "status"), status) == 0;
}

/* In the form that a thumbprint needs (RFC 7638 section 3). */
static void add_json(const json_t *value, struct buf *out)
{
	MUST(json_dump_callback(value, buf_add_piece, out,
				JSON_COMPACT | JSON_SORT_KEYS) == 0);
}

static json_t *encoded(struct slice bytes)
{
	struct buf text = { 0 };
	json_t *value;

	base64url_encode(bytes, &text);
	value = json_string(buf_cstr(&text));
	buf_fini(&text);
	return value;
}

static bool is_base64url(struct slice text, size_t max)
{
	return ascii_is_name(text, "-_") && text.len <= max;
}

bool acme_is_token(struct slice text)
{
	return is_base64url(text, ACME_TOKEN_MAX);
}

/* The authority must not lead a node to a local service without TLS. */
static bool is_url(const char *text)
{
	return ascii_is_word(slice_str(text), "") &&
	       slice_has_prefix_nocase(slice_str(text), SLICE_LIT("https://"));
}

/* ---- failures ---- */

static void clean(struct buf *text, size_t max)
{
	if (text->len > max)
		text->len = max;
	for (size_t i = 0; i < text->len; i++)
		if (!ascii_is_printable(text->data[i]))
			text->data[i] = '?';
}

static void fail(struct acme_order *order, const char *fmt, ...)
	printf_like(2, 3);

static void fail(struct acme_order *order, const char *fmt, ...)
{
	struct buf *problem = &order->problem;
	va_list args;

	va_start(args, fmt);
	buf_vprintf(problem, fmt, args);
	va_end(args);
	clean(problem, ACME_PROBLEM_MAX);
	order->outcome = ACME_FAILED;
}

/* A problem document (section 6.7), or else `otherwise`. */
static void add_reason(const json_t *problem, const char *otherwise,
		       struct buf *out)
{
	const json_t *first =
		json_array_get(json_object_get(problem, "subproblems"), 0);
	const char *type = text_of(problem, "type");

	if (slice_has_prefix(slice_str(type), SLICE_LIT(ERROR_PREFIX)))
		type += strlen(ERROR_PREFIX);
	if (!*type)
		buf_add_str(out, otherwise);
	else
		buf_printf(out, "%s: %s%s%s", type, text_of(problem, "detail"),
			   first ? "; " : "", text_of(first, "detail"));
}

static void fail_with(struct acme_order *order, const char *what,
		      const json_t *problem, const char *otherwise)
{
	struct buf reason = { 0 };

	add_reason(problem, otherwise, &reason);
	fail(order, "%s: %s", what, buf_cstr(&reason));
	buf_fini(&reason);
}

/* False: the identifier in `subject` is no name that is still in the order. */
static bool note_invalid(struct acme_order *order, const json_t *subject,
			 const json_t *problem, const char *otherwise)
{
	const struct settings_domains *names = &order->settings->names;
	const char *name =
		text_of(json_object_get(subject, "identifier"), "value");
	size_t at = slice_index_nocase(
		slice_str(name), (const char *const *)names->at, names->count);

	if (at >= names->count ||
	    !((order->ordered & ~order->invalid) >> at & 1))
		return false;
	if (order->invalid) {
		buf_printf(&order->refusal, "; nor %s", name);
	} else {
		buf_printf(&order->refusal, "cannot validate %s: ", name);
		add_reason(problem, otherwise, &order->refusal);
	}
	clean(&order->refusal, order->invalid ? ACME_PROBLEM_MAX : REASON_MAX);
	order->invalid |= 1U << at;
	return true;
}

/* ---- requests ---- */

/* The flattened JWS of section 6.2. */
static void sign(struct acme_order *order)
{
	json_t *header = json_pack("{ss ss ss}", "alg", "ES256", "nonce",
				   buf_cstr(&order->nonce), "url",
				   buf_cstr(&order->url));
	struct buf text = { 0 }, signature = { 0 };
	json_t *jws;

	if (order->phase == ACCOUNT)
		json_object_set(header, "jwk", order->jwk);
	else
		json_object_set_new(header, "kid",
				    json_string(buf_cstr(&order->account_url)));
	add_json(header, &text);
	jws = json_pack("{so so}", "protected", encoded(buf_slice(&text)),
			"payload", encoded(buf_slice(&order->payload)));
	buf_clear(&text);
	buf_printf(&text, "%s.%s", text_of(jws, "protected"),
		   text_of(jws, "payload"));
	io_tls_key_sign(order->account_key, buf_slice(&text), &signature);
	json_object_set_new(jws, "signature", encoded(buf_slice(&signature)));
	add_json(jws, &order->request.body);
	json_decref(jws);
	json_decref(header);
	buf_fini(&text);
	buf_fini(&signature);
}

/* Makes the request of this phase, or first the one for a nonce. */
static void emit(struct acme_order *order)
{
	order->awaits_nonce = order->nonce.len == 0;
	if (order->awaits_nonce) {
		buf_set(&order->request.url,
			slice_str(text_of(order->directory, "newNonce")));
		return;
	}
	buf_set(&order->request.url, slice_str(buf_cstr(&order->url)));
	sign(order);
	buf_clear(&order->nonce);
}

/* Takes `payload` over. NULL only reads (POST-as-GET, section 6.3). */
static void post(struct acme_order *order, enum phase phase, const char *url,
		 json_t *payload)
{
	buf_clear(&order->payload);
	if (payload)
		add_json(payload, &order->payload);
	json_decref(payload);
	if (!url || !is_url(url)) {
		fail(order, "the authority's response lacks an https:// URL");
		return;
	}
	order->phase = phase;
	order->repeats = 0;
	buf_set(&order->url, slice_str(url));
	emit(order);
}

static void pause_for(struct acme_order *order,
		      const struct acme_response *response)
{
	uint64_t ms = (uint64_t)++order->polls * POLL_MS;

	if (ms > POLL_MAX_MS)
		ms = POLL_MAX_MS;
	order->request.delay_ms =
		response->retry_after_ms > ms ? response->retry_after_ms : ms;
}

/* ---- the phases ---- */

static json_t *contacts_of(const struct settings_acme *settings)
{
	return settings->email ? json_pack("[s+]", "mailto:", settings->email)
			       : json_array();
}

static bool is_inquiry(const struct acme_order *order)
{
	return !order->jwk;
}

/* RFC 9773 section 4.1 */
static void ask_for_window(struct acme_order *order)
{
	const char *url = text_of(order->directory, "renewalInfo");
	struct slice base = slice_str(url);

	if (!is_url(url)) {
		fail(order, "the authority has no renewal information");
		return;
	}
	(void)slice_cut_end(&base, '/');
	order->phase = RENEWAL_INFO;
	buf_set(&order->request.url, base);
	buf_printf(&order->request.url, "/%s", order->cert_id);
}

static uint64_t time_of(const json_t *window, const char *key)
{
	int64_t seconds;

	if (!jmap_utc_date_parse(slice_str(text_of(window, key)), &seconds))
		return 0;
	return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}

static void on_window(struct acme_order *order,
		      const struct acme_response *response, json_t *body)
{
	const json_t *window = json_object_get(body, "suggestedWindow");

	order->window_start_ms = time_of(window, "start");
	order->window_end_ms = time_of(window, "end");
	if (order->window_start_ms == 0 ||
	    order->window_end_ms <= order->window_start_ms) {
		fail(order, "the renewal information has no valid window");
		return;
	}
	order->retry_after_ms = response->retry_after_ms;
	order->outcome = ACME_ADVISED;
}

static void on_directory(struct acme_order *order,
			 const struct acme_response *response unused_arg,
			 json_t *body)
{
	const json_t *meta = json_object_get(body, "meta");

	order->directory = json_incref(body);
	if (is_inquiry(order))
		ask_for_window(order);
	else if (!is_url(text_of(body, "newNonce")))
		fail(order, "tls.acme.directory is not an ACME directory");
	else if (json_is_true(json_object_get(meta, "externalAccountRequired")))
		fail(order, "the authority needs an external account binding; "
			    "use another ACME client, with `murderctl "
			    "certificate install` as its hook");
	else
		post(order, ACCOUNT, text_of(body, "newAccount"),
		     json_pack("{sb so}", "termsOfServiceAgreed",
			       (int)order->settings->agrees_to_terms, "contact",
			       contacts_of(order->settings)));
}

/* RFC 9773 section 5 */
static bool replaces(const struct acme_order *order)
{
	return *order->cert_id &&
	       json_object_get(order->directory, "renewalInfo");
}

static void place_order(struct acme_order *order,
			const struct acme_response *response unused_arg,
			json_t *body unused_arg)
{
	const struct settings_domains *names = &order->settings->names;
	json_t *identifiers = json_array();

	order->ordered = acme_all_names(order->settings) & ~order->invalid;
	for (unsigned i = 0; i < names->count; i++)
		if (order->ordered >> i & 1)
			json_array_append_new(
				identifiers, json_pack("{ss ss}", "type", "dns",
						       "value", names->at[i]));
	post(order, NEW_ORDER, text_of(order->directory, "newOrder"),
	     json_pack("{so ss*}", "identifiers", identifiers, "replaces",
		       replaces(order) ? order->cert_id : NULL));
}

/* Status 200: the account exists, and has kept its old contact. */
static void on_account(struct acme_order *order,
		       const struct acme_response *response, json_t *body)
{
	json_t *contacts = contacts_of(order->settings);
	const json_t *known = json_object_get(body, "contact");

	buf_set(&order->account_url, slice_str(response->location));
	if (!is_url(response->location))
		fail(order, "the authority has not named the account's URL");
	else if (response->status == 200 && known &&
		 !json_equal(known, contacts))
		post(order, CONTACT, response->location,
		     json_pack("{sO}", "contact", contacts));
	else
		place_order(order, response, body);
	json_decref(contacts);
}

/* Reads the next authorization, or the order after the last. */
static void authorize(struct acme_order *order)
{
	const json_t *url =
		json_array_get(json_object_get(order->order, "authorizations"),
			       order->authorized);

	if (url)
		post(order, AUTHORIZATION, json_string_value(url), NULL);
	else if (order->ordered & order->invalid)
		order->outcome = ACME_INVALID_NAMES;
	else
		post(order, ORDER, buf_cstr(&order->order_url), NULL);
}

static void on_new_order(struct acme_order *order,
			 const struct acme_response *response, json_t *body)
{
	json_decref(order->order);
	order->order = json_incref(body);
	order->authorized = 0;
	buf_set(&order->order_url, slice_str(response->location));
	authorize(order);
}

static void await_validation(struct acme_order *order,
			     const struct acme_response *response,
			     json_t *body unused_arg)
{
	pause_for(order, response);
	authorize(order);
}

static const json_t *find_http_challenge(const json_t *authorization)
{
	const json_t *all = json_object_get(authorization, "challenges");

	for (size_t i = 0; i < json_array_size(all); i++)
		if (!strcmp(text_of(json_array_get(all, i), "type"), "http-01"))
			return json_array_get(all, i);
	return NULL;
}

static void answer(struct acme_order *order, const json_t *challenge)
{
	struct buf jwk = { 0 };
	struct sha256 thumbprint;

	add_json(order->jwk, &jwk);
	sha256(buf_slice(&jwk), &thumbprint);
	buf_fini(&jwk);
	buf_set(&order->challenge, slice_str(text_of(challenge, "token")));
	buf_add_octet(&order->challenge, '.');
	base64url_encode(sha256_slice(&thumbprint), &order->challenge);
	order->request.publishes = true;
	order->has_answered = true;
	/* An interrupted order may have begun the validation. */
	if (has_status(challenge, "pending"))
		post(order, CHALLENGE, text_of(challenge, "url"),
		     json_object());
	else
		authorize(order);
}

static void on_authorization(struct acme_order *order,
			     const struct acme_response *response, json_t *body)
{
	const char *name =
		text_of(json_object_get(body, "identifier"), "value");
	const json_t *challenge = find_http_challenge(body);
	struct buf what = { 0 };

	buf_printf(&what, "cannot validate %s", name);
	if (has_status(body, "valid") ||
	    (has_status(body, "invalid") &&
	     note_invalid(order, body, json_object_get(challenge, "error"),
			  "invalid"))) {
		order->authorized++;
		order->has_answered = false;
		order->polls = 0;
		authorize(order);
	} else if (!has_status(body, "pending")) {
		fail_with(order, buf_cstr(&what),
			  json_object_get(challenge, "error"),
			  text_of(body, "status"));
	} else if (order->has_answered) {
		await_validation(order, response, body);
	} else if (!acme_is_token(slice_str(text_of(challenge, "token")))) {
		fail(order,
		     "%s: the authority offers no valid HTTP-01 challenge",
		     buf_cstr(&what));
	} else {
		answer(order, challenge);
	}
	buf_fini(&what);
}

static void finalize(struct acme_order *order, const char *url)
{
	const struct settings_domains *names = &order->settings->names;
	char *ordered[ACME_NAMES_MAX];
	struct buf request = { 0 };
	size_t count = 0;

	for (unsigned i = 0; i < names->count; i++)
		if (order->ordered >> i & 1)
			ordered[count++] = names->at[i];
	io_tls_key_request(order->key, ordered, count, &request);
	order->has_finalized = true;
	post(order, FINALIZE, url,
	     json_pack("{so}", "csr", encoded(buf_slice(&request))));
	buf_fini(&request);
}

static void on_order(struct acme_order *order,
		     const struct acme_response *response, json_t *body)
{
	if (has_status(body, "valid")) {
		post(order, DOWNLOAD, text_of(body, "certificate"), NULL);
	} else if (has_status(body, "ready") && order->phase == ORDER) {
		finalize(order, text_of(body, "finalize"));
	} else if (has_status(body, "pending") || has_status(body, "ready") ||
		   has_status(body, "processing")) {
		pause_for(order, response);
		post(order, ORDER, buf_cstr(&order->order_url), NULL);
	} else {
		fail_with(order, "the authority has given up the order",
			  json_object_get(body, "error"), "it names no reason");
	}
}

static void on_download(struct acme_order *order,
			const struct acme_response *response,
			json_t *body unused_arg)
{
	buf_add_slice(&order->chain, response->body);
	order->outcome = ACME_ISSUED;
}

static const struct {
	const char *failure;
	void (*take)(struct acme_order *order,
		     const struct acme_response *response, json_t *body);
} phases[] = {
	[DIRECTORY] = { "cannot read tls.acme.directory", on_directory },
	[ACCOUNT] = { "cannot open an account", on_account },
	[CONTACT] = { "cannot set tls.acme.email", place_order },
	[NEW_ORDER] = { "cannot place the order", on_new_order },
	[AUTHORIZATION] = { "cannot read an authorization", on_authorization },
	[CHALLENGE] = { "cannot start a validation", await_validation },
	[ORDER] = { "cannot read the order", on_order },
	[FINALIZE] = { "cannot finalize the order", on_order },
	[DOWNLOAD] = { "cannot download the certificate", on_download },
	[RENEWAL_INFO] = { "cannot read the renewal information", on_window },
};

/* ---- responses ---- */

/*
 * A refused order may do without a part. Besides alreadyReplaced, an authority
 * refuses `replaces` if another node's account has ordered that certificate.
 */
static bool amend_order(struct acme_order *order, const json_t *problem)
{
	const json_t *parts = json_object_get(problem, "subproblems");

	for (size_t i = 0; i < json_array_size(parts); i++)
		if (note_invalid(order, json_array_get(parts, i),
				 json_array_get(parts, i), "refused"))
			order->outcome = ACME_INVALID_NAMES;
	if (order->outcome == ACME_INVALID_NAMES)
		return true;
	if (!replaces(order))
		return false;
	order->cert_id = "";
	place_order(order, NULL, NULL);
	return true;
}

static bool has_type(const json_t *problem, const char *type)
{
	return strcmp(text_of(problem, "type"), type) == 0;
}

static void take_error(struct acme_order *order,
		       const struct acme_response *response, const json_t *body)
{
	uint64_t wait_ms = response->retry_after_ms;
	bool may_repeat = !is_inquiry(order) && order->repeats++ < REPEATS_MAX;
	bool is_limited = response->status == 429 ||
			  has_type(body, ERROR_PREFIX "rateLimited");
	bool is_down = response->status == 0 || response->status >= 500;
	bool is_brief = (is_limited || is_down) && wait_ms > 0 &&
			wait_ms <= PAUSE_MAX_MS;
	bool may_exist = order->has_finalized &&
			 (is_down || (is_limited && order->phase != FINALIZE));

	if (may_repeat && order->phase != DIRECTORY && wait_ms == 0 &&
	    has_type(body, ERROR_PREFIX "badNonce")) {
		emit(order);
	} else if (may_repeat && (is_brief || may_exist)) {
		pause_for(order, response);
		/* The order's status shows whether FINALIZE has taken effect.
		 */
		if (order->phase == FINALIZE)
			post(order, ORDER, buf_cstr(&order->order_url), NULL);
		else if (order->phase != DIRECTORY)
			emit(order);
	} else if (order->phase != NEW_ORDER || order->awaits_nonce ||
		   is_limited || is_down || wait_ms > 0 ||
		   !amend_order(order, body)) {
		order->retry_after_ms = wait_ms;
		order->may_pass = is_limited || is_down;
		fail_with(order, phases[order->phase].failure, body,
			  response->why);
	}
}

void acme_order_feed(struct acme_order *order,
		     const struct acme_response *response)
{
	json_t *body = json_loadb((const char *)response->body.data,
				  response->body.len, 0, NULL);

	MUST(order->outcome == ACME_SEND);
	order->request.publishes = false;
	order->request.delay_ms = 0;
	buf_clear(&order->request.body);
	if (is_base64url(slice_str(response->nonce), NONCE_MAX))
		buf_set(&order->nonce, slice_str(response->nonce));
	if (response->status < 200 || response->status > 299)
		take_error(order, response, body);
	else if (order->awaits_nonce && order->nonce.len == 0)
		fail(order, "the authority has sent no nonce");
	else if (order->awaits_nonce)
		emit(order);
	else if (!json_is_object(body) && order->phase != DOWNLOAD)
		fail(order, "%s: the response is not a JSON object",
		     phases[order->phase].failure);
	else
		phases[order->phase].take(order, response, body);
	json_decref(body);
}

void acme_inquiry_init(struct acme_order *order,
		       const struct settings_acme *settings,
		       const char *cert_id)
{
	*order = (struct acme_order){ .settings = settings,
				      .cert_id = cert_id,
				      .phase = DIRECTORY };
	buf_set(&order->request.url, slice_str(settings->directory));
}

void acme_order_init(struct acme_order *order,
		     const struct settings_acme *settings,
		     struct slice account_key, struct slice key,
		     const char *cert_id)
{
	struct buf point = { 0 };

	acme_inquiry_init(order, settings, cert_id);
	order->account_key = account_key;
	order->key = key;
	MUST(io_tls_key_point(account_key, &point));
	order->jwk = json_pack(
		"{ss ss so so}", "kty", "EC", "crv", "P-256", "x",
		encoded(slice_first(buf_slice(&point), IO_TLS_COORDINATE_SIZE)),
		"y",
		encoded(slice_from(buf_slice(&point), IO_TLS_COORDINATE_SIZE)));
	buf_fini(&point);
}

void acme_order_omit(struct acme_order *order)
{
	MUST(order->outcome == ACME_INVALID_NAMES &&
	     order->invalid != acme_all_names(order->settings));
	order->outcome = ACME_SEND;
	place_order(order, NULL, NULL);
}

void acme_order_fini(struct acme_order *order)
{
	buf_fini(&order->request.url);
	buf_fini(&order->request.body);
	buf_fini(&order->challenge);
	buf_fini(&order->chain);
	buf_fini(&order->problem);
	buf_fini(&order->refusal);
	json_decref(order->jwk);
	json_decref(order->directory);
	json_decref(order->order);
	buf_fini(&order->account_url);
	buf_fini(&order->order_url);
	buf_fini(&order->url);
	buf_fini(&order->payload);
	buf_fini(&order->nonce);
	*order = (struct acme_order){ 0 };
}
