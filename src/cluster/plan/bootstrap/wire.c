/*
 * The messages of wire.h: a magic number, the payload, and an HMAC.
 */
#include "cluster/plan/bootstrap/wire.h"

#include <string.h>

#include "base/text/printable.h"
#include "cluster/directory/members/roles.h"
#include "raft/apply/codec.h"

/* A request with a token begins with a small version number. */
#define MAGIC "\376boot"
#define WIRE_VERSION 1
#define PAYLOAD_MAX 1024 /* bytes: a name, an address and a zone */

/* ---- the secret ---- */

static bool is_space(uint8_t byte)
{
	return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

bool bootstrap_secret_parse(struct slice file, struct sha256 *key_r)
{
	struct sha256_state *hash = sha256_new();
	bool seen[UINT8_MAX + 1] = { false };
	size_t variety = 0;
	size_t length = 0;

	for (size_t i = 0; i < file.len; i++) {
		if (is_space(file.data[i]))
			continue;
		sha256_add(hash, slice_of(&file.data[i], 1));
		length++;
		variety += !seen[file.data[i]];
		seen[file.data[i]] = true;
	}
	sha256_finish(&hash, key_r);
	return length >= BOOTSTRAP_SECRET_MIN &&
	       variety >= BOOTSTRAP_SECRET_VARIETY;
}

/* ---- proofs ---- */

static void prove(const struct bootstrap_channel *channel,
		  enum bootstrap_direction direction, struct slice payload,
		  struct sha256 *proof_r)
{
	struct buf text = { 0 };

	buf_add_str(&text, MAGIC);
	buf_add_octet(&text, (uint8_t)direction);
	buf_add_slice(&text, sha256_slice(&channel->client));
	buf_add_slice(&text, sha256_slice(&channel->server));
	buf_add_slice(&text, payload);
	hmac_sha256(sha256_slice(&channel->secret), buf_slice(&text), proof_r);
	buf_fini(&text);
}

bool bootstrap_is_sealed(struct slice message)
{
	return message.len >= strlen(MAGIC) + SHA256_SIZE &&
	       slice_has_prefix(message, SLICE_LIT(MAGIC));
}

void bootstrap_seal(const struct bootstrap_channel *channel,
		    enum bootstrap_direction direction, struct slice payload,
		    struct buf *out)
{
	struct sha256 proof;

	prove(channel, direction, payload, &proof);
	buf_add_str(out, MAGIC);
	buf_add_slice(out, payload);
	buf_add_slice(out, sha256_slice(&proof));
}

bool bootstrap_unseal(const struct bootstrap_channel *channel,
		      enum bootstrap_direction direction, struct slice message,
		      struct slice *payload_r)
{
	struct sha256 proof;
	struct slice rest;

	if (!bootstrap_is_sealed(message))
		return false;
	rest = slice_from(message, strlen(MAGIC));
	*payload_r = slice_first(rest, rest.len - SHA256_SIZE);
	prove(channel, direction, *payload_r, &proof);
	return secret_eq(sha256_slice(&proof),
			 slice_from(rest, payload_r->len));
}

/* ---- payloads ---- */

static void request_fields(struct codec *codec,
			   struct bootstrap_request *request)
{
	codec_version(codec, WIRE_VERSION);
	codec_bool(codec, &request->joins);
	if (!request->joins)
		codec_bool(codec, &request->reminds);
	if (!request->joins && !request->reminds)
		return;
	codec_bytes(codec, &request->name, DIRECTORY_NODE_NAME_MAX);
	codec_want(codec, directory_node_name_ok(request->name));
	if (!request->joins)
		return;
	codec_bool(codec, &request->is_named);
	codec_bytes(codec, &request->address, DIRECTORY_ADDRESS_MAX);
	codec_bits(codec, &request->roles,
		   DIRECTORY_ROLES_ALL | DIRECTORY_ROLE_WITNESS);
	codec_bytes(codec, &request->zone, DIRECTORY_ZONE_MAX);
	codec_var32(codec, &request->feature_level);
	codec_bool(codec, &request->is_guessed);
	codec_want(codec, request->address.len > 0);
	codec_want(codec,
		   printable_span(request->address) == request->address.len);
	codec_want(codec, directory_zone_ok(request->zone));
	codec_want(codec, !(request->roles & DIRECTORY_ROLE_WITNESS) ||
				  request->roles == ROLES_WITNESS);
}

enum err bootstrap_request_encode(const struct bootstrap_request *request,
				  struct buf *out)
{
	struct codec codec = codec_encoder(out, PAYLOAD_MAX);
	struct bootstrap_request copy = *request;

	request_fields(&codec, &copy);
	return codec_end(&codec);
}

enum err bootstrap_request_decode(struct slice bytes,
				  struct bootstrap_request *request_r)
{
	struct codec codec = codec_decoder(bytes, NULL);

	*request_r = (struct bootstrap_request){ 0 };
	request_fields(&codec, request_r);
	return codec_end(&codec);
}

static void state_fields(struct codec *codec, struct bootstrap_state *state,
			 struct slice *cluster)
{
	codec_version(codec, WIRE_VERSION);
	state->phase = codec_enum(codec, state->phase, BOOTSTRAP_BLANK,
				  BOOTSTRAP_ADMITS);
	state->position =
		codec_enum(codec, state->position, 0, BOOTSTRAP_MEMBERS_MAX);
	codec_hash(codec, &state->list);
	codec_bytes(codec, cluster, BOOTSTRAP_CLUSTER_SIZE);
	codec_want(codec, printable_span(*cluster) == cluster->len);
	codec_want(codec,
		   (cluster->len > 0) == (state->phase >= BOOTSTRAP_MEMBER));
}

enum err bootstrap_state_encode(const struct bootstrap_state *state,
				struct buf *out)
{
	struct codec codec = codec_encoder(out, PAYLOAD_MAX);
	struct slice cluster = slice_str(state->cluster);
	struct bootstrap_state copy = *state;

	state_fields(&codec, &copy, &cluster);
	return codec_end(&codec);
}

enum err bootstrap_state_decode(struct slice bytes,
				struct bootstrap_state *state_r)
{
	struct codec codec = codec_decoder(bytes, NULL);
	struct slice cluster = SLICE_NONE;
	enum err err;

	*state_r = (struct bootstrap_state){ 0 };
	state_fields(&codec, state_r, &cluster);
	err = codec_end(&codec);
	if (!err && cluster.len > 0)
		memcpy(state_r->cluster, cluster.data, cluster.len);
	return err;
}
