/* Says which questions are scans, and how the head of each answer is written. */
#include "ledger/api/query.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/codec.h"

#include <string.h>

/* Where the head's fields stand. */
enum {
    AT_CODE = 0,
    AT_UNREACHED = 1,
    AT_ZERO = 2, /* 2 bytes */
    AT_COUNT = 4,
    AT_SEQ = 8,
    AT_TERM = 16,
    AT_TIME = 24,
    AT_CURSOR = 32,
    AT_ACCOUNTS = 40,
    AT_PAYMENTS = 48,
    AT_CURRENCIES = 56,
    AT_DIGEST = 64
};
static_assert(AT_DIGEST + (int)DIGEST_BYTES == (int)ANSWER_HEAD_BYTES,
              "the head is as long as its fields");

bool query_is_timeless(const struct query *query)
{
    switch (query->kind) {
    case QUERY_CURRENCY_LIST: /* every user may read it, so any client can advance ledger time */
    case QUERY_INFO:
    case QUERY_DIGEST:
    case QUERY_PERIOD:
    case QUERY_SIMULATE:
    case QUERY_MANDATE_LIST:
    case QUERY_RULE_LIST:
        return MUTANT("read-limits-unlogged");
    case QUERY_ACCOUNT_GET:
    case QUERY_PAYMENT_GET:
    case QUERY_TOTALS:
    case QUERY_ACCOUNT_LIST:
    case QUERY_PAYMENT_LIST:
    case QUERY_STATEMENT:
    case QUERY_FOLLOWER_LIST:
    case QUERY_HOLD_LIST:
    case QUERY_ID_LIST:
    case QUERY_EVENT_LIST:
    case QUERY_USER_LIST:
    case QUERY_SUM:
        break;
    }
    return (!query->final && !query_is_past(query) && query->from.kind == POINT_NOW &&
            query->asked_to.kind == POINT_NOW) ||
           MUTANT("read-past-unlogged");
}

uint64_t query_named_seq(const struct query *query)
{
    const uint64_t from = query->from.kind == POINT_SEQ && !query->has_after ? query->from.seq : 0;
    const uint64_t to = query->asked_to.kind == POINT_SEQ ? query->asked_to.seq : 0;
    const uint64_t point = from > to ? from : to;
    return point > query->cursor_seq ? point : query->cursor_seq;
}

bool query_is_scan(const struct query *query)
{
    assert(query != NULL);
    return query->kind >= QUERY_ACCOUNT_LIST ||
           ((query->kind == QUERY_ACCOUNT_GET || query->kind == QUERY_DIGEST) &&
            query_is_past(query));
}

void answer_head_put(uint8_t at[ANSWER_HEAD_BYTES], const struct answer_head *head)
{
    assert(head->seq <= SEQ_MAX);
    memset(at, 0, AT_COUNT);
    at[AT_CODE] = (uint8_t)head->code;
    at[AT_UNREACHED] = (uint8_t)head->unreached;
    put_u32(at + AT_COUNT, head->count);
    put_u64(at + AT_SEQ, head->seq);
    put_u64(at + AT_TERM, head->term);
    put_u64(at + AT_TIME, (uint64_t)head->time_ns);
    put_u64(at + AT_CURSOR, head->cursor);
    put_u64(at + AT_ACCOUNTS, head->accounts_count);
    put_u64(at + AT_PAYMENTS, head->payments_count);
    put_u64(at + AT_CURRENCIES, head->currencies_count);
    memcpy(at + AT_DIGEST, head->digest.bytes, sizeof(head->digest.bytes));
}

void answer_head_write(struct buffer *out, const struct answer_head *head)
{
    assert(out != NULL && head != NULL);
    uint8_t bytes[ANSWER_HEAD_BYTES];
    answer_head_put(bytes, head);
    write_bytes(out, bytes, sizeof(bytes));
}

enum status answer_head_read(struct reader *reader, struct answer_head *head)
{
    assert(reader != NULL && head != NULL);
    const uint8_t *at = read_bytes(reader, ANSWER_HEAD_BYTES);
    if (at == NULL) {
        return STATUS_INVALID;
    }
    for (size_t i = AT_ZERO; i < AT_COUNT; i++) {
        if (at[i] != 0) {
            return STATUS_INVALID;
        }
    }
    const uint8_t code = at[AT_CODE];
    if ((code != CODE_OK && code_info((enum code)code) == NULL) || get_u64(at + AT_SEQ) > SEQ_MAX ||
        at[AT_UNREACHED] > UNREACHED_CLOSE) {
        return STATUS_INVALID;
    }
    struct answer_head read = {
        .code = (enum code)code,
        .unreached = (enum unreached)at[AT_UNREACHED],
        .seq = get_u64(at + AT_SEQ),
        .term = get_u64(at + AT_TERM),
        .time_ns = (int64_t)get_u64(at + AT_TIME),
        .cursor = get_u64(at + AT_CURSOR),
        .accounts_count = get_u64(at + AT_ACCOUNTS),
        .payments_count = get_u64(at + AT_PAYMENTS),
        .currencies_count = get_u64(at + AT_CURRENCIES),
        .count = get_u32(at + AT_COUNT),
    };
    memcpy(read.digest.bytes, at + AT_DIGEST, sizeof(read.digest.bytes));
    *head = read;
    return STATUS_OK;
}
