/*
 * The table of JMAP methods.
 */
#ifndef JMAP_METHODS_H
#define JMAP_METHODS_H

/*
 * Arguments are "name:type". The types are s (string), b (Boolean), i (Int), u
 * (UnsignedInt), d (UTCDate), l (list of strings), a (array) and o (object). A
 * capital letter marks a required one. Null is the same as absent.
 */
#define JMAP_GET "ids:l properties:l "
#define JMAP_CHANGES "sinceState:S maxChanges:u "
#define JMAP_SET "ifInState:s create:o update:o destroy:l "
#define JMAP_FILTER "filter:o sort:a calculateTotal:b "
#define JMAP_QUERY JMAP_FILTER "position:i anchor:s anchorOffset:i limit:u "
#define JMAP_DELTA JMAP_FILTER "sinceQueryState:S maxChanges:u upToId:s "
#define JMAP_TREE "sortAsTree:b filterAsTree:b "
#define JMAP_CYPHT_QUOTA "name:s scope:s folder:s " /* are ignored */
#define JMAP_BODIES                                                   \
	"bodyProperties:l fetchTextBodyValues:b maxBodyValueBytes:u " \
	"fetchHTMLBodyValues:b fetchAllBodyValues:b "

/*
 *   function    jmap_function runs it
 *   name
 *   capability  JMAP_USES_capability
 *   account     NONE; ANY: it has an accountId; OPEN: which is opened first
 *               EARLY: which may be `is_early`; NEWEST: so only if its ids
 *               come from a query that was answered early
 *   arguments   besides accountId; NULL: any
 */
/* clang-format off */
#define JMAP_METHOD_TABLE(X)                                                   \
	X(echo, "Core/echo", CORE, NONE, NULL)                                 \
	X(blob_copy, "Blob/copy", CORE, ANY, "fromAccountId:S blobIds:L")      \
	X(push_get, "PushSubscription/get", CORE, NONE, JMAP_GET)              \
	X(push_set, "PushSubscription/set", CORE, NONE,                        \
	  "create:o update:o destroy:l")                                       \
	X(mailbox_get, "Mailbox/get", MAIL, EARLY, JMAP_GET)                   \
	X(mailbox_changes, "Mailbox/changes", MAIL, EARLY, JMAP_CHANGES)       \
	X(mailbox_query, "Mailbox/query", MAIL, EARLY, JMAP_QUERY JMAP_TREE)   \
	X(mailbox_query_changes, "Mailbox/queryChanges", MAIL, EARLY,          \
	  JMAP_DELTA JMAP_TREE)                                                \
	X(mailbox_set, "Mailbox/set", MAIL, OPEN,                              \
	  JMAP_SET "onDestroyRemoveEmails:b")                                  \
	X(thread_get, "Thread/get", MAIL, NEWEST, JMAP_GET)                    \
	X(thread_changes, "Thread/changes", MAIL, OPEN, JMAP_CHANGES)          \
	X(email_get, "Email/get", MAIL, NEWEST, JMAP_GET JMAP_BODIES)          \
	X(email_changes, "Email/changes", MAIL, OPEN, JMAP_CHANGES)            \
	X(email_query, "Email/query", MAIL, EARLY,                             \
	  JMAP_QUERY "collapseThreads:b")                                      \
	X(email_query_changes, "Email/queryChanges", MAIL, OPEN,               \
	  JMAP_DELTA "collapseThreads:b")                                      \
	X(email_set, "Email/set", MAIL, OPEN, JMAP_SET)                        \
	X(email_copy, "Email/copy", MAIL, OPEN,                                \
	  "fromAccountId:S ifFromInState:s ifInState:s create:O "              \
	  "onSuccessDestroyOriginal:b destroyFromIfInState:s")                 \
	X(email_import, "Email/import", MAIL, OPEN, "ifInState:s emails:O")    \
	X(email_parse, "Email/parse", MAIL, OPEN,                              \
	  "blobIds:L properties:l " JMAP_BODIES)                               \
	X(snippet_get, "SearchSnippet/get", MAIL, OPEN, "filter:o emailIds:L") \
	X(identity_get, "Identity/get", SUBMISSION, ANY, JMAP_GET)             \
	X(identity_changes, "Identity/changes", SUBMISSION, ANY, JMAP_CHANGES) \
	X(identity_set, "Identity/set", SUBMISSION, ANY, JMAP_SET)             \
	X(submission_get, "EmailSubmission/get", SUBMISSION, OPEN, JMAP_GET)   \
	X(submission_changes, "EmailSubmission/changes", SUBMISSION, OPEN,     \
	  JMAP_CHANGES)                                                        \
	X(submission_query, "EmailSubmission/query", SUBMISSION, OPEN,         \
	  JMAP_QUERY)                                                          \
	X(submission_query_changes, "EmailSubmission/queryChanges",            \
	  SUBMISSION, OPEN, JMAP_DELTA)                                        \
	X(submission_set, "EmailSubmission/set", SUBMISSION, OPEN,             \
	  JMAP_SET "onSuccessUpdateEmail:o onSuccessDestroyEmail:l")           \
	X(vacation_get, "VacationResponse/get", VACATION, ANY, JMAP_GET)       \
	X(vacation_set, "VacationResponse/set", VACATION, ANY, JMAP_SET)       \
	X(quota_get, "Quota/get", QUOTA, ANY, JMAP_GET JMAP_CYPHT_QUOTA)       \
	X(quota_changes, "Quota/changes", QUOTA, ANY, JMAP_CHANGES)            \
	X(quota_query, "Quota/query", QUOTA, ANY, JMAP_QUERY)                  \
	X(quota_query_changes, "Quota/queryChanges", QUOTA, ANY, JMAP_DELTA)
/* clang-format on */

enum jmap_method {
#define X(function, ...) JMAP_METHOD_##function,
	JMAP_METHOD_TABLE(X)
#undef X
	JMAP_METHOD_UNKNOWN,
	JMAP_METHODS,
};

/* "Email/get", or "unknown". */
const char *jmap_method_name(enum jmap_method method);

#endif
