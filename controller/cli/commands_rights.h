/* commands_rights.h - the rows of commands.c about who may do what, and how much. */
#pragma once
#include "controller/cli/commands.h"

/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define ACL_HOST                                                                                   \
	{ "host", 0, "ADDRESS", "from this address, or a range as 10.0.0.0/8 (default: any)" }
#define ACL_LITERAL_NAME { "literal", 0, NULL, "a * at the end of a name is part of it" }
#define LOCK_OUT { "force", 0, NULL, "even if nobody could administer the cluster any more" }
#define ACL_FIELDS "principal:str permission:str operation:str resource:str host:str"
#define ACLS "AclList[" ACL_FIELDS "]"
#define ACL_CHANGES "AclChangeList[" ACL_FIELDS " result:str]"
#define RIGHTS "RightList[operation:str allowed:bool why:str acl:str? allow:str?]"

/* YES and DRY_RUN are those of commands.c. */
#define COMMANDS_OF_RIGHTS                                                                         \
	{ "acls list", "[PRINCIPAL] [RESOURCE]", 0, 2, "who may do what",                          \
	  "A resource is topics/NAME, groups/NAME, transactions/ID or cluster: every ACL that "    \
	  "applies to it\nis shown.",                                                              \
	  "weir acls list\nweir acls list alice\nweir acls list topics/orders", .json = ACLS,      \
	  .can_watch = true, .run = cmd_acls_list, .sight = VISIBILITY_CLUSTER,                         \
	  .flags = { ACL_LITERAL_NAME } },                                                         \
	{ "acls allow", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3,                       \
	  "let somebody do something",                                                             \
	  "A name that ends in * means all that begin so. Who may read or write may describe, "    \
	  "too. An ACL\nthat denies counts more than any that allows. ACLs can be made before "    \
	  "brokers check rights.",                                                                 \
	  "weir acls allow alice read,write topics/orders\n"                                       \
	  "weir acls allow alice read \"groups/alice-*\"",                                         \
	  .json = ACL_CHANGES, .run = cmd_acls_allow,                                              \
	  .flags = { ACL_HOST, ACL_LITERAL_NAME, DRY_RUN } },                                      \
	{ "acls deny", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3,                        \
	  "keep somebody from something, whatever else allows it", NULL,                           \
	  "weir acls deny bob all topics/orders", .json = ACL_CHANGES, .run = cmd_acls_deny,       \
	  .flags = { ACL_HOST, ACL_LITERAL_NAME, DRY_RUN, LOCK_OUT } },                            \
	{ "acls remove", "PRINCIPAL [OPERATION,...|any] [RESOURCE]", 1, 3,                         \
	  "take ACLs away, those that allow and those that deny",                                  \
	  "Without a resource all ACLs of the principal go.",                                      \
	  "weir acls remove bob all topics/orders", .json = ACL_CHANGES,                           \
	  .run = cmd_acls_remove,                                                                  \
	  .flags = { ACL_HOST, ACL_LITERAL_NAME, YES, DRY_RUN, LOCK_OUT } },                       \
	{ "acls test", "PRINCIPAL OPERATION[,OPERATION...] RESOURCE", 3, 3, "may he do that",      \
	  "Exit code 0 when he may, 5 when not. A broker answers, so its super.users count, too.", \
	  "weir acls test alice read topics/orders", .json = RIGHTS, .run = cmd_acls_test,         \
	  .flags = { ACL_HOST, ACL_LITERAL_NAME } },                                               \
	{ "acls explain", "PRINCIPAL RESOURCE", 2, 2,                                              \
	  "what somebody may do with a thing, and why", NULL,                                      \
	  "weir acls explain alice topics/orders", .json = RIGHTS, .run = cmd_acls_explain,        \
	  .flags = { ACL_HOST, ACL_LITERAL_NAME } },

#define COMMANDS_OF_USERS                                                                          \
	{ "users list", "", 0, 0, "who may log in with a password", NULL, "weir users list",       \
	  .json = "UserList[user:str mechanism:str iterations:int]", .can_watch = true,            \
	  .run = cmd_users_list, .sight = VISIBILITY_CLUSTER },                                         \
	{ "users add", "USER", 1, 1, "let somebody log in on SASL listeners",                      \
	  "Asks for the password on a terminal; elsewhere it is the first line of stdin.",         \
	  "weir users add alice\nweir users add alice --password-file alice.secret",               \
	  .json = USER_CHANGES, .run = cmd_users_add, .flags = { PASSWORD_FLAGS } },               \
	{ "users password", "USER", 1, 1, "change a user's password",                              \
	  "Connections that are logged in stay so, until they must log in again "                  \
	  "(connections.max.reauth.ms). Who must leave at once is removed and added anew.",        \
	  "weir users password alice", .json = USER_CHANGES, .run = cmd_users_password,            \
	  .flags = { PASSWORD_FLAGS } },                                                           \
	{ "users remove", "USER...", 1, SOME, "let somebody log in no more",                       \
	  "Closes the user's connections. Asks for the name on a terminal; elsewhere --yes is "    \
	  "needed.",                                                                               \
	  "weir users remove alice --yes", .json = USER_CHANGES, .run = cmd_users_remove,          \
	  .flags = { YES, LOCK_OUT } }

#define COMMANDS_OF_QUOTAS                                                                         \
	{ "quotas list", "", 0, 0, "what clients may use of each broker",                          \
	  "A * stands for all that have no quota of their own.", "weir quotas list",               \
	  .json = "QuotaList[user:str? client_id:str? ip:str? quota:str limit:num]",               \
	  .can_watch = true, .run = cmd_quotas_list, .sight = VISIBILITY_CLUSTER },                     \
	{ "quotas set", "QUOTA=LIMIT...", 1, SOME, "limit what somebody may use of each broker",   \
	  "Quotas are produce and fetch (bytes a second), requests (percent of a thread), "        \
	  "partitions\n(made or removed a second) and connections (a second, of an address). "     \
	  "The limit none takes one\naway. The closest one counts: of a user with a client id, "   \
	  "then of the user, then of the client id.",                                              \
	  "weir quotas set --user alice produce=10MB/s fetch=20MB/s\n"                             \
	  "weir quotas set --user '*' --client-id batch requests=50%\n"                            \
	  "weir quotas set --user alice produce=none",                                             \
	  .json = "QuotaChangeList[user:str? client_id:str? ip:str? quota:str limit:num? "         \
		  "dry_run:bool]",                                                                 \
	  .run = cmd_quotas_set,                                                                   \
	  .flags = { { "user", 0, "NAME", "for all that this user does; '*': for any user" },      \
		     { "client-id", 0, "NAME", "for clients that call themselves so" },            \
		     { "ip", 0, "ADDRESS", "for connections from there" },                         \
		     DRY_RUN } },                                                                  \
	{ "quotas top", "", 0, 0, "who uses how much, and who is held back",                       \
	  "Of everybody who is connected, on all brokers together. HELD BACK is the part of the "  \
	  "time for\nwhich a quota kept his connections waiting.",                                 \
	  "weir quotas top\nweir quotas top --interval 10s",                                       \
	  .json = "UsageList[user:str client_id:str bytes_in_per_s:int bytes_out_per_s:int "       \
		  "request_percentage:num held_back_percentage:num]",                              \
	  .can_watch = true, .run = cmd_quotas_top,                                                \
	  .flags = { { "interval", 0, "TIME", "how long to measure (default: 2s)" } } }
/* clang-format on */
