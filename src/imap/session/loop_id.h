/*
 * How a cluster notices that a backend's address leads back to itself. A node
 * sends its cluster's id in this field of ID, and a node of the same cluster
 * answers NO with this response code.
 */
#ifndef IMAP_LOOP_ID_H
#define IMAP_LOOP_ID_H

#define IMAP_LOOP_ID_FIELD "x-murder-cluster"
#define IMAP_LOOP_ID_CODE "X-LOOP"

#endif
