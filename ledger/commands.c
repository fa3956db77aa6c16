/*
 * The commands of the ledger. Fields are added at the end of a command, and optional: their order
 * is that of the bytes in the log.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "ledger/model/level.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

#include <stddef.h>

/* Rows are {name, type, required, text, number, offset}; further columns by their names. */

static const struct field_spec currency_create_fields[] = {
    {"code", TYPE_CURRENCY_CODE, true, "code of the currency", FIELD_CODE,
     offsetof(struct currency_create, code)},
    {"scale", TYPE_SCALE, true, "decimals of its minor unit", FIELD_SCALE,
     offsetof(struct currency_create, scale)},
};

static const struct field_spec account_open_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new account", FIELD_ID,
     offsetof(struct account_open, id)},
    {"currency", TYPE_CURRENCY, true, "the account's currency", FIELD_CURRENCY,
     offsetof(struct account_open, currency)},
    {"normal", TYPE_CHOICE, false,
     "normal side: the side that increases the balance; default credit", FIELD_NORMAL,
     offsetof(struct account_open, debit_normal), .choices = account_normal_names},
    {"overdraft", TYPE_OVERDRAFT, false, "how far the balance may fall below zero; default \"0\"",
     FIELD_OVERDRAFT, offsetof(struct account_open, overdraft)},
    {"metadata", TYPE_METADATA, false, "any JSON object, stored as given", FIELD_METADATA,
     offsetof(struct account_open, metadata), .has = offsetof(struct account_open, has_metadata),
     .level = LEVEL_ACCOUNT_METADATA},
    {"tier", TYPE_TIER, false, "selects the rules with this tier; default: none", FIELD_TIER,
     offsetof(struct account_open, tier), .level = LEVEL_WALLET},
    NEXT_FIELD /* only where upgrades are tested */
};

const struct field_spec leg_fields[LEG_FIELDS] = {
    {"debit", TYPE_ACCOUNT, true, "account to debit", FIELD_DEBIT, offsetof(struct leg, debit)},
    {"credit", TYPE_ACCOUNT, true, "account to credit", FIELD_CREDIT, offsetof(struct leg, credit)},
    {"amount", TYPE_AMOUNT, true, "minor units", FIELD_AMOUNT, offsetof(struct leg, amount)},
    {"currency", TYPE_CURRENCY, false, "must be the currency of both accounts", FIELD_CURRENCY,
     offsetof(struct leg, currency)},
    {"up_to", TYPE_BOOLEAN, false, "amount is a ceiling: take what the source has, up to it",
     FIELD_UP_TO, offsetof(struct leg, up_to), .level = LEVEL_PAYMENT_EXTRAS},
};

const struct field_spec condition_fields[CONDITION_FIELDS] = {
    {"account", TYPE_ACCOUNT, true, "an account of the legs", FIELD_ACCOUNT},
    {"min", TYPE_BALANCE, false, "afterwards, posted minus held is at least this", FIELD_MIN},
    {"max", TYPE_BALANCE, false, "afterwards, posted plus incoming holds is at most this",
     FIELD_MAX},
    {"entries", TYPE_INTEGER, false, "beforehand, the account has exactly this many entries",
     FIELD_ENTRIES},
};

/* The short form writes the first leg. */
enum { LEG_0 = offsetof(struct payment, legs) };

static const struct field_spec payment_fields[] = {
    {"id", TYPE_UUID, true, "id of the payment and its idempotency key", FIELD_ID,
     offsetof(struct payment, id)},
    {"debit", TYPE_ACCOUNT, false, "short form: account to debit", FIELD_DEBIT,
     LEG_0 + offsetof(struct leg, debit), .shorthand = true},
    {"credit", TYPE_ACCOUNT, false, "short form: account to credit", FIELD_CREDIT,
     LEG_0 + offsetof(struct leg, credit), .shorthand = true},
    {"amount", TYPE_AMOUNT, false, "short form: minor units", FIELD_AMOUNT,
     LEG_0 + offsetof(struct leg, amount), .shorthand = true},
    {"currency", TYPE_CURRENCY, false, "short form: must be the currency of both accounts",
     FIELD_CURRENCY, LEG_0 + offsetof(struct leg, currency), .shorthand = true},
    {"legs", TYPE_LEGS, false, "1 to 64 legs instead of the short form", FIELD_LEGS,
     offsetof(struct payment, legs)},
    {"valid_until", TYPE_TIME, false, "the payment is refused if ledger time is past this time",
     FIELD_VALID_UNTIL, offsetof(struct payment, valid_until_ns),
     .has = offsetof(struct payment, has_valid_until), .retry_free = true},
    {"effective_at", TYPE_TIME, false, "the time at which reports by effective time count it",
     FIELD_EFFECTIVE_AT, offsetof(struct payment, effective_at_ns),
     .has = offsetof(struct payment, has_effective_at)},
    {"reference", TYPE_REFERENCE, false, "your own identifier, unique among payments",
     FIELD_REFERENCE, offsetof(struct payment, reference),
     .has = offsetof(struct payment, has_reference)},
    {"metadata", TYPE_METADATA, false, "any JSON object, stored as given", FIELD_METADATA,
     offsetof(struct payment, metadata), .has = offsetof(struct payment, has_metadata)},
    {"refund", TYPE_UUID, false,
     "id of a posted payment to refund; default amount: all that is not yet refunded", FIELD_REFUND,
     offsetof(struct payment, original), .has = offsetof(struct payment, kind), .is = KIND_REFUND},
    {"amounts", TYPE_AMOUNTS, false,
     "with refund or capture: an amount for each leg of the original, \"0\" allowed", FIELD_AMOUNTS,
     offsetof(struct payment, legs), .shorthand = true},
    {"hold_seconds", TYPE_INTEGER, false, "create a hold that expires after this many seconds",
     FIELD_HOLD_SECONDS, offsetof(struct payment, hold_seconds),
     .has = offsetof(struct payment, kind), .is = KIND_HOLD},
    {"capture", TYPE_UUID, false, "id of a hold to capture; the remainder is released",
     FIELD_CAPTURE, offsetof(struct payment, original), .has = offsetof(struct payment, kind),
     .is = KIND_CAPTURE},
    {"release", TYPE_UUID, false, "id of a hold to release", FIELD_RELEASE,
     offsetof(struct payment, original), .has = offsetof(struct payment, kind), .is = KIND_RELEASE},
    {"force", TYPE_BOOLEAN, false,
     "with refund: ignore freezes and overdraft limits; needs admin, or force in may", FIELD_FORCE,
     offsetof(struct payment, force)},
    {"up_to", TYPE_BOOLEAN, false, "short form: amount is a ceiling; take what the source has",
     FIELD_UP_TO, offsetof(struct payment, up_to), .shorthand = true,
     .level = LEVEL_PAYMENT_EXTRAS},
    {"total", TYPE_AMOUNT, false, "with up_to legs: the exact sum of all legs", FIELD_TOTAL,
     offsetof(struct payment, total), .has = offsetof(struct payment, has_total),
     .level = LEVEL_PAYMENT_EXTRAS},
    {"conditions", TYPE_CONDITIONS, false, "1 to 8 tests of accounts that must all pass",
     FIELD_CONDITIONS, offsetof(struct payment, conditions),
     .has = offsetof(struct payment, has_conditions), .level = LEVEL_PAYMENT_EXTRAS},
    {"keep", TYPE_BOOLEAN, false, "with capture and an amount: the rest stays held", FIELD_KEEP,
     offsetof(struct payment, keep), .level = LEVEL_PAYMENT_EXTRAS},
    {"raise", TYPE_UUID, false, "id of a hold: adds amounts to it, or extends it by hold_seconds",
     FIELD_RAISE, offsetof(struct payment, original), .has = offsetof(struct payment, kind),
     .is = KIND_RAISE, .level = LEVEL_PAYMENT_EXTRAS},
    {"all_captures", TYPE_BOOLEAN, false,
     "with refund: it names a hold, and refunds from all its captures", FIELD_ALL_CAPTURES,
     offsetof(struct payment, all_captures), .level = LEVEL_WALLET},
};

static const struct field_spec account_update_fields[] = {
    {"id", TYPE_ACCOUNT, true, "id of the account", FIELD_ID,
     offsetof(struct account_update, account)},
    {"state", TYPE_CHOICE, false, "open, frozen (cannot send) or closed (cannot send or receive)",
     FIELD_STATE, offsetof(struct account_update, state),
     .has = offsetof(struct account_update, has_state), .choices = account_state_names},
    {"overdraft", TYPE_OVERDRAFT, false, "how far the balance may fall below zero", FIELD_OVERDRAFT,
     offsetof(struct account_update, overdraft),
     .has = offsetof(struct account_update, has_overdraft)},
    {"if_seq", TYPE_INTEGER, false, "update only if the account has not changed since this seq",
     FIELD_IF_SEQ, offsetof(struct account_update, if_seq),
     .has = offsetof(struct account_update, has_if_seq), .retry_free = true},
    {"metadata", TYPE_METADATA, false, "replaces all of its metadata; {} removes it",
     FIELD_METADATA, offsetof(struct account_update, metadata),
     .has = offsetof(struct account_update, has_metadata), .level = LEVEL_ACCOUNT_METADATA},
    {"tier", TYPE_TIER, false, "selects the rules with this tier; empty: none", FIELD_TIER,
     offsetof(struct account_update, tier), .has = offsetof(struct account_update, has_tier),
     .level = LEVEL_WALLET},
};

static const struct field_spec user_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new user", FIELD_ID, offsetof(struct user_create, id)},
    {"role", TYPE_CHOICE, false, "read, pay, operate or admin; default pay", FIELD_ROLE,
     offsetof(struct user_create, role), .has = offsetof(struct user_create, has_role),
     .choices = role_names},
    {"accounts", TYPE_PATTERNS, false,
     "accounts that the user can pay from: ids, \"customer:*\", \"*\"; default ID and ID:*",
     FIELD_ACCOUNTS, offsetof(struct user_create, accounts)},
    {"fingerprint", TYPE_DIGEST, false, "SHA-256 of the user's first API key", FIELD_FINGERPRINT,
     offsetof(struct user_create, fingerprint),
     .has = offsetof(struct user_create, has_fingerprint)},
    {"rate", TYPE_INTEGER, false, "requests per second at each node; 0: no limit", FIELD_RATE,
     offsetof(struct user_create, rate), .has = offsetof(struct user_create, has_rate)},
    {"may", TYPE_CHOICES, false, "further permissions; all but period need the role pay", FIELD_MAY,
     offsetof(struct user_create, may), .level = LEVEL_WALLET, .choices = may_names},
};

static const struct field_spec user_update_fields[] = {
    {"id", TYPE_USER, true, "id of the user", FIELD_ID, offsetof(struct user_update, user)},
    {"role", TYPE_CHOICE, false, "read, pay, operate or admin", FIELD_ROLE,
     offsetof(struct user_update, role), .has = offsetof(struct user_update, has_role),
     .choices = role_names},
    {"accounts", TYPE_PATTERNS, false, "replaces the accounts that the user can pay from",
     FIELD_ACCOUNTS, offsetof(struct user_update, accounts)},
    {"frozen", TYPE_BOOLEAN, false, "true: disable the user's API keys", FIELD_FROZEN,
     offsetof(struct user_update, frozen), .has = offsetof(struct user_update, has_frozen)},
    {"if_seq", TYPE_INTEGER, false, "update only if the user has not changed since this seq",
     FIELD_IF_SEQ, offsetof(struct user_update, if_seq),
     .has = offsetof(struct user_update, has_if_seq), .retry_free = true},
    {"rate", TYPE_INTEGER, false, "requests per second at each node; 0: no limit", FIELD_RATE,
     offsetof(struct user_update, rate), .has = offsetof(struct user_update, has_rate)},
    {"may", TYPE_CHOICES, false, "replaces the further permissions; empty: none", FIELD_MAY,
     offsetof(struct user_update, may), .has = offsetof(struct user_update, has_may),
     .level = LEVEL_WALLET, .choices = may_names},
};

static const struct field_spec key_create_fields[] = {
    {"user", TYPE_USER, true, "the user that the API key belongs to", FIELD_USER,
     offsetof(struct key_create, user)},
    {"fingerprint", TYPE_DIGEST, true, "SHA-256 of the API key", FIELD_FINGERPRINT,
     offsetof(struct key_create, fingerprint)},
    {"until", TYPE_TIME, false, "when the API key expires", FIELD_UNTIL,
     offsetof(struct key_create, until_ns), .has = offsetof(struct key_create, has_until)},
};

static const struct field_spec key_end_fields[] = {
    {"user", TYPE_USER, true, "the user that the API key belongs to", FIELD_USER,
     offsetof(struct key_end, user)},
    {"number", TYPE_INTEGER, true, "number of the API key", FIELD_NUMBER,
     offsetof(struct key_end, number)},
};

static const struct field_spec access_set_fields[] = {
    {"closed", TYPE_BOOLEAN, true, "true: require an API key for every request", FIELD_CLOSED,
     offsetof(struct access_set, closed)},
};

static const struct field_spec mandate_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new mandate", FIELD_ID,
     offsetof(struct rule_create, id)},
    {"holder", TYPE_USER, true, "the user who can pay with the mandate", FIELD_HOLDER,
     offsetof(struct rule_create, holder)},
    {"debit", TYPE_PATTERN, true, "accounts to pay from: an id, or a pattern such as customer:*",
     FIELD_DEBIT, offsetof(struct rule_create, debit)},
    {"credit", TYPE_PATTERN, false, "accounts to pay to; default: all credit-normal accounts",
     FIELD_CREDIT, offsetof(struct rule_create, credit)},
    {"currency", TYPE_CURRENCY, false, "allow only this currency", FIELD_CURRENCY,
     offsetof(struct rule_create, currency)},
    {"max", TYPE_MAX, false, "spending limit; requires currency; default: no limit", FIELD_MAX,
     offsetof(struct rule_create, max), .has = offsetof(struct rule_create, has_max)},
    {"per", TYPE_CHOICE, false,
     "the period that max applies to; days and months are in UTC; default payment", FIELD_PER,
     offsetof(struct rule_create, per), .choices = period_names},
    {"until", TYPE_TIME, false, "when the mandate expires", FIELD_UNTIL,
     offsetof(struct rule_create, until_ns), .has = offsetof(struct rule_create, has_until)},
    {"restores", TYPE_BOOLEAN, false, "what a hold releases returns to the period that counted it",
     FIELD_RESTORES, offsetof(struct rule_create, restores), .level = LEVEL_WALLET},
    {"restores_unapproved", TYPE_BOOLEAN, false,
     "a pending payment that ends unpaid returns to the period that counted it",
     FIELD_RESTORES_UNAPPROVED, offsetof(struct rule_create, restores_unapproved),
     .level = LEVEL_BOOKS},
};

static const struct field_spec rule_create_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "id of the new rule", FIELD_ID, offsetof(struct rule_create, id)},
    {"debit", TYPE_PATTERN, true, "accounts to limit, each counted separately", FIELD_DEBIT,
     offsetof(struct rule_create, debit)},
    {"currency", TYPE_CURRENCY, true, "limit only payments in this currency", FIELD_CURRENCY,
     offsetof(struct rule_create, currency)},
    {"max", TYPE_MAX, true, "the spending limit", FIELD_MAX, offsetof(struct rule_create, max)},
    {"credit", TYPE_PATTERN, false, "limit only payments to these accounts; default: all",
     FIELD_CREDIT, offsetof(struct rule_create, credit)},
    {"per", TYPE_CHOICE, false,
     "the period that max applies to; days and months are in UTC; default payment", FIELD_PER,
     offsetof(struct rule_create, per), .choices = period_names},
    {"approvers", TYPE_USERS, false,
     "users who can approve payments above max, which are otherwise refused", FIELD_APPROVERS,
     offsetof(struct rule_create, approvers)},
    {"need", TYPE_INTEGER, false, "number of approvals required; default 1", FIELD_NEED,
     offsetof(struct rule_create, need), .has = offsetof(struct rule_create, has_need)},
    {"within_seconds", TYPE_INTEGER, false, "seconds allowed for approval; default 86400",
     FIELD_WITHIN_SECONDS, offsetof(struct rule_create, within_seconds),
     .has = offsetof(struct rule_create, has_within_seconds)},
    {"restores", TYPE_BOOLEAN, false, "what a hold releases returns to the period that counted it",
     FIELD_RESTORES, offsetof(struct rule_create, restores), .level = LEVEL_WALLET},
    {"exempt_forced", TYPE_BOOLEAN, false, "neither count nor refuse forced refunds",
     FIELD_EXEMPT_FORCED, offsetof(struct rule_create, exempt_forced), .level = LEVEL_WALLET},
    {"tier", TYPE_TIER, false, "limit only accounts of this tier; empty: those without one",
     FIELD_TIER, offsetof(struct rule_create, tier), .has = offsetof(struct rule_create, has_tier),
     .level = LEVEL_WALLET},
    {"restores_unapproved", TYPE_BOOLEAN, false,
     "a pending payment that ends unpaid returns to the period that counted it",
     FIELD_RESTORES_UNAPPROVED, offsetof(struct rule_create, restores_unapproved),
     .level = LEVEL_BOOKS},
};

static const struct field_spec rule_end_fields[] = {
    {"id", TYPE_ACCOUNT_ID, true, "the id that it was created with", FIELD_ID,
     offsetof(struct rule_end, id)},
};

static const struct field_spec period_set_fields[] = {
    {"closed_before", TYPE_TIME, false, "refuse payments with an earlier effective time",
     FIELD_CLOSED_BEFORE, offsetof(struct period_set, closed_before_ns),
     .has = offsetof(struct period_set, has_closed_before)},
    {"window_seconds", TYPE_INTEGER, false,
     "how far from ledger time a restricted user can set effective_at; 0: no limit",
     FIELD_WINDOW_SECONDS, offsetof(struct period_set, window_seconds),
     .has = offsetof(struct period_set, has_window_seconds)},
    {"if_seq", TYPE_INTEGER, false, "the changed_seq that you last read; required to reopen",
     FIELD_IF_SEQ, offsetof(struct period_set, if_seq),
     .has = offsetof(struct period_set, has_if_seq), .retry_free = true},
    {"zone", TYPE_ZONE, false, "the time zone in which clients read and show dates; empty: none",
     FIELD_ZONE, offsetof(struct period_set, zone), .has = offsetof(struct period_set, has_zone),
     .level = LEVEL_BOOKS},
    {"future_seconds", TYPE_INTEGER, false,
     "how far after ledger time any user can set effective_at; 0: no limit", FIELD_FUTURE_SECONDS,
     offsetof(struct period_set, future_seconds),
     .has = offsetof(struct period_set, has_future_seconds), .level = LEVEL_BOOKS},
};

static const struct field_spec level_raise_fields[] = {
    {"to", TYPE_INTEGER, false,
     "the target feature level; default: the highest that a node supports", FIELD_TO,
     offsetof(struct level_raise, to)},
};

static const struct field_spec metadata_erase_fields[] = {
    {"record", TYPE_INTEGER, true, "seq of the event whose metadata is erased", FIELD_RECORD,
     offsetof(struct metadata_erase, record)},
    {"record_time", TYPE_TIME, true, "time of that event", FIELD_RECORD_TIME,
     offsetof(struct metadata_erase, record_ns)},
};

static const struct command_row rows[] = {
    [COMMAND_CURRENCY_CREATE] = {.method = "currency.create",
                                 .level = 1,
                                 .summary = "Creates a currency; safe to retry",
                                 .fields = currency_create_fields,
                                 .fields_count = ARRAY_COUNT(currency_create_fields),
                                 .event = "currency.created",
                                 .shown = SHOWN_CURRENCY,
                                 .does = DOES_MAKE,
                                 .seen = currency_create_seen,
                                 .decide = currency_create_decide,
                                 .effect = currency_create_effect,
                                 .scrub = currency_create_scrub},
    [COMMAND_ACCOUNT_OPEN] = {.method = "account.open",
                              .level = 1,
                              .summary = "Opens an account; safe to retry",
                              .fields = account_open_fields,
                              .fields_count = ARRAY_COUNT(account_open_fields),
                              .event = "account.opened",
                              .shown = SHOWN_ACCOUNT,
                              .roles = FOR_PAY,
                              .allowed = account_open_allowed,
                              .does = DOES_MAKE,
                              .seen = account_open_seen,
                              .decide = account_open_decide,
                              .effect = account_open_effect,
                              .scrub = account_open_scrub},
    [COMMAND_PAYMENT] = {.method = "payment.create",
                         .level = 1,
                         .summary = "Posts a payment: all its legs or none",
                         .fields = payment_fields,
                         .fields_count = ARRAY_COUNT(payment_fields),
                         .event = "payment.posted",
                         .shown = SHOWN_PAYMENT,
                         .roles = FOR_PAY | FOR_READ,
                         .allowed = payment_create_allowed,
                         .does = DOES_MAKE,
                         .seen = payment_create_seen,
                         .decide = payment_create_decide,
                         .effect = payment_create_effect,
                         .scrub = payment_create_scrub},
    [COMMAND_LEVEL_RAISE] =
        {.method = "cluster.upgrade",
         .summary = "Raises the feature level once all nodes support it; cannot be undone",
         .fields = level_raise_fields,
         .fields_count = ARRAY_COUNT(level_raise_fields),
         .event = "cluster.upgraded",
         .shown = SHOWN_LEVEL,
         .roles = FOR_OPERATE,
         .does = DOES_CHANGE,
         .seen = level_raise_seen,
         .decide = level_raise_decide,
         .effect = level_raise_effect,
         .scrub = level_raise_scrub},
    [COMMAND_ACCOUNT_UPDATE] =
        {.method = "account.update",
         .level = 1,
         .summary = "Changes an account's state, overdraft, metadata or tier; safe to retry",
         .fields = account_update_fields,
         .fields_count = ARRAY_COUNT(account_update_fields),
         .event = "account.updated",
         .shown = SHOWN_ACCOUNT,
         .roles = FOR_OPERATE | FOR_PAY,
         .allowed = account_update_allowed,
         .does = DOES_CHANGE,
         .seen = account_update_seen,
         .decide = account_update_decide,
         .effect = account_update_effect,
         .scrub = account_update_scrub},
    [COMMAND_USER_CREATE] = {.method = "user.create",
                             .event = "user.created",
                             .level = 1,
                             .summary = "Creates a user; safe to retry",
                             .fields = user_create_fields,
                             .fields_count = ARRAY_COUNT(user_create_fields),
                             .roles = FOR_PAY,
                             .allowed = user_create_allowed,
                             .shown = SHOWN_USER,
                             .does = DOES_GRANT,
                             .seen = user_create_seen,
                             .decide = user_create_decide,
                             .effect = user_create_effect,
                             .scrub = user_create_scrub},
    [COMMAND_USER_UPDATE] = {.method = "user.update",
                             .event = "user.updated",
                             .level = 1,
                             .summary =
                                 "Changes a user's permissions or frozen state; safe to retry",
                             .fields = user_update_fields,
                             .fields_count = ARRAY_COUNT(user_update_fields),
                             .shown = SHOWN_USER,
                             .roles = FOR_OPERATE,
                             .allowed = user_update_allowed,
                             .does = DOES_CHANGE,
                             .seen = user_update_seen,
                             .decide = user_update_decide,
                             .effect = user_update_effect,
                             .scrub = user_update_scrub},
    [COMMAND_KEY_CREATE] = {.method = "key.create",
                            .event = "key.created",
                            .level = 1,
                            .summary = "Adds an API key to a user; safe to retry",
                            .fields = key_create_fields,
                            .fields_count = ARRAY_COUNT(key_create_fields),
                            .roles = FOR_PAY,
                            .allowed = key_create_allowed,
                            .shown = SHOWN_USER,
                            .does = DOES_CHANGE,
                            .seen = key_create_seen,
                            .decide = key_create_decide,
                            .effect = key_create_effect,
                            .scrub = key_create_scrub},
    [COMMAND_KEY_END] = {.method = "key.end",
                         .event = "key.ended",
                         .level = 1,
                         .summary = "Revokes an API key permanently; safe to retry",
                         .fields = key_end_fields,
                         .fields_count = ARRAY_COUNT(key_end_fields),
                         .roles = FOR_PAY,
                         .allowed = key_end_allowed,
                         .shown = SHOWN_USER,
                         .does = DOES_CHANGE,
                         .seen = key_end_seen,
                         .decide = key_end_decide,
                         .effect = key_end_effect,
                         .scrub = key_end_scrub},
    [COMMAND_ACCESS_SET] = {.method = "access.set",
                            .event = "access.changed",
                            .level = 1,
                            .summary = "Makes authentication required or optional; safe to retry",
                            .fields = access_set_fields,
                            .fields_count = ARRAY_COUNT(access_set_fields),
                            .shown = SHOWN_ACCESS,
                            .does = DOES_CHANGE,
                            .seen = access_set_seen,
                            .decide = access_set_decide,
                            .effect = access_set_effect,
                            .scrub = access_set_scrub},
    [COMMAND_MANDATE_CREATE] =
        {.method = "mandate.create",
         .event = "mandate.created",
         .level = 1,
         .summary = "Lets a user pay from accounts that it does not own; safe to retry",
         .fields = mandate_create_fields,
         .fields_count = ARRAY_COUNT(mandate_create_fields),
         .shown = SHOWN_MANDATE,
         .roles = FOR_PAY,
         .allowed = mandate_create_allowed,
         .does = DOES_GRANT,
         .seen = rule_create_seen,
         .decide = rule_create_decide,
         .effect = rule_create_effect,
         .scrub = rule_create_scrub},
    [COMMAND_MANDATE_END] = {.method = "mandate.end",
                             .event = "mandate.ended",
                             .level = 1,
                             .summary = "Ends a mandate permanently; safe to retry",
                             .fields = rule_end_fields,
                             .fields_count = ARRAY_COUNT(rule_end_fields),
                             .shown = SHOWN_MANDATE,
                             .roles = FOR_PAY,
                             .allowed = mandate_end_allowed,
                             .does = DOES_CHANGE,
                             .seen = rule_end_seen,
                             .decide = rule_end_decide,
                             .effect = rule_end_effect,
                             .scrub = rule_end_scrub},
    [COMMAND_RULE_CREATE] =
        {.method = "rule.create",
         .event = "rule.created",
         .level = 1,
         .summary = "Sets a spending limit or approval requirement on accounts; safe to retry",
         .fields = rule_create_fields,
         .fields_count = ARRAY_COUNT(rule_create_fields),
         .shown = SHOWN_RULE,
         .does = DOES_BIND,
         .seen = rule_create_seen,
         .decide = rule_create_decide,
         .effect = rule_create_effect,
         .scrub = rule_create_scrub},
    [COMMAND_RULE_END] = {.method = "rule.end",
                          .event = "rule.ended",
                          .level = 1,
                          .summary = "Ends a rule permanently; safe to retry",
                          .fields = rule_end_fields,
                          .fields_count = ARRAY_COUNT(rule_end_fields),
                          .shown = SHOWN_RULE,
                          .does = DOES_CHANGE,
                          .seen = rule_end_seen,
                          .decide = rule_end_decide,
                          .effect = rule_end_effect,
                          .scrub = rule_end_scrub},
    [COMMAND_METADATA_ERASE] = {.method = "metadata.erase",
                                .event = "metadata.erased",
                                .level = LEVEL_ERASURE,
                                .summary =
                                    "Erases the metadata of a record permanently; safe to retry",
                                .fields = metadata_erase_fields,
                                .fields_count = ARRAY_COUNT(metadata_erase_fields),
                                .shown = SHOWN_ERASURE,
                                .does = DOES_CHANGE,
                                .seen = metadata_erase_seen,
                                .decide = metadata_erase_decide,
                                .effect = metadata_erase_effect,
                                .scrub = metadata_erase_scrub},
    [COMMAND_PERIOD_SET] = {.method = "period.set",
                            .event = "period.changed",
                            .level = LEVEL_PERIOD,
                            .summary = "Closes or reopens a period, or limits dates; safe to retry",
                            .fields = period_set_fields,
                            .fields_count = ARRAY_COUNT(period_set_fields),
                            .shown = SHOWN_PERIOD,
                            .roles = FOR_READ | FOR_PAY | FOR_OPERATE,
                            .allowed = period_set_allowed,
                            .does = DOES_CHANGE,
                            .seen = period_set_seen,
                            .decide = period_set_decide,
                            .effect = period_set_effect,
                            .scrub = period_set_scrub},
    NEXT_ROW /* only where upgrades are tested */
};
static_assert(ARRAY_COUNT(rows) == COMMAND_KINDS, "each kind has its row");

const struct command_row *command_row(uint32_t kind)
{
    return kind > 0 && kind < COMMAND_KINDS ? &rows[kind] : NULL;
}

struct text command_text(const struct command *command, enum field field)
{
    const struct command_row *row = command_row(command->kind);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        if (row->fields[i].number == field && !field_in_legs(&row->fields[i])) {
            return field_text(&row->fields[i], &command->payment);
        }
    }
    return TEXT("");
}

const char *field_name(enum field field)
{
    for (uint32_t kind = 1; kind < COMMAND_KINDS && field != FIELD_NONE; kind++) {
        for (uint32_t i = 0; i < rows[kind].fields_count; i++) {
            if (rows[kind].fields[i].number == field) {
                return rows[kind].fields[i].name;
            }
        }
    }
    for (uint32_t i = 0; i < CONDITION_FIELDS; i++) {
        if (condition_fields[i].number == field) {
            return condition_fields[i].name;
        }
    }
    assert(field == FIELD_NONE);
    return "";
}
