/*
 * Records are staged while an entry is applied, and told together: so the lock is held once an
 * entry, for the time of a copy. A record stays until the ring of bytes or that of places comes
 * round to it; nothing depends on how long that is.
 */
#include "ledger/storage/tail.h"

#include "base/check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* Where the record of a seq begins, in all bytes that were ever told. */
struct place {
    uint64_t offset;
    uint32_t size;
    uint16_t marks[2]; /* of its accounts; 0: of any */
};

struct opened {
    uint8_t id_size;
    char id[ACCOUNT_ID_BYTES_MAX];
    uint32_t currency;
};

enum { ID_BUCKET_BITS = 14 }; /* four records for each bucket in a full ring */

struct tail {
    pthread_mutex_t lock;
    _Atomic uint64_t seq;         /* told */
    _Atomic uint64_t confirmed;   /* of tail_confirm */
    _Atomic uint64_t erasure_seq; /* of the newest erasure */
    _Atomic uint64_t erased_seq;  /* the highest that any erasure has named */
    uint64_t first_seq;           /* the first that may be there */
    uint64_t first_account;       /* the same of accounts */
    uint64_t accounts_count;
    uint64_t offset;               /* behind the newest record */
    struct buffer staged_records;  /* each behind its u32 size and two u16 marks */
    struct buffer staged_accounts; /* struct opened */
    struct place places[TAIL_RECORDS_MAX];
    _Atomic uint64_t id_newest[1 << ID_BUCKET_BITS]; /* the newest seq of each bucket */
    _Atomic uint64_t id_before[TAIL_RECORDS_MAX];    /* by seq: the previous one of its bucket */
    struct opened accounts[TAIL_ACCOUNTS_MAX];
    uint8_t bytes[TAIL_RING_BYTES];
};

static_assert(RECORD_BYTES_MAX < TAIL_RING_BYTES, "each record fits the ring");

enum status tail_open(struct tail **tail)
{
    struct tail *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        return STATUS_NO_MEMORY;
    }
    pthread_mutex_init(&opened->lock, NULL);
    opened->confirmed = SEQ_MAX;
    buffer_init(&opened->staged_records, TAIL_RING_BYTES);
    buffer_init(&opened->staged_accounts, TAIL_RING_BYTES);
    *tail = opened;
    return STATUS_OK;
}

void tail_close(struct tail *tail)
{
    if (tail == NULL) {
        return;
    }
    buffer_deinit(&tail->staged_records);
    buffer_deinit(&tail->staged_accounts);
    pthread_mutex_destroy(&tail->lock);
    free(tail);
}

void tail_begin(struct tail *tail, uint64_t seq, uint64_t accounts_count)
{
    pthread_mutex_lock(&tail->lock);
    buffer_clear(&tail->staged_records);
    buffer_clear(&tail->staged_accounts);
    tail->first_seq = seq + 1;
    tail->first_account = accounts_count + 1;
    tail->accounts_count = accounts_count;
    atomic_store(&tail->seq, seq);
    pthread_mutex_unlock(&tail->lock);
}

static uint16_t mark_of(uint64_t account)
{
    static_assert(TAIL_MARKS <= UINT16_MAX, "a mark has 16 bits");
    return (uint16_t)(account % TAIL_MARKS);
}

static bool marks_have(const struct tail_marks *marks, uint16_t mark)
{
    return mark == 0 || (marks->bits[mark / 64] >> mark % 64 & 1) != 0;
}

void tail_marks_add(struct tail_marks *marks, uint64_t account)
{
    marks->bits[mark_of(account) / 64] |= UINT64_C(1) << mark_of(account) % 64;
}

void tail_add(struct tail *tail, struct text record, uint64_t debit, uint64_t credit)
{
    write_u32(&tail->staged_records, (uint32_t)record.size);
    write_u16(&tail->staged_records, mark_of(debit));
    write_u16(&tail->staged_records, mark_of(credit));
    write_bytes(&tail->staged_records, record.data, record.size);
}

static size_t id_bucket(const struct uuid *id)
{
    const uint64_t multiplier = UINT64_C(0x9e3779b97f4a7c15); /* Fibonacci hashing */
    const uint64_t folded = get_u64(id->bytes) ^ get_u64(id->bytes + sizeof(uint64_t));
    return (folded ^ folded >> 32) * multiplier >> (64 - ID_BUCKET_BITS);
}

void tail_add_id(struct tail *tail, const struct uuid *id, uint64_t seq)
{
    _Atomic uint64_t *newest = &tail->id_newest[id_bucket(id)];
    atomic_store_explicit(&tail->id_before[seq % TAIL_RECORDS_MAX],
                          atomic_load_explicit(newest, memory_order_relaxed), memory_order_relaxed);
    atomic_store_explicit(newest, seq, memory_order_release);
}

uint64_t tail_id_seq(const struct tail *tail, const struct uuid *id, uint64_t tried)
{
    return atomic_load(tried == 0 ? &tail->id_newest[id_bucket(id)]
                                  : &tail->id_before[tried % TAIL_RECORDS_MAX]);
}

void tail_erase(struct tail *tail, uint64_t record, uint64_t erasure)
{
    if (record > atomic_load(&tail->erased_seq)) {
        atomic_store(&tail->erased_seq, record);
    }
    atomic_store(&tail->erasure_seq, erasure);
}

uint64_t tail_erasure_seq(const struct tail *tail)
{
    return atomic_load(&tail->erasure_seq);
}

bool tail_awaits_erasure(const struct tail *tail, uint64_t after, uint64_t written)
{
    return written < atomic_load(&tail->erasure_seq) && after < atomic_load(&tail->erased_seq);
}

void tail_add_account(struct tail *tail, const struct account *account)
{
    struct opened opened = {.id_size = account->id_size, .currency = account->currency};
    memcpy(opened.id, account->id, account->id_size);
    write_bytes(&tail->staged_accounts, &opened, sizeof(opened));
}

/* ---- the ring of bytes ---------------------------------------------------------------------- */

static void bytes_put(struct tail *tail, const uint8_t *data, size_t size)
{
    const size_t at = tail->offset % TAIL_RING_BYTES;
    const size_t first = size < TAIL_RING_BYTES - at ? size : TAIL_RING_BYTES - at;
    memcpy(tail->bytes + at, data, first);
    memcpy(tail->bytes, data + first, size - first);
    tail->offset += size;
}

static void bytes_get(const struct tail *tail, const struct place *place, struct buffer *out)
{
    const size_t at = place->offset % TAIL_RING_BYTES;
    const size_t first = place->size < TAIL_RING_BYTES - at ? place->size : TAIL_RING_BYTES - at;
    write_varint(out, place->size);
    write_bytes(out, tail->bytes + at, first);
    write_bytes(out, tail->bytes, place->size - first);
}

static const struct place *place_of(const struct tail *tail, uint64_t seq)
{
    const uint64_t newest = atomic_load(&tail->seq);
    const struct place *place = &tail->places[seq % TAIL_RECORDS_MAX];
    const bool there = seq >= tail->first_seq && seq <= newest && newest - seq < TAIL_RECORDS_MAX &&
                       tail->offset - place->offset <= TAIL_RING_BYTES;
    return there ? place : NULL;
}

void tail_tell(struct tail *tail, uint64_t newest_seq, uint64_t accounts_count)
{
    struct buffer *records = &tail->staged_records;
    struct buffer *accounts = &tail->staged_accounts;
    struct reader reader = reader_of(records->data, records->size);
    uint64_t seq = atomic_load(&tail->seq);
    if (records->failed || accounts->failed) {
        tail_begin(tail, newest_seq, accounts_count); /* an entry that is too large for it */
        return;
    }
    pthread_mutex_lock(&tail->lock);
    while (reader_left(&reader) > 0) {
        const uint32_t size = read_u32(&reader);
        const uint16_t debit = read_u16(&reader);
        const uint16_t credit = read_u16(&reader);
        seq++;
        tail->places[seq % TAIL_RECORDS_MAX] =
            (struct place){.offset = tail->offset, .size = size, .marks = {debit, credit}};
        bytes_put(tail, read_bytes(&reader, size), size);
    }
    for (size_t i = 0; i < accounts->size; i += sizeof(struct opened)) {
        tail->accounts_count++;
        memcpy(&tail->accounts[tail->accounts_count % TAIL_ACCOUNTS_MAX], accounts->data + i,
               sizeof(struct opened));
    }
    assert(seq == newest_seq && tail->accounts_count == accounts_count);
    atomic_store(&tail->seq, seq);
    pthread_mutex_unlock(&tail->lock);
    buffer_clear(records);
    buffer_clear(accounts);
}

uint64_t tail_seq(const struct tail *tail)
{
    return atomic_load(&tail->seq);
}

void tail_confirm(struct tail *tail, uint64_t seq)
{
    atomic_store(&tail->confirmed, seq);
}

uint64_t tail_confirmed(const struct tail *tail)
{
    return atomic_load(&tail->confirmed);
}

uint64_t tail_bytes(struct tail *tail)
{
    pthread_mutex_lock(&tail->lock);
    const uint64_t told = tail->offset;
    pthread_mutex_unlock(&tail->lock);
    return told < TAIL_RING_BYTES ? told : TAIL_RING_BYTES;
}

uint32_t tail_read(struct tail *tail, uint64_t seq, size_t bytes_max, struct buffer *out)
{
    const size_t begin = out->size;
    uint32_t count = 0;
    pthread_mutex_lock(&tail->lock);
    const struct place *place = place_of(tail, seq);
    while (place != NULL && !out->failed &&
           (count == 0 || out->size - begin + place->size <= bytes_max)) {
        bytes_get(tail, place, out);
        count++;
        place = place_of(tail, seq + count);
    }
    pthread_mutex_unlock(&tail->lock);
    return out->failed ? 0 : count;
}

uint64_t tail_skip(struct tail *tail, uint64_t seq, uint64_t last, const struct tail_marks *marks)
{
    pthread_mutex_lock(&tail->lock);
    for (; seq < last; seq++) {
        const struct place *place = place_of(tail, seq);
        if (place == NULL || marks_have(marks, place->marks[0]) ||
            marks_have(marks, place->marks[1])) {
            break;
        }
    }
    pthread_mutex_unlock(&tail->lock);
    return seq;
}

bool tail_account(struct tail *tail, uint64_t number, char id[ACCOUNT_ID_BYTES_MAX],
                  uint8_t *id_size, uint32_t *currency)
{
    pthread_mutex_lock(&tail->lock);
    const bool there = number >= tail->first_account && number <= tail->accounts_count &&
                       tail->accounts_count - number < TAIL_ACCOUNTS_MAX;
    if (there) {
        const struct opened *opened = &tail->accounts[number % TAIL_ACCOUNTS_MAX];
        memcpy(id, opened->id, opened->id_size);
        *id_size = opened->id_size;
        *currency = opened->currency;
    }
    pthread_mutex_unlock(&tail->lock);
    return there;
}
