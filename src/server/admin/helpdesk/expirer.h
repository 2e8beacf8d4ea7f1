/*
 * Runs the admin command `expire` at each expire.interval, for the mail groups
 * that this node leads. On the main loop.
 */
#ifndef SERVER_HELPDESK_EXPIRER_H
#define SERVER_HELPDESK_EXPIRER_H

struct expirer;
struct node;

struct expirer *expirer_new(struct node *node);

/* No new pass begins. A running one ends like any admin call. */
void expirer_stop(struct expirer *expirer);

/* After the main loop has ended. */
void expirer_free(struct expirer **expirerp);

#endif
