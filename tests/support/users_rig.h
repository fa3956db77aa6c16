/* Users, keys and who sends a command, for tests with a driver. */
#ifndef TESTS_SUPPORT_USERS_RIG_H
#define TESTS_SUPPORT_USERS_RIG_H

#include "ledger/model/rule.h"
#include "tests/support/ledger_driver.h"

/* Who logged in by a node's own configuration: he may do everything. */
#define BY_NODE ((struct sender){.user = USER_LOCAL + 3})

static inline struct digest fingerprint_of(const char *key)
{
    return digest_of(key, strlen(key));
}

/* A user whose first key is his id; accounts "a,b" or NULL for his own. */
static inline struct command make_user(const char *id, enum role role, const char *accounts)
{
    struct command command = {.kind = COMMAND_USER_CREATE,
                              .sender = BY_NODE,
                              .user_create = {.id = text_of(id),
                                              .has_role = true,
                                              .role = (uint8_t)role,
                                              .has_fingerprint = true,
                                              .fingerprint = fingerprint_of(id)}};
    struct patterns *patterns = &command.user_create.accounts;
    for (const char *at = accounts; at != NULL;) {
        const size_t size = strcspn(at, ",");
        patterns->list[patterns->count++] = (struct text){.data = at, .size = size};
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    return command;
}

static inline struct command make_frozen(const char *id, bool frozen)
{
    return (struct command){
        .kind = COMMAND_USER_UPDATE,
        .sender = BY_NODE,
        .user_update = {.user = {.text = text_of(id)}, .has_frozen = true, .frozen = frozen}};
}

static inline struct command make_key(const char *user, const char *key)
{
    return (struct command){
        .kind = COMMAND_KEY_CREATE,
        .sender = BY_NODE,
        .key_create = {.user = {.text = text_of(user)}, .fingerprint = fingerprint_of(key)}};
}

static inline struct command make_key_end(const char *user, uint64_t number)
{
    return (struct command){.kind = COMMAND_KEY_END,
                            .sender = BY_NODE,
                            .key_end = {.user = {.text = text_of(user)}, .number = number}};
}

static inline struct command make_access(bool closed)
{
    return (struct command){
        .kind = COMMAND_ACCESS_SET, .sender = BY_NODE, .access_set = {.closed = closed}};
}

/* Without a limit; credit may be "". */
static inline struct command make_mandate(const char *id, const char *holder, const char *debit,
                                          const char *credit)
{
    return (struct command){.kind = COMMAND_MANDATE_CREATE,
                            .sender = BY_NODE,
                            .rule_create = {.id = text_of(id),
                                            .holder = {.text = text_of(holder)},
                                            .debit = text_of(debit),
                                            .credit = text_of(credit)}};
}

/* The same mandate with a limit, in cents of EUR. */
static inline struct command limited_to(struct command command, u128 max, enum period per)
{
    command.rule_create.currency.text = TEXT("EUR");
    command.rule_create.has_max = true;
    command.rule_create.max = max;
    command.rule_create.per = (uint8_t)per;
    return command;
}

static inline struct command make_rule(const char *id, const char *debit, u128 max, enum period per)
{
    struct command command = limited_to(make_mandate(id, "", debit, ""), max, per);
    command.kind = COMMAND_RULE_CREATE;
    return command;
}

static inline struct command make_mandate_end(const char *id)
{
    return (struct command){
        .kind = COMMAND_MANDATE_END, .sender = BY_NODE, .rule_end = {text_of(id)}};
}

static inline struct command make_rule_end(const char *id)
{
    return (struct command){.kind = COMMAND_RULE_END, .sender = BY_NODE, .rule_end = {text_of(id)}};
}

/* The same command, sent by somebody else. */
static inline struct command sent_by(struct command command, uint64_t user, uint64_t key)
{
    command.sender = (struct sender){.user = user, .key = key};
    return command;
}

#endif
