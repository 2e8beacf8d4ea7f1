/*
 * The messages about the cluster's certificate. Each begins with its type:
 *
 *   SURVEY                             -> REPORT
 *   REPORT   flags, digest, expiry, findings; older releases end at the digest
 *   REQUEST  digest, a member's key    -> OFFER, from each node that has it
 *   OFFER    the sealed bundle
 *   KEY_OFFER  the sealed secrets key, if the REQUEST had its digest
 *
 * A witness may forward any of them, and a forwarding node can read and forge.
 * So a bundle is sealed to a key that the directory lists for the requester,
 * and is used only if it has the directory's digest. Lost ones are repeated.
 */
#include <stdio.h>

#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/secrets/secrets.h"
#include "io/disk.h"
#include "io/tls/tls_seal.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/small_file.h"
#include "peer/frame.h"
#include "server/certificate/holder_impl.h"
#include "server/certificate/secrets/key_holder.h"
#include "server/certificate/served.h"
#include "server/core/conn/server.h"

#define MEMBER_KEY_FILE "key.pem" /* peers_key.c */

_Static_assert(2 * IO_TLS_BUNDLE_MAX <= PEER_NODE_MAX, "an offer fits");

enum {
	SURVEY = 1,
	REPORT = 2,
	REQUEST = 3,
	OFFER = 4,
	KEY_OFFER = 5
};

enum {
	HOLDS = 1 << 0,
	HAS_OWN_FILES = 1 << 1,
	IS_REFUSED = 1 << 2
};

/* Frees `message`. */
static void send_to(const struct certificate_holder *holder, uint32_t to,
		    struct buf *message)
{
	node_peers_tell(holder->job.node, to, TOLD_CERTIFICATE,
			buf_slice(message));
	buf_fini(message);
}

static struct sha256 unpack_digest(struct unpack *in)
{
	struct slice bytes = unpack_raw(in, SHA256_SIZE);
	struct sha256 digest = { { 0 } };

	if (unpack_ok(in))
		memcpy(digest.octets, bytes.data, SHA256_SIZE);
	return digest;
}

/* ---- who has what ---- */

void certificate_survey(struct certificate_holder *holder)
{
	struct buf message = { 0 };

	pack_u8(&message, SURVEY);
	send_to(holder, 0, &message);
}

static void keep_findings(struct certificate_holding *holding,
			  struct slice text)
{
	(void)snprintf(holding->findings, sizeof(holding->findings), "%.*s",
		       SLICE_FMT(text));
}

static struct certificate_holding
own_holding(const struct certificate_holder *holder)
{
	struct buf text = { 0 };
	struct certificate_holding own = {
		.node = holder->job.node->identity.node,
		.at_ms = job_now_ms(&holder->job),
		.holds = holder->held.pem.len > 0,
		.digest = holder->held.digest,
		.has_own_files = !settings_has_own_certificate(
			holder->job.node->settings),
		.expires_ms = io_tls_expires_ms(holder->job.node->server->tls),
	};

	certificate_describe_served(holder->job.node, IO_TLS_REFUSED, &text);
	own.is_refused = text.len > 0;
	certificate_describe_served(holder->job.node,
				    IO_TLS_EXPIRING | IO_TLS_DOUBTFUL, &text);
	keep_findings(&own, buf_slice(&text));
	buf_fini(&text);
	return own;
}

void certificate_report(struct certificate_holder *holder, uint32_t to)
{
	struct certificate_holding own = own_holding(holder);
	struct buf message = { 0 };

	pack_u8(&message, REPORT);
	pack_u8(&message, (uint8_t)((own.holds ? HOLDS : 0) |
				    (own.has_own_files ? HAS_OWN_FILES : 0) |
				    (own.is_refused ? IS_REFUSED : 0)));
	buf_add_slice(&message, sha256_slice(&own.digest));
	pack_u64(&message, own.expires_ms);
	pack_bytes(&message, slice_str(own.findings));
	send_to(holder, to, &message);
}

/* It replaces the node's last report, or else the oldest. */
static void take_report(struct certificate_holder *holder, uint32_t from,
			struct unpack *in)
{
	struct certificate_holding *place = &holder->others[0];
	uint8_t flags = unpack_u8(in);
	struct sha256 digest = unpack_digest(in);
	struct slice findings;
	uint64_t expires_ms;

	if (!unpack_ok(in))
		return;
	for (size_t i = 1; i < PEERS_MAX && place->node != from; i++)
		if (holder->others[i].node == from ||
		    holder->others[i].at_ms < place->at_ms)
			place = &holder->others[i];
	*place = (struct certificate_holding){
		.node = from,
		.at_ms = job_now_ms(&holder->job),
		.holds = (flags & HOLDS) != 0,
		.digest = digest,
		.has_own_files = (flags & HAS_OWN_FILES) != 0,
		.is_refused = (flags & IS_REFUSED) != 0,
	};
	expires_ms = unpack_u64(in);
	findings = unpack_bytes(in, sizeof(place->findings));
	if (unpack_ok(in) && expires_ms <= INT64_MAX) {
		place->expires_ms = expires_ms;
		keep_findings(place, findings);
	}
	if (place->holds && !certificate_is_held(holder, &digest))
		job_run_within(&holder->job, 0);
}

bool certificate_find_holding(const struct certificate_holder *holder,
			      uint32_t node,
			      struct certificate_holding *holding_r)
{
	*holding_r = own_holding(holder);
	for (size_t i = 0; i < PEERS_MAX && holding_r->node != node; i++)
		*holding_r = holder->others[i];
	return holding_r->node == node;
}

/* ---- the transfer ---- */

enum err transfer_open(const struct node *node, struct transfer *transfer,
		       struct buf *why)
{
	const char *data = node->settings->data;
	struct buf key = { 0 };
	enum err err = small_file_read(io_disk(), data, MEMBER_KEY_FILE,
				       IO_TLS_BUNDLE_MAX, &key);

	if (!err)
		err = io_tls_public_key(buf_slice(&key), &transfer->public_key);
	if (err)
		buf_printf(why, "cannot read %s/" MEMBER_KEY_FILE ": %s", data,
			   err_text(err));
	else if (io_tls_unseal(buf_slice(&key), buf_slice(&transfer->sealed),
			       &transfer->offered))
		secret_fini(&transfer->offered);
	secret_fini(&key);
	return err;
}

void transfer_request(struct node *node, const struct transfer *transfer,
		      const struct sha256 *digest)
{
	struct buf message = { 0 };

	if (transfer->public_key.len == 0 || transfer->sealed.len > 0)
		return;
	pack_u8(&message, REQUEST);
	buf_add_slice(&message, sha256_slice(digest));
	pack_bytes(&message, buf_slice(&transfer->public_key));
	send_to(node->server->certificate, 0, &message);
}

void transfer_fini(struct transfer *transfer)
{
	buf_fini(&transfer->sealed);
	secret_fini(&transfer->offered);
	buf_fini(&transfer->public_key);
}

/* Is it that of the directory's certificate, or of its secrets key? */
static bool is_current(struct store_txn *txn, const struct sha256 *digest)
{
	struct certificate_record record;
	struct secrets_key key;

	secrets_key_read(txn, &key);
	return sha256_eq(&key.digest, digest) ||
	       (certificate_record_read(txn, &record) == ERR_NONE &&
		sha256_eq(&record.digest, digest));
}

/*
 * A directory that names the digest also has the roles that members had when it
 * was recorded, so no read index is needed.
 */
static bool may_have(const struct node *node, uint32_t member,
		     const struct sha256 *digest, struct slice public_key)
{
	struct directory_member row;
	struct store_txn *txn;
	struct sha256 key_hash;
	bool may;

	if (!node_read_begin(node, 0, &txn))
		return false;
	sha256(public_key, &key_hash);
	may = is_current(txn, digest) &&
	      directory_member_find(txn, member, &row) &&
	      row.state != DIRECTORY_MEMBER_REMOVED &&
	      !(row.roles & DIRECTORY_ROLE_WITNESS) &&
	      directory_member_has_key(&row, sha256_slice(&key_hash));
	return node_read_end(&txn) && may;
}

static void take_request(struct certificate_holder *holder, uint32_t from,
			 struct unpack *in)
{
	const struct sealer_key *key = sealer_key(&holder->job.node->sealer);
	struct sha256 digest = unpack_digest(in);
	struct slice public_key = unpack_bytes(in, IO_TLS_PUBLIC_KEY_MAX);
	bool is_key = key && sha256_eq(&key->digest, &digest);
	struct buf message = { 0 };

	if (!unpack_ok(in) ||
	    (!is_key && !certificate_is_held(holder, &digest)) ||
	    !may_have(holder->job.node, from, &digest, public_key))
		return;
	pack_u8(&message, is_key ? KEY_OFFER : OFFER);
	if (io_tls_seal(public_key,
			is_key ? slice_of(key->bytes, sizeof(key->bytes))
			       : buf_slice(&holder->held.pem),
			&message))
		buf_fini(&message);
	else
		send_to(holder, from, &message);
}

void certificate_take_message(struct node *node, uint32_t from,
			      struct slice payload)
{
	struct certificate_holder *holder = node->server->certificate;
	struct unpack in = unpack_of(payload);

	switch (unpack_u8(&in)) {
	case SURVEY:
		certificate_report(holder, from);
		break;
	case REPORT:
		take_report(holder, from, &in);
		break;
	case REQUEST:
		take_request(holder, from, &in);
		break;
	case OFFER:
		buf_set(&holder->sealed, in.rest);
		job_run_within(&holder->job, 0);
		break;
	case KEY_OFFER:
		key_holder_take_offer(node, in.rest);
		break;
	default: /* of a later release */
		break;
	}
}
