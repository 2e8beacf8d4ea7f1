/*
 * Events of a node. Lower folders publish them and upper folders subscribe, so
 * that node/core can wake a service without knowing it.
 *
 * A handler runs inside node_publish, on the publisher's thread, and must not
 * block. The event and what it points to are valid only during the call.
 * Handlers of one kind run in the order in which they subscribed.
 */
#ifndef NODE_EVENTS_H
#define NODE_EVENTS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct directory_event;
struct directory_member;
struct peers_claim;
struct replica;
struct replica_want;
struct settings;

/* Each kind names its thread and the member of struct node_event it fills. */
enum node_event_kind {
	/* Applier, `mailboxes`: their messages have changed. */
	NODE_EVENT_MAIL_APPLIED,
	/* Any thread: a local replica has stopped serving, or is replaced. */
	NODE_EVENT_REPLICA_LOST,
	/* Applier, `directory`: commands were applied to the directory. */
	NODE_EVENT_DIRECTORY_APPLIED,
	/*
	 * Any thread: a local replica has applied entries, whatever they have
	 * changed, or has begun or ceased to lead.
	 */
	NODE_EVENT_DIRECTORY_ADVANCED,
	NODE_EVENT_MAIL_ADVANCED,
	/* Any thread: a request waits for the secrets key (sealing.h). */
	NODE_EVENT_KEY_WANTED,
	/* Applier, `mailboxes`: names or ACLs have changed; count 0: any. */
	NODE_EVENT_NAMES_CHANGED,
	/* Any thread: the directory may have new intents. */
	NODE_EVENT_INTENTS_CHANGED,
	/* Any thread: the directory's group rows may have changed. */
	NODE_EVENT_GROUPS_CHANGED,
	/* Any thread: a migration may have begun, been held or ended. */
	NODE_EVENT_MIGRATIONS_CHANGED,
	/* Main loop, `member`: this node's member row may have changed. */
	NODE_EVENT_OWN_ROW,
	/* Main loop: the file `welcome` may be outdated (roster.h). */
	NODE_EVENT_ROSTER_WANTED,
	/* Log loop: this node has become the leader of a group. */
	NODE_EVENT_LEADING,
	/* Log loop, `catch_up`: a local replica needs a snapshot transfer. */
	NODE_EVENT_CATCH_UP_WANTED,
	/* Any thread: other nodes should get this node's report soon. */
	NODE_EVENT_REPORT_WANTED,
	/* Any thread: a link to another node has come up or gone down. */
	NODE_EVENT_LINKS_CHANGED,
	/* A link's loop, `claim`: a process with a member's key was refused. */
	NODE_EVENT_CLAIMED,
	/* A link's loop, `copy`: a member reports that this node is a copy. */
	NODE_EVENT_CALLED_COPY,
	/* Main loop: node->outbound_off has changed. */
	NODE_EVENT_OUTBOUND_CHANGED,
	/* Main loop: disk_health_avoids has changed for some node. */
	NODE_EVENT_AVOIDED_CHANGED,
	/*
	 * Main loop, `reload`: node->settings may be new. Read files again, and
	 * update what was copied from the settings.
	 */
	NODE_EVENT_RELOADED,
	/* Main loop: node->settings is new, because the directory has changed.
	 */
	NODE_EVENT_SETTINGS_CHANGED,
	NODE_EVENT_KINDS
};

struct node_event {
	enum node_event_kind kind;
	union {
		struct {
			const uint64_t *ids;
			size_t count;
			/* As in mailgroup_publish; or NULL. */
			const uint64_t *readers;
		} mailboxes;
		struct {
			const struct directory_event *events;
			size_t count;
		} directory;
		struct {
			const struct directory_member *row;
			uint32_t cluster_level;
		} member;
		struct {
			uint32_t group;
			struct replica *replica;
			const struct replica_want *want;
		} catch_up;
		const struct peers_claim *claim;
		struct {
			uint32_t reporter;
			uint64_t original_home;
		} copy;
		struct {
			const struct settings *before;
			/* Add a line for a file that keeps its old content. */
			struct buf *problems;
		} reload;
	};
};

typedef void node_event_handler(void *arg, const struct node_event *event);

#define NODE_SUBSCRIBERS_MAX 96 /* of one kind */

/* Zeroed: it has no subscribers. */
struct node_events {
	struct node_subscribers {
		atomic_uint count;
		struct {
			node_event_handler *handler;
			void *arg;
		} list[NODE_SUBSCRIBERS_MAX];
	} kinds[NODE_EVENT_KINDS];
};

/* On the main loop. Other threads may publish meanwhile. */
void node_subscribe(struct node_events *events, enum node_event_kind kind,
		    node_event_handler *handler, void *arg);

/* Ends all subscriptions, before the subscribers are freed. */
void node_unsubscribe_all(struct node_events *events);

/* Calls the handlers of the event's kind. */
void node_publish(const struct node_events *events,
		  const struct node_event *event);

/* Publishes an event that has no data. */
void node_announce(const struct node_events *events, enum node_event_kind kind);

#endif
