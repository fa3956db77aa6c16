/*
 * Only an account that was changed after the common seq, in either history, can have other terms
 * than its payments had. A rule can be in the way without any change, because it counts the
 * payments of many days on the day they come back.
 */
#include "node/tools/missing/missing_obstacles.h"

#include "node/tools/missing/missing_period.h"
#include "node/tools/missing/missing_rule.h"
#include "node/tools/missing/missing_tier.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES_MAX = 16 * 1024 * 1024 };

/* The key of both trees. `rule` is an index into the rules, and 0 for an account's terms. */
struct name {
    uint32_t rule;
    char id[ACCOUNT_ID_BYTES_MAX + 1];
};

struct terms {
    struct name name;
    bool is_changed; /* in either history */
    bool is_asked;   /* the next six fields are the cluster's, or else those of the opening */
    char tier[TIER_BYTES_MAX + 1];
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
    bool debit_normal;
    bool expires;  /* such an account can have no overdraft */
    uint8_t state; /* enum account_state */
    u128 overdraft;
    u128 overdraft_old; /* the highest that the lost payments had so far */
    bool is_opened;     /* by a request that was written */
    bool is_retiered;   /* its tier was changed, in either history */
    u128 overdraft_raised;
    struct terms *lifted_next;
};

/* One account under one rule with a period or a balance. */
struct usage {
    struct name name;
    bool is_asked;
    u128 available; /* in the cluster */
    u128 sum;       /* of the lost payments so far */
};

struct obstacles {
    struct missing *missing;
    const struct since *since;
    uint64_t common;
    void *terms, *usages; /* trees of <search.h> */
    uint64_t names_count;
    struct terms *lifted;
    struct live_rule rules[IN_FORCE_MAX];
    uint32_t rules_count;
    struct periods periods;
    struct tier_pass pass;
    bool needs_history; /* the cluster has changed an overdraft limit */
    bool failed;        /* an error was printed */
    uint64_t written;
};

static int name_compare(const void *a, const void *b)
{
    const struct name *one = a;
    const struct name *other = b;
    return one->rule != other->rule ? (one->rule < other->rule ? -1 : 1)
                                    : strcmp(one->id, other->id);
}

/* Adds a zeroed node of `size` bytes if there is none, unless `size` is 0. */
static void *node_find(struct obstacles *obstacles, void **tree, uint32_t rule, struct text id,
                       size_t size)
{
    struct name name = {.rule = rule};
    (void)snprintf(name.id, sizeof(name.id), "%.*s", (int)id.size, id.data);
    void *const *found = (void *const *)tfind(&name, tree, name_compare);
    if (found != NULL || size == 0 || obstacles->failed) {
        return found != NULL ? *found : NULL;
    }
    struct name *node = obstacles->names_count++ < NAMES_MAX ? calloc(1, size) : NULL;
    if (node != NULL) {
        *node = name;
    }
    if (node == NULL || tsearch(node, tree, name_compare) == NULL) {
        (void)fprintf(stderr, "payledgerd: not enough memory to track the changed accounts\n");
        obstacles->failed = true;
        free(node);
        return NULL;
    }
    return node;
}

static struct terms *terms_find(struct obstacles *obstacles, struct text id, bool add)
{
    return node_find(obstacles, &obstacles->terms, 0, id, add ? sizeof(struct terms) : 0);
}

static struct usage *usage_of(struct obstacles *obstacles, uint32_t rule, struct text id)
{
    return node_find(obstacles, &obstacles->usages, rule, id, sizeof(struct usage));
}

static u128 limit_of(const struct overdraft *overdraft)
{
    return overdraft->kind == OVERDRAFT_UNLIMITED ? UNLIMITED : overdraft->limit;
}

static void labels_take(struct terms *terms, struct text currency, struct text tier)
{
    (void)snprintf(terms->currency, sizeof(terms->currency), "%.*s", (int)currency.size,
                   currency.data);
    (void)snprintf(terms->tier, sizeof(terms->tier), "%.*s", (int)tier.size,
                   tier.size > 0 ? tier.data : "");
}

/* ---- what the cluster has ------------------------------------------------------------------- */

static bool rules_read(struct obstacles *obstacles)
{
    struct json_writer writer = missing_question(obstacles->missing, "rule.list");
    json_field_unsigned(&writer, "limit", IN_FORCE_MAX);
    const struct value *answer = missing_answer(obstacles->missing, &writer);
    const struct value *page = value_member(answer, "result");
    const struct value *rows = value_member(page, "rules");
    for (const struct value *row = value_first(rows);
         row != NULL && obstacles->rules_count < IN_FORCE_MAX; row = value_next(row)) {
        live_rule_take(&obstacles->rules[obstacles->rules_count++], row);
    }
    return rows != NULL;
}

static void account_event_take(void *data, const struct value *event)
{
    struct obstacles *obstacles = data;
    const bool updates = text_equal(missing_text(event, "type"), TEXT("account.updated"));
    struct terms *terms = terms_find(obstacles, missing_text(event, "id"), true);
    if (terms != NULL) {
        terms->is_changed = true;
        terms->is_retiered = terms->is_retiered || !updates || value_member(event, "tier") != NULL;
    }
    if (updates && value_member(event, "overdraft") != NULL) {
        obstacles->needs_history = true;
    }
}

/* Finds the overdraft limit that each changed account had at the common seq. */
static void history_use(void *data, const struct decision *decision, const struct command *command)
{
    const bool opens = command->kind == COMMAND_ACCOUNT_OPEN;
    const struct account_update *update = &command->account_update;
    if (decision->code != CODE_OK ||
        (!opens && (command->kind != COMMAND_ACCOUNT_UPDATE || !update->has_overdraft))) {
        return;
    }
    struct terms *terms =
        terms_find(data, opens ? command->account_open.id : update->account.text, false);
    if (terms != NULL) {
        terms->overdraft_old =
            limit_of(opens ? &command->account_open.overdraft : &update->overdraft);
    }
}

bool obstacles_open(struct obstacles **obstacles, const struct since *since, uint64_t common)
{
    static const char *const accounts[] = {"account.opened", "account.updated", NULL};
    struct obstacles *opened = calloc(1, sizeof(*opened));
    *obstacles = opened;
    if (opened == NULL) {
        (void)fprintf(stderr, "payledgerd: out of memory\n");
        return false;
    }
    opened->missing = since->missing;
    opened->since = since;
    opened->common = common;
    bool read = rules_read(opened) && periods_read(&opened->periods, opened->missing) &&
                missing_events(opened->missing, common, accounts, account_event_take, opened);
    for (uint64_t seq = 1; read && opened->needs_history && seq <= common; seq++) {
        read = missing_recall(opened->missing, seq, history_use, opened);
    }
    return read && !opened->failed;
}

void obstacles_close(struct obstacles *obstacles)
{
    if (obstacles != NULL) {
        tdestroy(obstacles->terms, free);
        tdestroy(obstacles->usages, free);
    }
    free(obstacles);
}

bool obstacles_note(struct obstacles *obstacles, const struct command *command)
{
    const struct account_open *open = &command->account_open;
    const struct account_update *update = &command->account_update;
    struct terms *terms = NULL;
    if (command->kind == COMMAND_ACCOUNT_OPEN) {
        terms = terms_find(obstacles, open->id, true);
        if (terms != NULL) {
            terms->debit_normal = open->debit_normal;
            terms->expires = open->has_expires_at;
            labels_take(terms, open->currency.text, open->tier);
            terms->overdraft = limit_of(&open->overdraft);
            terms->overdraft_old = terms->overdraft;
        }
    } else if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        terms = terms_find(obstacles, update->account.text, true);
        if (terms != NULL) {
            const u128 limit = update->has_overdraft ? limit_of(&update->overdraft) : 0;
            terms->is_changed = true;
            terms->is_retiered = terms->is_retiered || update->has_tier;
            terms->overdraft_old = limit > terms->overdraft_old ? limit : terms->overdraft_old;
        }
    }
    const bool ends = command->kind == COMMAND_RULE_END;
    for (uint32_t i = 0;
         (ends || command->kind == COMMAND_RULE_UPDATE) && i < obstacles->rules_count; i++) {
        if (text_equal(name_text(&obstacles->rules[i].terms.id), command_text(command, FIELD_ID))) {
            *(ends ? &obstacles->rules[i].was_ended : &obstacles->rules[i].was_updated) = true;
        }
    }
    return !obstacles->failed;
}

/* ---- lifting -------------------------------------------------------------------------------- */

/* One payment. */
struct passage {
    struct obstacles *obstacles;
    const struct payment *payment;
    bool is_asked, is_due;
};

/* A payment that the cluster has decided is only replayed, and needs nothing lifted. */
static bool is_due(struct passage *passage)
{
    const struct value *there = NULL;
    if (!passage->is_asked) {
        passage->is_asked = true;
        if (!missing_payment(passage->obstacles->missing, &passage->payment->id, &there)) {
            passage->obstacles->failed = true;
        }
        passage->is_due =
            there == NULL || text_equal(missing_text(there, "status"), TEXT("pending"));
    }
    return passage->is_due && !passage->obstacles->failed;
}

static void terms_ask(struct obstacles *obstacles, struct terms *terms)
{
    const struct value *row = NULL;
    if (!missing_account(obstacles->missing, text_of(terms->name.id), &row)) {
        obstacles->failed = true;
    }
    terms->is_asked = true;
    if (row == NULL) {
        return;
    }
    const struct text state = missing_text(row, "state");
    terms->debit_normal = text_equal(missing_text(row, "normal"), TEXT("debit"));
    terms->expires = value_member(row, "main") != NULL;
    terms->overdraft = missing_limit(row, "overdraft");
    labels_take(terms, missing_text(row, "currency"), missing_text(row, "tier"));
    terms->state = text_equal(state, text_of(account_state_names[ACCOUNT_FROZEN])) ? ACCOUNT_FROZEN
                   : text_equal(state, text_of(account_state_names[ACCOUNT_CLOSED]))
                       ? ACCOUNT_CLOSED
                       : ACCOUNT_OPEN;
}

/* Ids and these values need no escaping in JSON. */
static void update_print(struct obstacles *obstacles, const struct terms *terms, const char *field,
                         const char *value)
{
    (void)printf("{\"method\":\"account.update\",\"params\":{\"id\":\"%s\",\"%s\":\"%s\"}}\n",
                 terms->name.id, field, value);
    obstacles->written++;
}

static const char *limit_text(u128 limit, char text[U128_TEXT_BYTES])
{
    if (limit == UNLIMITED) {
        return "unlimited";
    }
    (void)u128_format(limit, text);
    return text;
}

static void account_lift(struct passage *passage, struct text id, bool is_credit)
{
    struct obstacles *obstacles = passage->obstacles;
    struct terms *terms = terms_find(obstacles, id, false);
    if (terms == NULL || !terms->is_changed) {
        return;
    }
    if (!terms->is_asked) {
        terms_ask(obstacles, terms);
    }
    const bool pays = is_credit == terms->debit_normal;
    const bool opens = !terms->is_opened &&
                       (terms->state == ACCOUNT_CLOSED || (terms->state == ACCOUNT_FROZEN && pays));
    const bool raises = pays && !terms->expires && terms->overdraft_old > terms->overdraft &&
                        terms->overdraft_old > terms->overdraft_raised;
    if ((!opens && !raises) || !is_due(passage)) {
        return;
    }
    if (!terms->is_opened && terms->overdraft_raised == 0) {
        terms->lifted_next = obstacles->lifted;
        obstacles->lifted = terms;
    }
    if (opens) {
        terms->is_opened = true;
        update_print(obstacles, terms, "state", account_state_names[ACCOUNT_OPEN]);
    }
    if (raises) {
        char text[U128_TEXT_BYTES];
        terms->overdraft_raised = terms->overdraft_old;
        update_print(obstacles, terms, "overdraft", limit_text(terms->overdraft_raised, text));
    }
}

/* What the account needs beyond the held amount of this entry. That amount includes the later legs,
 * except in a forced capture, whose hold may have ended or been smaller. */
static u128 reserved_beyond(const struct decision *decision, const struct payment *posted,
                            const struct payment *reserved, uint32_t first, bool debit_normal)
{
    u128 sum = 0;
    const uint32_t end = payment_is_forced_capture(posted) ? decision->sides_count : first + 1;
    for (uint32_t side = first; side < end; side++) {
        const bool pays = (side % 2 == 1) == debit_normal;
        if (pays && decision->sides[side].account == decision->sides[first].account) {
            sum += reserved->legs[side / 2].amount;
        }
    }
    return sum;
}

/* The first entry of each account shows what the account had before the payment. */
void obstacles_reserved(struct obstacles *obstacles, const struct decision *decision,
                        const struct payment *posted, const struct payment *reserved)
{
    for (uint32_t side = 0; side < decision->sides_count; side++) {
        const struct entry_side *entry = &decision->sides[side];
        bool is_first = true;
        for (uint32_t other = 0; other < side; other++) {
            is_first = is_first && decision->sides[other].account != entry->account;
        }
        struct terms *terms =
            is_first ? terms_find(obstacles, payment_side(posted, side)->text, true) : NULL;
        if (terms == NULL) {
            continue;
        }
        if (!terms->is_asked) {
            terms_ask(obstacles, terms);
        }
        const bool pays = (side % 2 == 1) == terms->debit_normal;
        const i128 moved = (i128)posted->legs[side / 2].amount;
        const i128 held = (i128)(entry->held_after + reserved_beyond(decision, posted, reserved,
                                                                     side, terms->debit_normal));
        const i128 lack = held - (entry->balance_after + (pays ? moved : -moved));
        if (lack > 0 && (u128)lack > terms->overdraft_old) {
            terms->overdraft_old = (u128)lack < AMOUNT_LIMIT ? (u128)lack : UNLIMITED;
        }
        terms->is_changed = true;
    }
}

/* The account if it has the rule's tier in the cluster, where a lost change of tier is absent. */
static const struct terms *terms_of_tier(struct obstacles *obstacles, const struct rule *rule,
                                         struct text id)
{
    struct terms *terms = terms_find(obstacles, id, true);
    if (terms != NULL && !terms->is_asked) {
        terms_ask(obstacles, terms);
    }
    return terms != NULL && text_equal(text_of(terms->tier), name_text(&rule->tier)) ? terms : NULL;
}

/* An account that the cluster lacks has the whole limit. */
static void usage_ask(struct obstacles *obstacles, const struct rule *rule, struct usage *usage)
{
    usage->is_asked = true;
    struct json_writer writer = missing_question(obstacles->missing, "rule.list");
    json_field_string(&writer, "account", usage->name.id);
    json_field_unsigned(&writer, "limit", IN_FORCE_MAX);
    const struct value *answer = missing_answer(obstacles->missing, &writer);
    const struct value *row = value_first(value_member(value_member(answer, "result"), "rules"));
    while (row != NULL && !text_equal(missing_text(row, "id"), name_text(&rule->id))) {
        row = value_next(row);
    }
    obstacles->failed = obstacles->failed || answer == NULL;
    usage->available = row != NULL ? missing_limit(row, "available") : rule->max;
}

/* What follows a payment with use_expiring counts for the main account, unless it credits it. */
static struct leg leg_counted(const struct live_rule *rule, const struct payment *payment,
                              uint32_t index)
{
    const bool is_own =
        !payment_follows(payment) || (rule->terms.each_credit && payment->kind == KIND_REFUND);
    struct leg leg = payment->legs[is_own ? index : payment_party_leg(payment, index)];
    leg.amount = payment->legs[index].amount;
    return leg;
}

/* What the rule judges of an account's legs, up to this one. */
static u128 share_so_far(const struct live_rule *rule, const struct payment *payment, uint32_t last,
                         struct text id)
{
    u128 sum = 0;
    for (uint32_t i = 0; i <= last; i++) {
        const struct leg leg = leg_counted(rule, payment, i);
        const bool shares =
            live_rule_judges(rule, payment, &leg) && text_equal(live_rule_account(rule, &leg), id);
        sum += shares ? leg.amount : 0;
    }
    return sum;
}

/*
 * A limit per payment applies to a whole hold. A raise or a forced capture therefore passes for
 * certain only if it passed the same rule in the old ledger. A balance rule is taken to see all
 * that the lost payments bring, and none of what they take, since some of them may not post.
 */
static bool rule_may_reject(struct obstacles *obstacles, uint32_t index,
                            const struct payment *payment)
{
    const struct live_rule *live = &obstacles->rules[index];
    const struct rule *rule = &live->terms;
    bool rejects = false;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct leg leg = leg_counted(live, payment, i);
        const struct text id = live_rule_account(live, &leg);
        const bool is_judged = live_rule_judges(live, payment, &leg);
        if (id.size == 0 || (!is_judged && rule->per != PERIOD_BALANCE)) {
            continue;
        }
        const struct terms *terms = rule->has_tier ? terms_of_tier(obstacles, rule, id) : NULL;
        if (rule->has_tier && terms == NULL) {
            continue;
        }
        struct usage *usage = rule->per != PERIOD_PAYMENT ? usage_of(obstacles, index, id) : NULL;
        if (usage != NULL) {
            if (!usage->is_asked) {
                usage_ask(obstacles, rule, usage);
            }
            usage->sum += leg.amount;
            rejects = rejects || (is_judged && usage->sum > usage->available);
        } else if (payment->kind == KIND_RAISE || payment->kind == KIND_CAPTURE) {
            rejects = rejects || rule->seq > obstacles->common || live->was_ended ||
                      live->was_updated || (terms != NULL && terms->is_retiered);
        }
        rejects = rejects || share_so_far(live, payment, i, id) > rule->max;
    }
    return rejects && !(rule->counts_forced && payment_forces_debit(payment));
}

bool obstacles_lift(struct obstacles *obstacles, const struct payment *payment)
{
    struct passage passage = {.obstacles = obstacles, .payment = payment};
    if (payment_only_frees(payment) || since_is_back(obstacles->since, &payment->id)) {
        return true;
    }
    if (periods_reject(&obstacles->periods, payment) && is_due(&passage)) {
        obstacles->written += periods_lift(&obstacles->periods, payment);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        account_lift(&passage, payment->legs[i].debit.text, false);
        account_lift(&passage, payment->legs[i].credit.text, true);
    }
    for (uint32_t i = 0;
         i < obstacles->rules_count && (payment->kind != KIND_CAPTURE || payment->force); i++) {
        struct live_rule *rule = &obstacles->rules[i];
        if (!rule->is_lifted && rule_may_reject(obstacles, i, payment) &&
            !(payment->step == STEP_APPROVE && rule->has_approvers) && is_due(&passage)) {
            obstacles->written += live_rule_lift(rule);
        }
    }
    return !obstacles->failed;
}

void obstacles_tier_lift(struct obstacles *obstacles, const struct decision *decision,
                         const struct command *command)
{
    const bool opens = command->kind == COMMAND_ACCOUNT_OPEN;
    if (!opens && (command->kind != COMMAND_ACCOUNT_UPDATE || !command->account_update.has_tier)) {
        return;
    }
    struct terms *terms = terms_find(obstacles, command_text(command, FIELD_ID), false);
    if (!opens && terms != NULL && !terms->is_asked) {
        terms_ask(obstacles, terms);
    }
    if (terms != NULL) {
        obstacles->written +=
            tier_pass_begin(&obstacles->pass, obstacles->rules, obstacles->rules_count, decision,
                            command, text_of(terms->currency));
    }
}

void obstacles_tier_restore(struct obstacles *obstacles)
{
    obstacles->written += tier_pass_end(&obstacles->pass);
}

/* ---- putting back --------------------------------------------------------------------------- */

uint64_t obstacles_restore(struct obstacles *obstacles)
{
    obstacles->written += periods_restore(&obstacles->periods);
    for (const struct terms *terms = obstacles->lifted; terms != NULL; terms = terms->lifted_next) {
        char texts[2][U128_TEXT_BYTES];
        if (terms->overdraft_raised != 0) {
            const char *limit = limit_text(terms->overdraft, texts[0]);
            update_print(obstacles, terms, "overdraft", limit);
            (void)fprintf(stderr,
                          "payledgerd: the requests raise the overdraft limit of account %s to %s "
                          "for its lost payments, and then set it back to %s\n",
                          terms->name.id, limit_text(terms->overdraft_raised, texts[1]), limit);
        }
        if (terms->is_opened) {
            const char *state = account_state_names[terms->state];
            update_print(obstacles, terms, "state", state);
            (void)fprintf(stderr,
                          "payledgerd: the requests open account %s for its lost payments, and "
                          "then set it back to %s\n",
                          terms->name.id, state);
        }
    }
    for (uint32_t i = 0; i < obstacles->rules_count; i++) {
        obstacles->written += live_rule_restore(&obstacles->rules[i]);
    }
    return obstacles->written;
}
