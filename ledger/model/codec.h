/*
 * Codec of single values that several forms of the ledger share, on top of base/bytes. Reads leave
 * range checks to the caller where they return false or a value that is outside.
 */
#ifndef LEDGER_CODEC_H
#define LEDGER_CODEC_H

#include "ledger/model/types.h"

/* Signed 128 bits as a zigzag varint: 0, -1, 1, -2 ... become 0, 1, 2, 3 ... */
u128 zigzag128(i128 value);
void write_zigzag128(struct buffer *out, i128 value);
i128 read_zigzag128(struct reader *reader);

/* The upper 64 bits as a varint, then the lower 128. */
void write_u192(struct buffer *out, struct u192 value);
struct u192 read_u192(struct reader *reader);

void write_uuid(struct buffer *out, const struct uuid *uuid);
/* Any 16 bytes but nil and max; false and nothing else on damage. */
bool read_uuid(struct reader *reader, struct uuid *uuid);

/* Signed nanoseconds, 8 bytes. */
void write_time(struct buffer *out, int64_t time_ns);
int64_t read_time(struct reader *reader);

/* 0 <= value < STORED_AMOUNT_LIMIT, and the same without 0. */
bool read_limit(struct reader *reader, u128 *value);
bool read_amount(struct reader *reader, u128 *value);

/* A varint of at most value_max. */
bool read_number(struct reader *reader, uint64_t value_max, uint64_t *value);

bool read_account_id(struct reader *reader, struct text *id);
bool read_currency_code(struct reader *reader, struct text *code);

#endif
