/*
 * Mandates, rules, their lists and counters as LMDB keeps them (docs/internals/formats.md): the
 * codecs of their tables, as struct table_kind describes them.
 */
#ifndef LEDGER_RULE_ROW_H
#define LEDGER_RULE_ROW_H

#include "ledger/model/rule.h"

/* struct rule; the key is its seq. */
size_t rule_row_write(const void *value, uint8_t *row);
enum status MUST_CHECK rule_row_read(struct text key, struct text row, void *value);

/* struct in_force */
size_t in_force_row_write(const void *value, uint8_t *row);
enum status MUST_CHECK in_force_row_read(struct text key, struct text row, void *value);

/* struct counter */
size_t counter_row_write(const void *value, uint8_t *row);
enum status MUST_CHECK counter_row_read(struct text key, struct text row, void *value);

#endif
