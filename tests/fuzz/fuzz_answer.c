/*
 * Outcomes, views and answer heads, told apart by the first byte: whatever is accepted has exactly
 * one way to be written.
 */
#include "base/check.h"
#include "ledger/api/outcome.h"
#include "ledger/api/query.h"
#include "ledger/api/rule_shown.h"
#include "ledger/api/user_shown.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum {
    ANSWER_OUTCOME,
    ANSWER_ACCOUNT,
    ANSWER_CURRENCY,
    ANSWER_PAYMENT,
    ANSWER_HEAD,
    ANSWER_USER,
    ANSWER_ACCESS,
    ANSWER_RULE,
    ANSWER_KINDS
};

/* Words and paths must work for everything that can arrive. */
static void outcome_in_words(const struct outcome *outcome)
{
    struct buffer words;
    buffer_init(&words, 4096);
    if (outcome->code != CODE_OK) {
        outcome_message(outcome, &words);
        assert(words.size > 0);
    }
    outcome_path(outcome, "items[0].", &words);
    assert(!words.failed);
    buffer_deinit(&words);
}

static bool copy_user(uint8_t kind, struct reader *reader, struct buffer *again)
{
    struct user user;
    struct text maker;
    struct access_shown access;
    struct rule_shown rule;
    if (kind == ANSWER_RULE && rule_shown_read(reader, &rule) == STATUS_OK) {
        rule_shown_write(again, &rule);
        return true;
    }
    if (kind == ANSWER_USER && user_shown_read(reader, &user, &maker) == STATUS_OK) {
        user_shown_write(again, &user, maker);
        return true;
    }
    if (kind == ANSWER_ACCESS && access_shown_read(reader, &access) == STATUS_OK) {
        access_shown_write(again, &access);
        return true;
    }
    return false;
}

static bool copy(uint8_t kind, struct reader *reader, struct buffer *again)
{
    if (kind == ANSWER_OUTCOME) {
        struct outcome outcome;
        if (outcome_read(reader, &outcome) != STATUS_OK) {
            return false;
        }
        outcome_write(again, &outcome);
        outcome_in_words(&outcome);
        return true;
    }
    if (kind == ANSWER_ACCOUNT) {
        struct account_shown view;
        if (account_shown_read(reader, &view) != STATUS_OK) {
            return false;
        }
        account_shown_write(again, &view);
        return true;
    }
    if (kind == ANSWER_CURRENCY) {
        struct currency_shown view;
        if (currency_shown_read(reader, &view) != STATUS_OK) {
            return false;
        }
        currency_shown_write(again, &view);
        return true;
    }
    if (kind == ANSWER_PAYMENT) {
        struct payment_shown view;
        if (payment_shown_read(reader, &view) != STATUS_OK) {
            return false;
        }
        payment_shown_write(again, &view);
        return true;
    }
    if (kind >= ANSWER_USER) {
        return copy_user(kind, reader, again);
    }
    struct answer_head head;
    if (answer_head_read(reader, &head) != STATUS_OK) {
        return false;
    }
    answer_head_write(again, &head);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || data[0] >= ANSWER_KINDS) {
        return 0;
    }
    struct reader reader = reader_of(data + 1, size - 1);
    struct buffer again;
    buffer_init(&again, ANSWER_BYTES_MAX);
    if (copy(data[0], &reader, &again)) {
        assert(!again.failed && again.size == size - 1 - reader_left(&reader));
        assert(memcmp(again.data, data + 1, again.size) == 0);
    }
    buffer_deinit(&again);
    return 0;
}
