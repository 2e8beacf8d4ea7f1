/*
 * A mailbox's expire entry counts only while this shared annotation, which
 * clients cannot see or set, has the same value. Older releases let guests
 * write the entry, and its writer is lost in a restore or with the guest's
 * account.
 */
#ifndef CLUSTER_EXPIRE_APPROVAL_H
#define CLUSTER_EXPIRE_APPROVAL_H

#define EXPIRE_ENTRY "/shared/vendor/cmu/cyrus-imapd/expire"
#define EXPIRE_APPROVAL "expire"

/*
 * The approval after a guest's change. It ends the inheritance even without an
 * entry, so that removing one does not expose the mail to a parent's age.
 */
#define EXPIRE_NEVER "0"

#endif
