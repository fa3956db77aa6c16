#include "tests/simulation/agents.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/payees.h"

enum { STANDING_MAX = 6 };

static struct model_grant grants[MODEL_RULES]; /* by id */
static int made, ended;
static bool hired, is_wallet;
static uint8_t may;

/* The agent's keys: how many were asked for, and what the log has. */
static struct {
    uint32_t asked, logged;
    uint32_t oldest; /* those before it have ended */
} keys = {.asked = 1, .logged = 1, .oldest = 1};

struct sender agents_sender(void)
{
    return (struct sender){.user = 1, .key = keys.oldest};
}

struct sender agents_wallet(struct dice *dice)
{
    return is_wallet && dice_chance(dice, 70) ? agents_sender() : (struct sender){0};
}

bool agents_hired(void)
{
    return hired;
}

bool agents_key_ended(const struct sender *sender)
{
    return sender->user != 0 && sender->key < keys.oldest;
}

/* The key that payments are on their way with is ended, once it has a successor. */
static void key_change(struct operation *operation)
{
    write_format(&operation->request, "{\"user\":\"%s\",", model_user_name(0));
    if (keys.oldest < keys.logged) {
        operation->method = "key.end";
        write_format(&operation->request, "\"number\":%u}", keys.oldest);
        return;
    }
    keys.asked += keys.asked == keys.logged && keys.asked < MODEL_KEYS ? 1 : 0;
    operation->method = "key.create";
    write_format(&operation->request, "\"fingerprint\":\"%064x\"}", keys.asked);
}

static void hire(struct operation *operation, struct dice *dice, bool as_wallet)
{
    static const char *const names[] = {"close", "freeze", "unfreeze",  "force",
                                        "tier",  "period", "force_pay", "expire"};
    hired = true;
    is_wallet = as_wallet;
    operation->method = "user.create";
    write_format(&operation->request,
                 "{\"id\":\"%s\",\"role\":\"%s\",\"accounts\":[\"*\"],\"fingerprint\":\"%064d\"",
                 model_user_name(0), is_wallet ? "pay" : "read", 1);
    for (unsigned bit = 0; is_wallet && bit < ARRAY_COUNT(names); bit++) {
        const bool is_drawn = 1U << bit <= MAY_TIER || (cards_begun() && 1U << bit != MAY_PERIOD);
        if (is_drawn && dice_chance(dice, 65)) {
            write_format(&operation->request, "%s\"%s\"", may == 0 ? ",\"may\":[" : ",",
                         names[bit]);
            may |= (uint8_t)(1U << bit);
        }
    }
    write_format(&operation->request, "%s}", may == 0 ? "" : "]");
}

void agents_hire(struct operation *operation, struct dice *dice)
{
    hire(operation, dice, world.seed % 3 == 0);
}

void agents_hire_wallet(struct operation *operation, struct dice *dice)
{
    hire(operation, dice, true);
}

/* The first is a mandate on everything; the others bind it, or name the debit-normal account. */
static struct model_grant grant_draw(int id, struct dice *dice)
{
    struct model_grant grant = {.id = id, .debit = MODEL_NONE, .credit = MODEL_NONE};
    grant.per = (enum period)dice_below(dice, PERIOD_TOTAL + 1);
    grant.max = dice_below(dice, grant.per == PERIOD_PAYMENT ? 500 : 3000);
    grant.restores = dice_chance(dice, 70);
    if (id == 0) {
        return grant;
    }
    grant.holder = dice_chance(dice, payees_begun() ? 80 : 30) ? MODEL_NONE : 0;
    grant.debit = dice_chance(dice, 30) ? (int)dice_below(dice, ORACLE_ACCOUNTS) : MODEL_NONE;
    grant.credit = dice_chance(dice, 15) ? 0 : MODEL_NONE;
    if (grant.holder == MODEL_NONE) {
        grant.exempt_forced = dice_chance(dice, 50);
        grant.tier = (int)dice_below(dice, MODEL_TIER_LAST);
        grant.counts_forced = cards_begun() && dice_chance(dice, 50);
        grant.counts_all_tiers = cards_begun() && grant.tier != 0 && dice_chance(dice, 50);
    }
    if (grant.holder != MODEL_NONE && dice_chance(dice, 30)) {
        grant.until_ns =
            clock_wall_ns(&processes[0].clock) + (int64_t)dice_below(dice, 3 * SECONDS);
    }
    if (payees_begun()) {
        payees_fields_draw(dice, &grant);
    }
    return grant;
}

static void grant_write(struct buffer *out, const struct model_grant *grant)
{
    char until[TIME_TEXT_BYTES];
    if (grant->debit != MODEL_NONE || !grant->each_credit) {
        write_format(out, ",\"debit\":\"%s\"", model_pays_name(grant->debit));
    }
    payees_fields_write(out, grant);
    write_format(out, ",\"currency\":\"%s\",\"max\":\"%u\",\"per\":\"%s\"",
                 model_currency_name(grant->currency), (unsigned)grant->max,
                 period_names[grant->per]);
    if (grant->holder != MODEL_NONE) {
        write_format(out, ",\"holder\":\"%s\"", model_user_name(grant->holder));
    }
    if (grant->credit != MODEL_NONE) {
        write_format(out, ",\"credit\":\"%s\"", model_pays_name(grant->credit));
    }
    write_format(out, "%s%s", grant->restores ? ",\"restores\":true" : "",
                 grant->exempt_forced ? ",\"exempt_forced\":true" : "");
    write_format(out, "%s%s", grant->counts_forced ? ",\"counts_forced\":true" : "",
                 grant->counts_all_tiers ? ",\"counts_all_tiers\":true" : "");
    if (grant->tier != 0) {
        write_format(out, ",\"tier\":\"%s\"", model_tier(grant->tier));
    }
    if (grant->until_ns != 0) {
        time_format(grant->until_ns, until);
        write_format(out, ",\"until\":\"%s\"", until);
    }
}

void agents_limit_all(struct operation *operation, uint64_t max)
{
    const int id = made++;
    grants[id] = (struct model_grant){.id = id,
                                      .holder = MODEL_NONE,
                                      .debit = MODEL_NONE,
                                      .credit = MODEL_NONE,
                                      .max = max,
                                      .per = PERIOD_TOTAL,
                                      .restores = true};
    operation->method = "rule.create";
    write_format(&operation->request, "{\"id\":\"%s\"", model_rule_name(id));
    grant_write(&operation->request, &grants[id]);
    write_format(&operation->request, "}");
}

static void limit_change(struct operation *operation, struct dice *dice)
{
    const int id = (int)dice_between(dice, (uint64_t)ended, (uint64_t)made - 1);
    const bool is_rule = grants[id].holder == MODEL_NONE;
    struct buffer *out = &operation->request;
    operation->method = is_rule ? "rule.update" : "mandate.update";
    operation->may_be_late = true;
    write_format(out, "{\"id\":\"%s\",\"max\":\"%u\"", model_rule_name(id),
                 (unsigned)dice_below(dice, 6000));
    if (is_rule && dice_chance(dice, 30)) {
        write_format(out, ",\"counts_forced\":%s", dice_chance(dice, 50) ? "true" : "false");
    }
    if (dice_chance(dice, 50)) {
        write_format(out, ",\"if_seq\":%llu", (unsigned long long)answers_acknowledged());
    }
    write_format(out, "}");
}

/* Runs are short, so rules for payees are created early. */
static bool is_starting(void)
{
    return payees_begun() && made < STANDING_MAX - 1;
}

uint32_t agents_change_percent(void)
{
    return is_starting() ? 70 : 10;
}

void agents_change(struct operation *operation, struct dice *dice)
{
    if (!is_starting() && cards_begun() && made > ended && dice_chance(dice, 30)) {
        limit_change(operation, dice);
        return;
    }
    if (!is_starting() && !is_wallet && dice_chance(dice, 30)) {
        key_change(operation);
        return;
    }
    if (dice_chance(dice, 30)) {
        const int account = (int)dice_below(dice, ORACLE_ACCOUNTS);
        operation->method = "account.update";
        operation->sender = agents_wallet(dice);
        operation->may_be_late = true; /* the rule that names the tier may have ended */
        write_format(&operation->request, "{\"id\":\"%s\",\"tier\":\"%s\"}",
                     model_account_name(account),
                     model_tier(MODEL_TIER_EMPTY + (int)dice_below(dice, 2)));
        return;
    }
    const bool ends = !is_starting() && (int)dice_below(dice, STANDING_MAX) < made - ended;
    const int id = ends ? ended++ : made++;
    assert(id < MODEL_RULES);
    write_format(&operation->request, "{\"id\":\"%s\"", model_rule_name(id));
    if (!ends) {
        grants[id] = grant_draw(id, dice);
        grant_write(&operation->request, &grants[id]);
    }
    write_format(&operation->request, "}");
    operation->method = grants[id].holder == MODEL_NONE ? (ends ? "rule.end" : "rule.create")
                                                        : (ends ? "mandate.end" : "mandate.create");
}

struct model_command agents_command(const struct command *logged)
{
    if (logged->kind == COMMAND_ACCESS_SET) {
        return (struct model_command){.kind = logged->kind,
                                      .sender = (int)logged->sender.user,
                                      .sender_key = (uint32_t)logged->sender.key,
                                      .change.closed = logged->access_set.closed};
    }
    if (logged->kind == COMMAND_USER_CREATE && !hired) { /* the administrator of deadlines.c */
        return (struct model_command){
            .kind = logged->kind,
            .change = {.has_role = true, .role = ROLE_ADMIN, .has_key = true}};
    }
    if (logged->kind == COMMAND_USER_CREATE) {
        return (struct model_command){.kind = logged->kind,
                                      .change = {.has_role = true,
                                                 .role = is_wallet ? ROLE_PAY : ROLE_READ,
                                                 .has_may = may != 0,
                                                 .may = may,
                                                 .has_accounts = true,
                                                 .accounts = UINT64_MAX,
                                                 .has_key = true}};
    }
    if (logged->kind == COMMAND_KEY_CREATE) {
        keys.logged = logged->key_create.fingerprint.bytes[DIGEST_BYTES - 1];
        return (struct model_command){.kind = logged->kind, .change.key = (int)keys.logged - 1};
    }
    if (logged->kind == COMMAND_KEY_END) {
        keys.oldest = (uint32_t)logged->key_end.number + 1;
        return (struct model_command){.kind = logged->kind, .change.number = keys.oldest - 1};
    }
    for (int id = 0; id < made; id++) {
        if (text_equal(command_text(logged, FIELD_ID), text_of(model_rule_name(id)))) {
            const bool updates =
                logged->kind == COMMAND_MANDATE_UPDATE || logged->kind == COMMAND_RULE_UPDATE;
            return (struct model_command){.kind = logged->kind,
                                          .grant = updates ? model_grant_update(id, logged)
                                                           : grants[id]};
        }
    }
    world_fail("nobody has sent this %s", command_row(logged->kind)->method);
}
