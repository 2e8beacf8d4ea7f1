/*
 * Prepares the move of a session from its backend to the local store.
 *
 *   END_IDLE  DONE ends the backend's IDLE; the client's goes on
 *   PROBING   FETCH gives the UID of each sequence number that the client
 *             knows; NAMESPACE shows whether its mailbox names stay valid
 *   MOVED     the driver starts a local session
 *
 * A FETCH by sequence number reports no expunges, so it shows the client's
 * view. Changes that the backend reports while PROBING are dropped; the local
 * session reports them.
 */
#include "base/mem.h"
#include "proxy/relay_impl.h"

#define OWN_TAG_VIEW "murder.view"
#define OWN_TAG_NAMESPACE "murder.namespace"

static void give_up(struct relay *relay)
{
	relay_fail(relay, "the mailbox has moved, connect again");
}

void relay_probe_free(struct relay *relay)
{
	if (!relay->probe)
		return;
	uidset_fini(&relay->probe->uids);
	buf_fini(&relay->probe->idle_tag);
	mem_free(relay->probe);
	relay->probe = NULL;
}

/* ---- commands ---- */

static bool can_move(const struct relay *relay)
{
	return !relay->untracked && !relay->said_bye &&
	       !(relay->mailbox.open && relay->mailbox.untracked);
}

static void ask_namespace(struct relay *relay)
{
	relay_command_add(relay, SLICE_LIT(OWN_TAG_NAMESPACE))->effect =
		RELAY_EFFECT_OWN_NAMESPACE;
	buf_add_str(&relay->to_backend, OWN_TAG_NAMESPACE " NAMESPACE\r\n");
}

static void ask_view(struct relay *relay)
{
	const struct relay_mailbox *mailbox = &relay->mailbox;

	if (!can_move(relay)) {
		give_up(relay);
		return;
	}
	relay->stage = RELAY_STAGE_PROBING;
	if (!mailbox->open || mailbox->exists == 0) {
		ask_namespace(relay);
		return;
	}
	relay_command_add(relay, SLICE_LIT(OWN_TAG_VIEW))->effect =
		RELAY_EFFECT_OWN_VIEW;
	buf_printf(&relay->to_backend, OWN_TAG_VIEW " FETCH 1:%u (UID%s)\r\n",
		   (unsigned)mailbox->exists,
		   relay->backend_has_condstore ? " MODSEQ" : "");
}

void relay_move_begin(struct relay *relay)
{
	if (!can_move(relay)) {
		give_up(relay);
		return;
	}
	relay->probe = mem_zalloc(1, sizeof(*relay->probe));
	relay->probe->known_modseq = UINT64_MAX;
	relay->backend_ms = relay->now_ms;
	if (relay->input != RELAY_INPUT_DONE) {
		ask_view(relay);
		return;
	}
	relay->stage = RELAY_STAGE_END_IDLE;
	buf_add_slice(&relay->probe->idle_tag,
		      relay_command_tag(relay->current));
	buf_add_str(&relay->to_backend, "DONE\r\n");
}

/* ---- responses ---- */

static void take_fetched(struct relay *relay, uint32_t number,
			 const struct imap_fetched *fetched)
{
	struct relay_probe *probe = relay->probe;
	uint64_t modseq =
		fetched->items & IMAP_FETCHED_MODSEQ ? fetched->modseq : 0;
	const struct uidset *uids = &probe->uids;
	uint32_t last = uids->count ? uids->ranges[uids->count - 1].last : 0;

	/* The relay did not ask for flags: this is a change. */
	if ((fetched->items & IMAP_FETCHED_FLAGS) &&
	    modseq <= probe->known_modseq)
		probe->known_modseq = modseq ? modseq - 1 : 0;
	if (!(fetched->items & IMAP_FETCHED_UID) ||
	    number != probe->count + 1 || number > relay->mailbox.exists ||
	    fetched->uid <= last)
		return;
	uidset_add(&probe->uids, fetched->uid, fetched->uid);
	probe->count++;
	if (modseq > probe->modseq)
		probe->modseq = modseq;
}

static bool is_same_namespace(const struct relay *relay,
			      const struct imap_response *response,
			      struct arena *arena)
{
	const struct imap_config *local = relay->config->imap;
	bool utf8 = relay->enabled.utf8_accept || relay->enabled.rev2;
	const struct imap_space *spaces;
	size_t count;

	return imap_response_namespace(response, arena, utf8, &spaces,
				       &count) &&
	       count > 0 && spaces[0].kind == IMAP_SPACE_PERSONAL &&
	       spaces[0].separator == local->separator &&
	       slice_eq(spaces[0].prefix.raw,
			slice_str(local->prefix_personal));
}

void relay_move_untagged(struct relay *relay,
			 const struct imap_response *response)
{
	bool has_view = !relay->mailbox.open ||
			relay->probe->count == relay->mailbox.exists;
	struct imap_fetched fetched;
	struct arena arena = { 0 };

	if (imap_response_is(response, "NAMESPACE"))
		relay->probe->same_namespace =
			is_same_namespace(relay, response, &arena);
	else if (response->numbered && imap_response_is(response, "FETCH") &&
		 imap_response_fetch(response, &arena, &fetched))
		take_fetched(relay, response->number, &fetched);
	else if (!has_view && (imap_response_is(response, "EXPUNGE") ||
			       imap_response_is(response, "VANISHED")))
		give_up(relay);
	arena_fini(&arena);
}

/* FETCH may end with NO if a message is expunged, and still list them all. */
void relay_move_tagged(struct relay *relay, enum relay_effect effect,
		       enum imap_status_word status)
{
	const struct relay_probe *probe = relay->probe;

	if (effect == RELAY_EFFECT_IDLE && status == IMAP_OK)
		ask_view(relay);
	else if (effect == RELAY_EFFECT_OWN_VIEW &&
		 probe->count == relay->mailbox.exists)
		ask_namespace(relay);
	else if (effect == RELAY_EFFECT_OWN_NAMESPACE && probe->same_namespace)
		relay->stage = RELAY_STAGE_MOVED;
	else
		give_up(relay);
}

bool relay_has_moved(struct relay *relay, struct imap_resume *resume_r)
{
	const struct relay_mailbox *mailbox = &relay->mailbox;
	const struct relay_probe *probe = relay->probe;

	if (relay->stage != RELAY_STAGE_MOVED)
		return false;
	*resume_r = (struct imap_resume){
		.enabled = relay->enabled,
		.mailbox = buf_slice(&mailbox->name),
		.examined = mailbox->examined,
		.uidvalidity = mailbox->uidvalidity,
		.uids = &probe->uids,
		.modseq = probe->modseq < probe->known_modseq
				  ? probe->modseq
				  : probe->known_modseq,
		.idle_tag = buf_slice(&probe->idle_tag),
		.input = buf_slice(&relay->line),
	};
	return true;
}
