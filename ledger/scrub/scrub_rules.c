/*
 * Mandates, rules and counters: do the rows lead to each other, and is none behind a record that
 * changed it? An old page in place of a new one would revive a mandate, or an allowance.
 */
#include "ledger/scrub/scrub_internal.h"

#include "ledger/model/level.h"
#include "ledger/read/read_rules.h"
#include "ledger/rules/limit.h"
#include "ledger/storage/limits/payer_row.h"

static enum status rule_at(struct scrub *scrub, const struct store_row *row, uint64_t seq,
                           struct rule *rule)
{
    return scrub_referred(scrub, row, read_rule(scrub->txn, seq, rule),
                          "its mandate or rule is missing");
}

static enum status list_of(struct scrub *scrub, const struct store_row *row,
                           const struct rule *rule, struct in_force *in_force)
{
    const enum status status =
        store_value(scrub->txn, TABLE_IN_FORCE, key_of_number(&rule->holder), in_force);
    return scrub_referred(scrub, row, status, "its list in in_force is missing");
}

enum status scrub_rule(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct rule *rule = value;
    struct in_force in_force;
    uint64_t seq = 0;
    enum status status = store_value(scrub->txn, TABLE_GIVEN_IDS, name_text(&rule->id), &seq);
    status = scrub_referred(scrub, row, status, "its id is not in given_ids");
    status = status == STATUS_OK ? list_of(scrub, row, rule, &in_force) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (seq != rule->seq || rule_table(rule) != scrub->walk.table ||
        rule->ended_seq > scrub->now.seq || rule->updated_seq > scrub->now.seq) {
        return scrub_wrong(scrub, row, "it is not what its id leads to");
    }
    bool listed = false;
    for (uint32_t i = 0; i < in_force.count; i++) {
        listed = listed || in_force.seqs[i] == seq;
    }
    return !listed && rule_is_live(rule, scrub->now.time_ns)
               ? scrub_wrong(scrub, row, "it has not ended, and is not in force")
               : STATUS_OK;
}

enum status scrub_given_id(struct scrub *scrub, const struct store_row *row, const void *value)
{
    struct rule rule;
    const enum status status = rule_at(scrub, row, *(const uint64_t *)value, &rule);
    return status == STATUS_OK && !text_equal(name_text(&rule.id), row->key)
               ? scrub_wrong(scrub, row, "its mandate or rule has another id")
               : status;
}

enum status scrub_in_force(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct in_force *in_force = value;
    struct rule rule;
    enum status status = rule_at(scrub, row, in_force->first_seq, &rule);
    if (status == STATUS_OK && !text_equal(key_of_number(&rule.holder), row->key)) {
        return scrub_wrong(scrub, row, "it is another holder's list");
    }
    for (uint32_t i = 0; i < in_force->count && status == STATUS_OK; i++) {
        status = rule_at(scrub, row, in_force->seqs[i], &rule);
        if (status == STATUS_OK &&
            (rule.ended_seq != 0 || !text_equal(key_of_number(&rule.holder), row->key))) {
            return scrub_wrong(scrub, row, "it lists an ended or unrelated mandate or rule");
        }
    }
    return status;
}

/*
 * A payment that was compared with `max` leaves the count within it. So a higher count needs a
 * later update, or a last change that was not compared: one that freed money, or was only counted.
 */
static enum status overrun_explain(struct scrub *scrub, const struct store_row *row,
                                   const struct counter *counter, const struct rule *rule)
{
    const struct payment *last = &scrub->command.payment;
    struct account account = {.number = 0};
    enum status status =
        store_command(scrub->txn, counter->changed_seq, &scrub->record, &scrub->command);
    if (status == STATUS_OK && rule->counts_all_tiers) {
        status = store_account(scrub->txn, counter->account, &account);
    }
    if (status != STATUS_OK || rule->updated_seq > counter->changed_seq) {
        return scrub_referred(scrub, row, status, "the payment that it counted last is missing");
    }
    const bool unchecked =
        scrub->command.kind == COMMAND_PAYMENT &&
        (last->step != STEP_NONE || last->kind == KIND_CAPTURE || payment_only_frees(last) ||
         (payment_forces_debit(last) && rule->counts_forced) ||
         (rule->counts_all_tiers &&
          (account.tier_seq > counter->changed_seq || !rule_applies(rule, &account))));
    return unchecked && scrub->now.level >= LEVEL_CARDS
               ? STATUS_OK
               : scrub_wrong(scrub, row, "more has passed than its limit allows");
}

static enum status counter_check(struct scrub *scrub, const struct store_row *row,
                                 const struct counter *counter)
{
    struct rule rule;
    if (counter->changed_seq > scrub->now.seq) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    const enum status status = rule_at(scrub, row, counter->rule_seq, &rule);
    return status == STATUS_OK && counter->used > rule.max
               ? overrun_explain(scrub, row, counter, &rule)
               : status;
}

enum status scrub_counter(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct counter *counter = value;
    uint8_t key[COUNTER_KEY_BYTES];
    return text_equal(row->key, counter_key(key, counter->rule_seq, counter->account))
               ? counter_check(scrub, row, counter)
               : scrub_wrong(scrub, row, "the row makes no sense");
}

static uint64_t *counted_of(const struct scrub *scrub, uint64_t account)
{
    const bool is_noted =
        scrub->counted != NULL && account >= 1 && account <= scrub->begin.accounts_count;
    return is_noted ? &scrub->counted[account] : NULL;
}

/*
 * Each piece of a pass would read the change log again, so the pass notes one number for each
 * payer: the oldest of its counters' last changes, and above that a mark for each of their rules.
 */
enum { NOTE_SEQ_BITS = 53, NOTE_MARKS = 64 - NOTE_SEQ_BITS };

static uint64_t rule_mark(uint64_t rule_seq)
{
    return UINT64_C(1) << (NOTE_SEQ_BITS + rule_seq % NOTE_MARKS);
}

static uint64_t payer_note(const struct payer *payer)
{
    static_assert(SEQ_MAX >> NOTE_SEQ_BITS == 0, "a seq leaves room for the marks");
    uint64_t oldest = SEQ_MAX;
    uint64_t marks = 0;
    for (const struct counter *one = payer->counters; one < payer->counters + payer->count; one++) {
        oldest = one->changed_seq < oldest ? one->changed_seq : oldest;
        marks |= rule_mark(one->rule_seq);
    }
    return payer->has_more ? 0 : marks | oldest;
}

enum status scrub_payer(struct scrub *scrub, const struct store_row *row, uint64_t account)
{
    struct text bytes = {0};
    struct payer payer;
    enum status status = store_payer_row(scrub->txn, account, &bytes);
    if (status != STATUS_OK || !payer_row_read(bytes, account, &payer)) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    uint64_t *note = counted_of(scrub, account);
    if (note != NULL) {
        *note = payer_note(&payer);
    }
    for (uint32_t i = 0; status == STATUS_OK && i < payer.count; i++) {
        status = counter_check(scrub, row, &payer.counters[i]);
    }
    return status;
}

/* ---- what records say ----------------------------------------------------------------------- */

/* Of the record that has made or ended it. */
static enum status change_reached(struct scrub *scrub, const struct store_row *row, uint64_t seq,
                                  struct text id, struct rule *rule)
{
    struct in_force in_force;
    uint64_t made = 0;
    enum status status = store_value(scrub->txn, TABLE_GIVEN_IDS, id, &made);
    status = scrub_referred(scrub, row, status, "the id that it names is not in given_ids");
    status = status == STATUS_OK ? rule_at(scrub, row, made, rule) : status;
    status = status == STATUS_OK ? list_of(scrub, row, rule, &in_force) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (in_force.first_seq == seq) {
        scrub_owns(scrub, TABLE_IN_FORCE, seq);
    }
    return in_force.changed_seq < seq || (rule->seq != seq && rule->ended_seq != seq)
               ? scrub_wrong(scrub, row, "its mandate or rule lacks this change")
               : STATUS_OK;
}

enum status rule_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    struct rule rule;
    scrub_owns(scrub, TABLE_GIVEN_IDS, seq);
    scrub_owns(scrub, scrub->command.kind == COMMAND_RULE_CREATE ? TABLE_RULES : TABLE_MANDATES,
               seq);
    return change_reached(scrub, row, seq, scrub->command.rule_create.id, &rule);
}

enum status rule_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct rule_update *update = &scrub->command.rule_update;
    struct rule rule;
    uint64_t made = 0;
    enum status status = store_value(scrub->txn, TABLE_GIVEN_IDS, update->id, &made);
    status = scrub_referred(scrub, row, status, "the id that it names is not in given_ids");
    status = status == STATUS_OK ? rule_at(scrub, row, made, &rule) : status;
    if (status != STATUS_OK || rule.updated_seq > seq) {
        return status;
    }
    const bool same = (!update->has_max || rule.max == update->max) &&
                      (rule.holder != 0 ? !update->has_until || rule.until_ns == update->until_ns
                                        : !update->has_counts_forced ||
                                              rule.counts_forced == update->counts_forced);
    return same && rule.updated_seq == seq
               ? STATUS_OK
               : scrub_wrong(scrub, row, "its mandate or rule lacks this change");
}

enum status rule_end_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    struct rule rule;
    return change_reached(scrub, row, seq, scrub->command.rule_end.id, &rule);
}

static enum status share_reached(struct scrub *scrub, const struct store_row *row,
                                 const struct rule *rule, const struct share *share)
{
    const struct decision *decision = &scrub->record.decision;
    const uint64_t *note = counted_of(scrub, share->account);
    if (note != NULL && (*note & rule_mark(rule->seq)) != 0 && (*note & SEQ_MAX) >= decision->seq) {
        return STATUS_OK;
    }
    struct counter counter;
    const enum status status =
        store_counter_since(scrub->txn, rule->seq, share->account, decision->seq, &counter);
    if (status != STATUS_OK) {
        return scrub_referred(scrub, row, status, "a counter that it moved is missing");
    }
    if (counter.first_seq == decision->seq) {
        scrub_owns(scrub, TABLE_COUNTERS, decision->seq);
    }
    return counter.changed_seq < decision->seq || counter.resets_ns <= decision->time_ns
               ? scrub_wrong(scrub, row, "a limit's counter lacks this payment")
               : STATUS_OK;
}

enum status scrub_counted(struct scrub *scrub, const struct store_row *row)
{
    const struct covers *counted = &scrub->record.decision.counted;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < counted->count && status == STATUS_OK; i++) {
        struct rule rule;
        status = rule_at(scrub, row, counted->list[i].seq, &rule);
        for (uint64_t rest = counted->list[i].legs; rest != 0 && status == STATUS_OK;) {
            const struct share share = share_take(&rule, &scrub->command.payment, &rest);
            status = share_reached(scrub, row, &rule, &share);
        }
    }
    return status;
}
