/*
 * The table of commands, and the functions behind its rows.
 */
#ifndef CLIENT_VERBS_H
#define CLIENT_VERBS_H

#include "cli/console/console.h"

/* All rows but those of the ledger's commands; count is set. */
const struct verb *verb_table(uint32_t *count);

enum {
    COMMAND_FIELDS_MAX = 16,
    COMMAND_LABEL_BYTES = 32,
    COMMAND_NAME_BYTES = 48,
    COMMAND_SUMMARY_BYTES = 128
};

/* Room for a verb that is made from a command's row (ledger/model/commands.h); not to be copied. */
struct command_verb {
    struct verb verb;
    char name[COMMAND_NAME_BYTES];
    char summary[COMMAND_SUMMARY_BYTES];
    char words[COMMAND_FIELDS_MAX * COMMAND_LABEL_BYTES];
    char labels[COMMAND_FIELDS_MAX][COMMAND_LABEL_BYTES];
    char values[COMMAND_FIELDS_MAX][COMMAND_LABEL_BYTES];
    struct option options[COMMAND_FIELDS_MAX + 1];
};

/* The verb of a command: "account.open" is `account open ID CURRENCY`. It lives in `made`. */
const struct verb *command_verb(struct command_verb *made, uint32_t kind);

/* All verbs: the ledger's other commands, then the rows. NULL: no more. */
const struct verb *verb_at(uint32_t i, struct command_verb *made);

/* The options that every command takes. */
const struct option *verb_options(void);

/*
 * The verb that words[0] (and words[1]) name; *used says how many words that took. NULL: none.
 * `made` has room for it where it is a command's.
 */
const struct verb *verb_find(char *const *words, int count, int *used, struct command_verb *made);

/* Prints the help: of one verb, of all whose first word is `topic`, or the overview (NULL). False
 * where the topic is unknown. */
bool verb_help(FILE *out, const char *topic);
/* Prints the man page payledger(1), dated today. */
void verbs_man(FILE *out);
/* If the words name no command, replaces a second word that is a synonym, as in `key revoke`. */
void verb_synonym(char **words, int count);
/* Reports that the words name no command, and suggests some. `second` may be NULL. */
void verb_unknown(FILE *out, const char *first, const char *second);

enum client_exit pki_init_run(struct console *console);
enum client_exit pki_revoke_run(struct console *console);
enum client_exit pki_renew_run(struct console *console);
enum client_exit command_run(struct console *console);
enum client_exit currency_list_run(struct console *console);
enum client_exit account_get_run(struct console *console);
enum client_exit account_list_run(struct console *console);
enum client_exit account_state_run(struct console *console);
enum client_exit pay_run(struct console *console);
/* --reference, --metadata and --effective-at, as fields of a payment. */
enum client_exit notes_write(struct console *console, struct json_writer *writer);
/* refund, capture, release, raise, lower */
enum client_exit follow_run(struct console *console);
enum client_exit payment_get_run(struct console *console);
enum client_exit payment_list_run(struct console *console);
enum client_exit holds_run(struct console *console);
enum client_exit waiting_run(struct console *console);
/* approve, reject */
enum client_exit approve_run(struct console *console);
/* Whether a payment, as an answer shows it, waits for approval. */
bool payment_pending(const struct value *payment);
/* How a command ends that was to pay it: CLIENT_PENDING, after a message, where it waits.
 * Otherwise as replay_end. */
enum client_exit payment_end(struct console *console, const struct value *payment);
/* Whether a hold with this status reserves nothing any more. */
bool hold_ended(struct text status);
/* Takes a result of payment.create or of a simulation. If it replays a hold that has ended, or a
 * raise of one, reserve and reserve-more fail, and `call` warns. It may replace the reply.
 */
enum client_exit replay_end(struct console *console, const struct value *result);
/* Warns unless the count of a batch's holds that have ended is 0. */
void ended_holds_warn(const struct console *console, uint64_t count);
enum { APPROVALS_TEXT_BYTES = 256 };
/* "big: 1 of 2 (anna)", cut off where it is longer; "" where it never waited. */
const char *approvals_text(const struct value *payment, char text[APPROVALS_TEXT_BYTES]);
enum client_exit batch_run(struct console *console);
enum client_exit history_run(struct console *console);
enum client_exit statement_run(struct console *console);
enum client_exit events_run(struct console *console);
enum client_exit erase_run(struct console *console);
enum client_exit totals_run(struct console *console);
/* totals with --prefix or --at */
enum client_exit sums_run(struct console *console);
enum client_exit trial_run(struct console *console);
/* period close, reopen, window, future, zone and show */
enum client_exit period_run(struct console *console);
enum client_exit status_run(struct console *console);
enum client_exit cluster_clock_run(struct console *console);
enum client_exit user_create_run(struct console *console);
enum client_exit user_freeze_run(struct console *console);
enum client_exit user_list_run(struct console *console);
enum client_exit key_create_run(struct console *console);
enum client_exit mandate_create_run(struct console *console);
enum client_exit rule_create_run(struct console *console);
/* mandate list, rule list */
enum client_exit rule_list_run(struct console *console);
enum client_exit access_close_run(struct console *console);
enum client_exit access_open_run(struct console *console);
enum client_exit whoami_run(struct console *console);
enum client_exit cluster_add_run(struct console *console);
enum client_exit cluster_remove_run(struct console *console);
enum client_exit cluster_clients_run(struct console *console);
enum client_exit cluster_lead_run(struct console *console);
enum client_exit pki_add_run(struct console *console);
enum client_exit call_run(struct console *console);
enum client_exit bench_run(struct console *console);
enum client_exit completion_run(struct console *console);

/* An account as it stands before a change of it. */
struct account_found {
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
    char state[16];
    int64_t changed_seq;
    uint8_t scale;
};

/* After a refusal: if the account was not empty, says what is in it. */
void account_not_empty_note(struct console *console, const struct reply *reply,
                            const struct account_found *found);

/*
 * Whoever changes an account looks at it first, and says with the change when that was (`if_seq`):
 * so a request that comes late undoes nothing that somebody has decided meanwhile.
 */
enum client_exit account_find(struct console *console, const char *id, struct account_found *found);

/* The same for a mandate or rule, as the command's name says. It sets the currency and changed_seq,
 * and learns all currencies for rule_print. */
enum client_exit rule_find(struct console *console, const char *id, struct account_found *found);
void rule_print(struct console *console, const struct value *rule, FILE *out);

/* Patterns of accounts as people write them, "bank,customer:*", as a field. */
void patterns_write(struct json_writer *writer, const char *name, const char *value);

/* Asks for a payment by its id or its reference. */
enum client_exit payment_look(struct console *console, const char *name, struct reply *reply);
/* Prints the payment's `expiring`, if it has one. The scale of its currency must be known. */
void expiring_print(struct console *console, const struct value *payment);
/* After hold_ended: prints what was captured and freed of each leg, if the hold had both. */
void hold_end_print(struct console *console, const struct uuid *hold, FILE *out);
/* Whether it is a hold of which something was captured. */
bool payment_captured(const struct value *payment);

enum { CAPTURES_SHOWN_MAX = 64 };

/* The newest captures of a hold. */
struct captures {
    uint32_t count;
    struct uuid ids[CAPTURES_SHOWN_MAX];
};

enum client_exit payment_captures(struct console *console, const struct uuid *hold,
                                  struct captures *captures);

/* "done (seq 7)", or that it was so already. */
void done_print(struct console *console, const struct value *result);
/* An account as account.get shows it. */
void account_print(struct console *console, const struct value *account);
/* A user as user.list shows it. */
void user_print(struct console *console, const struct value *user);
/* The role and the `may` of a user or a login, as in "pay+close+force". */
enum { USER_ROLE_TEXT_BYTES = 64 };
void user_role_format(const struct value *user, char text[USER_ROLE_TEXT_BYTES]);

#endif
